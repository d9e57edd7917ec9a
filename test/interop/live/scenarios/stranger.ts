import { createSocket } from 'node:dgram';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

import type { Allowed } from '../judge.ts';
import type { Fields, NodeOptions } from '../lines.ts';
import type { Mode } from '../modes.ts';
import { keyOf } from '../modes.ts';
import type { Kind } from '../peer.ts';
import { RequestFailed } from '../peer.ts';
import type { InteropCluster, MemberNode } from '../cluster.ts';
import type { Scenario } from '../scenario.ts';
import { grow } from '../scenario.ts';

/*
 * Peers that do not belong in the cluster: a wrong or missing key or label, a different delegate version,
 * truncated or unreadable bytes. Each must be rejected with the right code and leave the cluster unchanged.
 */

/** How a stranger differs, and the codes that our side gives for it. */
interface Stranger {
  readonly name: string;
  readonly fits: (mode: Mode) => boolean;
  readonly options: (mode: Mode) => Partial<NodeOptions>;
  /** The error code when a member joins the stranger. */
  readonly toStranger: string;
  /** The error code when the stranger joins a member. */
  readonly toMember: string;
  /** The cause in our member's warning about the stranger. Null if it only counts the attempt. */
  readonly warning: string | null;
  /** The cause in the stranger's own warning, if it is ours. Null if it does not warn. */
  readonly ownWarning: string | null;
  /** The log line of a Go member contacted by the stranger. */
  readonly log: RegExp;
  /** The log line of a Go stranger contacted by a member. */
  readonly ownLog: RegExp;
}

/** Go's log lines for rejected streams. Capitalisation varies between versions. */
const GO = {
  // If none of its keys work, our member requests the current keys in a packet that Go cannot read. That packet has no
  // label header, because the label is part of its key. So a Go member with a label rejects it one step sooner.
  mismatch:
    /failed to receive: no installed keys could decrypt the message from=|unsupported encryption version 227 from=|discarding packet with unacceptable label "": from=/i,
  notSealed: /failed to receive: encryption is configured but remote state is not encrypted from=/i,
  sealed: /failed to receive: remote state is encrypted and encryption is not configured from=/i,
  green: /discarding stream with unacceptable label "green": from=/,
  blueOrNone: /discarding stream with unacceptable label "(blue)?": from=/,
  version: /Failed push\/pull merge: Node '\w+' delegate protocol version \(3\) is incompatible/i,
  ownVersion:
    /Failed push\/pull merge: Node '\w+' delegate protocol version \(0\) is incompatible/i,
} as const;

const isSealed = ({ options }: Mode): boolean => options.keys !== undefined;

const STRANGERS: readonly Stranger[] = [
  {
    name: 'wrong key',
    fits: isSealed,
    options: ({ options }) => ({ keys: [keyOf((options.keys?.[0]?.length ?? 32) / 2, 77)] }),
    toStranger: 'ERR_KEY_MISMATCH',
    toMember: 'ERR_KEY_MISMATCH',
    warning: 'ERR_KEY_MISMATCH',
    ownWarning: 'ERR_KEY_MISMATCH',
    log: GO.mismatch,
    ownLog: GO.mismatch,
  },
  {
    name: 'no encryption',
    fits: isSealed,
    options: () => ({ keys: [] }),
    toStranger: 'ERR_NOT_SEALED',
    toMember: 'ERR_SEALED',
    warning: 'ERR_NOT_SEALED',
    ownWarning: 'ERR_SEALED',
    log: GO.notSealed,
    ownLog: GO.sealed,
  },
  {
    name: 'encryption in a plain cluster',
    fits: ({ options }) => options.keys === undefined,
    options: () => ({ keys: [keyOf(16, 5)] }),
    toStranger: 'ERR_SEALED',
    toMember: 'ERR_NOT_SEALED',
    warning: 'ERR_SEALED',
    ownWarning: 'ERR_NOT_SEALED',
    log: GO.sealed,
    ownLog: GO.notSealed,
  },
  {
    name: 'another label',
    fits: ({ options }) => options.label !== undefined,
    options: () => ({ label: 'green' }),
    toStranger: 'ERR_STREAM_CLOSED',
    toMember: 'ERR_STREAM_CLOSED',
    warning: 'ERR_LABEL_MISMATCH',
    ownWarning: 'ERR_LABEL_MISMATCH',
    log: GO.green,
    ownLog: GO.blueOrNone,
  },
  {
    name: 'a label in a cluster without',
    fits: ({ options }) => options.label === undefined,
    options: () => ({ label: 'green' }),
    toStranger: 'ERR_STREAM_CLOSED',
    toMember: 'ERR_STREAM_CLOSED',
    warning: 'ERR_LABEL_MISMATCH',
    ownWarning: 'ERR_LABEL_MISMATCH',
    log: GO.green,
    ownLog: GO.blueOrNone,
  },
  {
    name: 'another version of the protocol above',
    fits: () => true,
    options: () => ({ delegateVersion: 3 }),
    toStranger: 'ERR_REMOTE',
    toMember: 'ERR_REMOTE',
    warning: null,
    ownWarning: null,
    log: GO.version,
    ownLog: GO.ownVersion,
  },
];

