import type { MessageSource, PacketMessage, PushPullNode } from '../../src/codec/index.ts';
import { encodeCompound } from '../../src/codec/index.ts';
import type { MemberlistOptions } from '../../src/memberlist/public.ts';
import { Memberlist } from '../../src/memberlist/public.ts';
import { SeededRandom } from '../../src/runtime/index.ts';
import { nodeClock } from '../../src/runtime/node/index.ts';
import { createMemoryRuntime, MemoryNetwork } from '../../src/simulator/index.ts';
import { RawPeer } from '../../testkit/peers/raw-peer.ts';
import { ThreadClock } from '../clusters/loop-delay.ts';

/*
 * Measures how long each membership handler blocks the event loop in the worst case: a full member table, and
 * packets with the maximum number of messages.
 *
 *   npm run --silent compile && node .test-dist/benchmarks/memberlist/handlers.js [words] [runs]
 *
 * Uses real timers and an in-memory network. A turn is timed from one immediate to the next, in thread CPU time
 * where available. Runs with a small table warm up the JIT. The fastest run counts, since other load only adds time.
 */

/** The member limit, minus room for the records that arrive in a packet. */
const RECORDS = 65_536 - 1_024;
const WARM_UP_RECORDS = 2_048;
const WARM_UPS = 3;
const PARTS = 512;
const PARTS_PER_COMPOUND = 128;
const MAX_DATAGRAM_BYTES = 65_507;
const SETTLE_MS = 500;
const WAIT_MS = 50;
const MAX_WAITS = 2_400;
const HOST = '10.0.0.1';
const PEER = '10.0.0.2';
const NO_BYTES = new Uint8Array(0);

/** A member with a full table, and a scripted peer. */
interface Stage {
  readonly peer: RawPeer;
  /** The table's records, excluding the member itself. */
  readonly records: readonly PushPullNode[];
}

interface Situation {
  readonly name: string;
  readonly options?: MemberlistOptions;
  /** Untimed setup. */
  readonly before?: (stage: Stage) => void;
  /** Starts the timed work. */
  readonly act?: (stage: Stage) => void;
  readonly lastsMs?: number;
}

function nameOf(at: number): string {
  return `n${String(at).padStart(6, '0')}`;
}

function addressOf(at: number): Uint8Array {
  return Uint8Array.of(10, 1 + (at >> 16), (at >> 8) & 0xff, at & 0xff);
}

function recordOf(at: number): PushPullNode {
  return {
    name: nameOf(at),
    address: addressOf(at),
    port: 7946,
    metadata: NO_BYTES,
    incarnation: 1,
    state: 'alive',
    versions: Uint8Array.of(1, 5, 2, 0, 0, 0),
    startId: Uint8Array.of(1, 2, 3, 4),
  };
}

function aliveOf(at: number, changes: Partial<PushPullNode> = {}): PacketMessage {
  const { name: node, ...rest } = { ...recordOf(at), ...changes };
  return { ...rest, type: 'alive', node };
}

function deadOf(at: number, from = 'peer'): PacketMessage {
  return { type: 'dead', incarnation: 1, node: nameOf(at), from };
}

function suspectOf(at: number): PacketMessage {
  return { type: 'suspect', incarnation: 1, node: nameOf(at), from: 'peer' };
}

function pingOf(at: number): PacketMessage {
  return { ...strangerOf(at), type: 'ping', seq: at, node: 'm' };
}

function indirectPingOf(at: number): PacketMessage {
  const target = { node: nameOf(at), target: addressOf(at), port: 7946 };
  return { ...strangerOf(at), ...target, type: 'indirectPing', seq: at, wantsNack: true };
}

/** An unknown sender. */
function strangerOf(at: number): MessageSource {
  return { sourceAddress: addressOf(at + 100_000), sourcePort: 7946, sourceNode: `s${at}` };
}

/** Sends one packet of `PARTS` messages. */
function packet({ peer }: Stage, messageOf: (at: number) => PacketMessage): void {
  const parts = Array.from({ length: PARTS }, (_, at) =>
    peer.wire.encodePacketMessage(messageOf(at)),
  );
  const compounds: Uint8Array[] = [];
  while (parts.length > 0) compounds.push(encodeCompound(parts.splice(0, PARTS_PER_COMPOUND)));
  const sealed = peer.wire.packets.seal(encodeCompound(compounds));
  if (sealed.length > MAX_DATAGRAM_BYTES)
    throw new Error(`${sealed.length} bytes do not fit in a packet`);
  peer.sendBytes({ host: HOST }, sealed);
}

/** Sends all records in one push/pull, with `changes` applied. */
function exchange({ peer, records }: Stage, changes: Partial<PushPullNode>): void {
  const changed = records.map((record) => ({ ...record, ...changes }));
  peer.tell({ host: HOST }, peer.pushPull(changed, false));
}

/** A packet of messages of one kind. */
function ofPacket(
  name: string,
  messageOf: (at: number, stage: Stage) => PacketMessage,
  options: MemberlistOptions = {},
): Situation {
  const act = (stage: Stage): void => {
    packet(stage, (at) => messageOf(at, stage));
  };
  return { name: `packet: ${name}`, options, act };
}