/** Checks that a join fails, with `code` if the joiner is ours. */
async function refusedJoin(
  cluster: InteropCluster,
  from: MemberNode,
  to: MemberNode,
  code: string,
): Promise<void> {
  const tries = `${from.name} to ${to.name}`;
  try {
    await cluster.ask(from, { do: 'join', targets: [to.target] });
  } catch (error) {
    if (!(error instanceof RequestFailed)) throw error;
    if (from.kind === 'go') return;
    const { attempts = [] } = error.reply['fields'] as { readonly attempts?: readonly Fields[] };
    const codes = attempts.map((attempt) => attempt['code']);
    if (error.reply.code === 'ERR_JOIN_FAILED' && codes.join() === code) return;
    throw new Error(`${tries}: expected ${code}, got ${JSON.stringify(error.reply)}`);
  }
  throw new Error(`${tries}: the join succeeded`);
}

async function isRefused(
  stranger: Stranger,
  cluster: InteropCluster,
  acting: Kind,
): Promise<undefined> {
  const members = await grow(cluster, 'ours', 3);
  const odd = await cluster.start(acting, stranger.options(cluster.mode));
  for (const member of members) {
    await refusedJoin(cluster, odd, member, stranger.toMember);
    if (member.kind === 'ours') await isReported(cluster, member, stranger.warning);
    await refusedJoin(cluster, member, odd, stranger.toStranger);
  }
  await cluster.agree();
  const alone = (await cluster.ask(odd, { do: 'members' }))['members'] as readonly unknown[];
  if (alone.length !== 1) throw new Error(`the stranger knows ${alone.length} members`);
}

async function isReported(
  cluster: InteropCluster,
  member: MemberNode,
  cause: string | null,
): Promise<void> {
  if (cause !== null) {
    await cluster.expectEvent(member, 'warning', { code: 'WARN_FOREIGN_TRAFFIC', cause });
  } else {
    await isCounted(cluster, member, 'pushPulls.incompatible');
  }
}

/** Waits until our node's counter is above zero. A timeout comes late on a busy machine, because stalls do not count. */
async function isCounted(
  cluster: InteropCluster,
  node: MemberNode,
  counter: string,
): Promise<void> {
  const until = performance.now() + 9 * cluster.budgetMs;
  while (performance.now() < until) {
    const { counters } = await cluster.ask(node, { do: 'stats' });
    if (((counters as Record<string, number>)[counter] ?? 0) > 0) return;
    await sleep(50);
  }
  throw new Error(`${node.name} never counted ${counter}`);
}

/** A Go push/pull header that declares two records, without the records. */
const BROKEN_OFF = Buffer.concat([
  Buffer.of(6, 0x83, 0xa5),
  Buffer.from('Nodes\x02\xacUserStateLen\x00\xa4Join\xc2', 'latin1'),
]);

/** `abc` in snappy's block format, marked as Grafana's fork of memberlist marks it: algorithm 1. */
const SNAPPY_COMPRESSION = Buffer.concat([
  Buffer.of(9, 0x82, 0xa4),
  Buffer.from('Algo\x01\xa3Buf\xa5\x03\x08abc', 'latin1'),
]);

/** A push/pull with one alive member that speaks only memberlist protocol versions 6 and 7. */
const LATER_VERSION = Buffer.concat([
  Buffer.of(6, 0x83, 0xa5),
  Buffer.from('Nodes\x01\xacUserStateLen\x00\xa4Join\xc2', 'latin1'),
  Buffer.from('\x87\xa4Name\xa5later\xa4Addr\xa4\x7f\x00\x00\x01\xa4Port\xcd\x1e\xd2', 'latin1'),
  Buffer.from('\xa4Meta\xa0\xabIncarnation\x01\xa5State\x00', 'latin1'),
  Buffer.from('\xa3Vsn\xa6\x06\x07\x07\x00\x00\x00', 'latin1'),
]);