/** An exchange of all records. */
function ofExchange(name: string, changes: Partial<PushPullNode>): Situation {
  const act = (stage: Stage): void => {
    exchange(stage, changes);
  };
  return { name: `exchange: ${name}`, act, lastsMs: 3_000 };
}

const SITUATIONS: readonly Situation[] = [
  { name: 'nothing' },
  ofPacket('alive, unknown members', (at, { records }) => aliveOf(records.length + at)),
  ofPacket('alive, new incarnations', (at) => aliveOf(at, { incarnation: 2 })),
  ofPacket('alive, names at other addresses', (at) =>
    aliveOf(at, { address: addressOf(at + 100_000), startId: Uint8Array.of(9, 9, 9, 9) }),
  ),
  ofPacket('suspect', suspectOf),
  ofPacket('dead, neighbours first', (at) => deadOf(at)),
  ofPacket('dead and alive in turn, neighbours first', (at, { records }) =>
    at % 2 === 0 ? deadOf(at / 2) : aliveOf(records.length + at),
  ),
  ofPacket('left', (at) => deadOf(at, nameOf(at))),
  ofPacket('ping', pingOf),
  ofPacket('ping, memberlist wire', pingOf, { wire: 'memberlist' }),
  ofPacket('indirect ping', indirectPingOf),
  ofPacket('ack', (at) => ({ type: 'ack', seq: at, payload: NO_BYTES })),
  ofPacket('nack', (at) => ({ type: 'nack', seq: at })),
  ofExchange('nothing new', {}),
  ofExchange('all with new incarnations', { incarnation: 2 }),
  ofExchange('all dead', { state: 'dead' }),
  ofExchange('all left', { state: 'left' }),
  {
    name: 'own probes, gossip and exchanges, 50 a second',
    options: {
      probe: { intervalMs: 20, timeoutMs: 10 },
      pushPull: { intervalMs: 50 },
      suspicion: { mult: 100 },
    },
    lastsMs: 3_000,
  },
  {
    name: 'doubts about all members end together',
    options: { suspicion: { mult: 1, maxTimeoutMult: 1 } },
    before: (stage) => {
      exchange(stage, { state: 'dead' });
    },
    lastsMs: 8_000,
  },
  {
    name: 'all that have left are forgotten',
    options: { gossip: { toTheDeadMs: 3_000 } },
    before: (stage) => {
      exchange(stage, { state: 'left' });
    },
    lastsMs: 8_000,
  },
];

async function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** The longest event loop turn within `lastsMs`, in milliseconds. */
async function longestTurn(begin: () => void, lastsMs: number): Promise<number> {
  const thread = ThreadClock.open();
  const now = (): number => thread?.ms() ?? performance.now();
  let longest = 0;
  let isOver = false;
  begin();
  let since = now();
  const turn = (): void => {
    if (isOver) return;
    const at = now();
    longest = Math.max(longest, at - since);
    since = at;
    setImmediate(turn);
  };
  setImmediate(turn);
  await pause(lastsMs);
  isOver = true;
  thread?.close();
  return longest;
}

async function play(situation: Situation, count: number): Promise<number> {
  const network = new MemoryNetwork({ clock: nodeClock(), random: new SeededRandom(1) });
  const { wire = 'protobuf' } = situation.options ?? {};
  const member = await Memberlist.create({
    nodeName: 'm',
    bindAddress: HOST,
    runtime: createMemoryRuntime({ network, host: HOST, seed: 1 }),
    probe: { intervalMs: false },
    pushPull: { intervalMs: false },
    rejoin: { reconnectIntervalMs: false, bootstrapIntervalMs: false },
    limits: { streamTimeoutMs: 120_000 },
    ...situation.options,
  });
  const settle = async <T>(promise: Promise<T>): Promise<T> => promise;
  const peer = await RawPeer.start({ network, settle }, { host: PEER, wire });
  const records = Array.from({ length: count }, (_, at) => recordOf(at));
  peer.tell({ host: HOST }, peer.pushPull(records));
  for (let waits = 0; member.memberCount <= count; waits += 1) {
    if (waits === MAX_WAITS) throw new Error(`only ${member.memberCount} records were accepted`);
    await pause(WAIT_MS);
  }
  await pause(SETTLE_MS);
  const stage = { peer, records };
  situation.before?.(stage);
  const begin = (): void => situation.act?.(stage);
  const longest = await longestTurn(begin, situation.lastsMs ?? SETTLE_MS);
  await Promise.all([member.close(), peer.close()]);
  return longest;
}

const [words = '', runs = '2'] = process.argv.slice(2);
for (const situation of SITUATIONS) {
  if (!new RegExp(words).test(situation.name)) continue;
  for (let run = 0; run < WARM_UPS; run += 1) await play(situation, WARM_UP_RECORDS);
  let least = Infinity;
  for (let run = 0; run < Number(runs); run += 1) {
    least = Math.min(least, await play(situation, RECORDS));
  }
  console.log(`${situation.name.padEnd(50)} ${least.toFixed(1).padStart(6)} ms`);
}