/** Opens a stream, writes and stalls. Returns a function that closes the stream. */
function openStream(port: number, bytes: Buffer): () => void {
  const socket = connect(port, '127.0.0.1', () => socket.write(bytes));
  socket.on('error', () => {}).resume();
  return () => socket.destroy();
}

/** Like `openStream`, but writes one byte a second, so that the stream is never idle. */
function trickle(port: number, bytes: Buffer): () => void {
  const socket = connect(port, '127.0.0.1');
  let at = 0;
  const timer = setInterval(() => socket.write(bytes.subarray(at, (at += 1))), 1_000);
  socket.on('error', () => {}).resume();
  socket.on('close', () => clearInterval(timer));
  return () => socket.destroy();
}

async function breaksOff(cluster: InteropCluster): Promise<undefined> {
  const [first] = await grow(cluster, 'ours', 3);
  const { port } = first as MemberNode;
  const ends = Array.from({ length: 20 }, () => openStream(port, BROKEN_OFF));
  // The transport may close those as idle a moment before their deadline, which no counter shows.
  ends.push(trickle(port, BROKEN_OFF));
  await isCounted(cluster, first as MemberNode, 'streams.rejected.slow');
  const cut = openStream(port, BROKEN_OFF.subarray(0, 9));
  await sleep(100);
  cut();
  for (const end of ends) end();
  await cluster.add('go');
  await cluster.agree();
}

async function compressesOddly(cluster: InteropCluster): Promise<undefined> {
  const [first] = await grow(cluster, 'ours', 3);
  const { port } = first as MemberNode;
  const packets = createSocket('udp4');
  packets.send(SNAPPY_COMPRESSION, port, '127.0.0.1', () => packets.close());
  const end = openStream(port, SNAPPY_COMPRESSION);
  await isCounted(cluster, first as MemberNode, 'packets.dropped.ERR_CODEC_UNSUPPORTED');
  await isCounted(cluster, first as MemberNode, 'streams.rejected.ERR_CODEC_UNSUPPORTED');
  end();
  await cluster.add('go');
  await cluster.agree();
}

async function speaksLaterVersion(cluster: InteropCluster): Promise<undefined> {
  const [first] = await grow(cluster, 'ours', 3);
  const end = openStream((first as MemberNode).port, LATER_VERSION);
  await isCounted(cluster, first as MemberNode, 'pushPulls.incompatible');
  end();
  await cluster.add('go');
  await cluster.agree();
}

const family = 'memberlist';
const isPlain = ({ name }: Mode): boolean => name === 'plain';

/** Allows only the diagnostics expected for this kind of stranger, on both sides. */
function foreign({ warning, ownWarning, log, ownLog }: Stranger): Allowed {
  return { logs: [log], ...ofCause(warning), stranger: { logs: [ownLog], ...ofCause(ownWarning) } };
}

function ofCause(cause: string | null): Pick<Allowed, 'counters' | 'warnings'> {
  if (cause === null) return { counters: [/^pushPulls\.incompatible$/] };
  return {
    counters: [new RegExp(`^streams\\.rejected\\.${cause}$`), /^warnings\.WARN_FOREIGN_TRAFFIC$/],
    warnings: [new RegExp(`^WARN_FOREIGN_TRAFFIC ${cause}$`)],
  };
}

/** Strangers made of raw bytes. They contact only our members, so Go must log nothing. */
const BYTES: readonly Pick<Scenario, 'name' | 'run' | 'allowed'>[] = [
  {
    name: 'stops in mid-stream',
    run: breaksOff,
    allowed: { counters: [/^streams\.rejected\.(slow|ERR_CODEC_TRUNCATED)$/] },
  },
  {
    name: 'snappy compression of a fork',
    run: compressesOddly,
    allowed: { counters: [/^(packets\.dropped|streams\.rejected)\.ERR_CODEC_UNSUPPORTED$/] },
  },
  {
    name: 'a later protocol version',
    run: speaksLaterVersion,
    allowed: { counters: [/^pushPulls\.incompatible$/] },
  },
];

export const STRANGER_SCENARIOS: readonly Scenario[] = [
  ...STRANGERS.map((stranger): Scenario => {
    const run = (cluster: InteropCluster, acting: Kind): Promise<undefined> =>
      isRefused(stranger, cluster, acting);
    const name = `stranger: ${stranger.name}`;
    return { name, run, fits: stranger.fits, family, allowed: foreign(stranger) };
  }),
  ...BYTES.map(({ name, ...rest }): Scenario => {
    return { ...rest, name: `stranger: ${name}`, family, fits: isPlain, acting: ['go'] };
  }),
];
