import { readdirSync, readFileSync } from 'node:fs';

import type { WireTime } from '../../src/codec/index.ts';
import { GOSSIP_TYPE, KEY_BODY_BYTES, LANE } from '../../src/codec/index.ts';
import { longLivedSecret } from '../../src/codec/memberlist-wire/records.ts';
import {
  NETWORK_PUSH_PULL,
  PACKET_MESSAGES,
  PUSH_PULL_NODES,
  STREAM_MESSAGES,
  SUMMED_PUSH_PULLS,
  TABLE_EVENTS,
  utf8,
} from '../fuzz/samples.ts';
import { pack, toHex, unpack } from './values.ts';
import type { Sealing, WireKindName } from './wire-kinds.ts';
import { wireKind } from './wire-kinds.ts';

/*
 * Builds the current version's golden file, which every later version must decode. The file is
 * self-contained: it has each value, its encoding and the random bytes used. A release gets a file only if its
 * samples differ from those of the newest one.
 */

type Add = (kind: WireKindName, value: unknown) => Uint8Array;

const FOLDER = 'test/golden/wire';

/** One value and its bytes. */
export interface GoldenEntry {
  readonly kind: string;
  /** Packed, see values.ts. */
  readonly value: unknown;
  readonly hex: string;
}

/** All entries of one release. */
export interface GoldenFile {
  readonly release: string;
  readonly wire: 'protobuf';
  readonly entries: readonly GoldenEntry[];
}

/** Version of the package, without a suffix such as `-rc.1`; tests run from the root of the repository. */
export function presentRelease(): string {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string };
  return version.replace(/-.*/, '');
}

export function goldenPath(release: string): string {
  return `${FOLDER}/${release}.json`;
}

/** The releases that have a file, oldest first. */
export function goldenReleases(): string[] {
  const releases = readdirSync(FOLDER).map((name) => name.replace(/\.json$/, ''));
  return releases.sort(new Intl.Collator('en', { numeric: true }).compare);
}

export function readGolden(release: string): GoldenFile {
  return JSON.parse(readFileSync(goldenPath(release), 'utf8')) as GoldenFile;
}

export function newestGolden(): GoldenFile {
  return readGolden(goldenReleases().at(-1) as string);
}

/** Formats a golden file with one entry per line. */
export function goldenText(file: GoldenFile): string {
  const lines = file.entries.map((entry) => `    ${JSON.stringify(entry)}`);
  const head = `  "release": ${JSON.stringify(file.release)},\n  "wire": "${file.wire}",\n`;
  return `{\n${head}  "entries": [\n${lines.join(',\n')}\n  ]\n}\n`;
}

/** Encodes every sample with the current version. */
export function presentEntries(): GoldenEntry[] {
  const entries: GoldenEntry[] = [];
  const add: Add = (kind, value) => {
    const bytes = wireKind(kind).write(value);
    entries.push({ kind, value: pack(value), hex: toHex(bytes) });
    return bytes;
  };
  const messages = PACKET_MESSAGES.map((message) => add('packetMessage', message));
  const user = new Uint8Array([8, ...utf8('of the layer above')]);
  const news = { from: 'n1', ids: [7], namesSum: 0, deputyRank: 0, messages: [], missing: [] };
  add('news', { ...news, kind: 'news', namesSum: 9, deputyRank: 3, messages: [user] });
  add('news', { ...news, kind: 'ack', ids: [7, 8] });
  add('news', { ...news, kind: 'differingAck' });
  add('news', { ...news, kind: 'closing', missing: ['n2'] });
  const compound = add('compound', { parts: [...messages, user] });
  for (const sealing of sealings()) {
    for (const message of [messages[0], compound]) add('packet', { ...sealing, message });
  }
  const plaintexts = STREAM_MESSAGES.map((message) => add('streamMessage', message));
  for (const message of SUMMED_PUSH_PULLS) add('streamMessage', message);
  add('refusal', { type: 'error', reason: 'key', text: 'no key of ours' });
  add('lzw', { bytes: utf8('to be or not to be, or to be; '.repeat(400)) });
  addTables(add);
  for (const features of [0, 1, 0x80, 0xffff_ffff]) {
    add('capabilities', { features, user: utf8('of the user') });
  }
  const state = { rotation: 300, step: 'used', newKey: '0badcafe', isByFile: false };
  const body = new Uint8Array(KEY_BODY_BYTES).fill(7);
  for (const sealing of sealings().slice(2)) add('keyMessage', { ...sealing, body });
  const sent = { bytes: new Uint8Array(32).fill(1), fingerprint: '0ff96748' };
  const withKeys = add('keyBody', {
    kind: 'step',
    token: 7,
    state: { ...state, isRevoking: true, isGiven: true },
    primary: sent,
    other: { fingerprint: '0badf00d', bytes: null },
    admitting: [sent],
    revocations: [['9be01d77', 3]],
    lineage: ['51c0', '0ff9'],
    members: 300,
    ageMs: 2 ** 33,
    inventory: {
      operatorKeys: ['0badf00d'],
      added: ['0badf00d'],
      exposedTo: ['9be01d77'],
      narrow: [],
    },
  });
  add('keyIds', { body: withKeys });
  for (const sealing of sealings()) add('noiseStream', { ...sealing, plaintext: plaintexts[0] });
  for (const sealing of sealings().slice(2)) add('keyStream', { ...sealing, plaintext: withKeys });
  add('keyFingerprint', { key: new Uint8Array(32).fill(1) });
  addExtensions(add);
  addLinks(add);
  return entries;
}

function addTables(add: Add): void {
  const times: WireTime[] = [0, 1, 2 ** 53 - 1, 2n ** 53n, 2n ** 64n - 1n];
  const nodeEvents = times.map((time) => add('nodeEvent', { kind: 'join', time, node: 'n1' }));
  add('nodeEvent', { kind: 'leave', time: 5, node: 'ñandú' });
  for (const kind of ['join', 'leave']) {
    add('networkEvent', { kind, time: 7, node: 'n1', network: 'prod' });
  }
  const tableEvents = TABLE_EVENTS.map((event) => add('tableEvent', event));
  const pushPull = add('networkPushPull', NETWORK_PUSH_PULL);
  const parts = [
    add('gossip', { type: GOSSIP_TYPE.nodeEvent, data: nodeEvents[1] }),
    ...tableEvents.map((data) => add('gossip', { type: GOSSIP_TYPE.tableEvent, data })),
    add('gossip', { type: 16, data: utf8('a type of our own') }),
  ];
  add('gossip', { type: GOSSIP_TYPE.pushPull, data: pushPull });
  const payload = add('gossipCompound', { parts });
  add('gossipCompound', { parts: [] });
  const sync = { time: 9, isRequest: true, node: 'n1', networks: ['prod', 'test'], payload };
  add('bulkSync', sync);
  add('bulkSync', { ...sync, isRequest: false, networks: [], payload: new Uint8Array(0) });
}

/** The optional fields that Docker's messages and our first release lack. */
function addExtensions(add: Add): void {
  const [date, n1] = [221_000_000_000, { time: 7, node: 'n1' }];
  const write = { kind: 'update', time: date, owner: 'n1', network: 'prod', table: 't', key: 'k' };
  for (const extension of [
    { serial: 2 ** 40 },
    { outlasts: date + 60_000 },
    { sameSince: date - 1 },
    { seenBefore: 5, blindSince: date - 2 },
  ])
    add('tableEvent', { ...write, value: utf8('v'), residualReapSeconds: 0, ...extension });
  const standings = [
    { isJoining: true },
    { readyMs: 90_000 },
    { readyMs: 90_000, endedUpTo: date },
    { isJoining: true, isHandingOver: true, endedUpTo: date },
  ];
  const attachment = { ...n1, network: 'prod' };
  for (const standing of standings)
    add('networkEvent', { kind: 'join', ...attachment, ...standing });
  const leave = { isHandingOver: true, endedUpTo: date };
  add('networkEvent', { kind: 'leave', ...attachment, ...leave, keptChecksum: utf8('checksum') });
  const networks = [
    ...standings.map((standing) => ({ ...attachment, isLeaving: false, ...standing })),
    { ...attachment, isLeaving: true, ...leave },
  ];
  add('networkPushPull', { ...n1, networks });
  add('nodeEvent', { kind: 'leave', ...n1, keepsTables: true, endedUpTo: date });
  add('joinLists', {
    failed: [{ node: 'n2', host: '10.0.0.2', port: 7946, networks: ['prod'], keptSeconds: 600 }],
    stops: [{ node: 'n3', endedUpTo: date }],
  });
  add('nodeEvent', { kind: 'leave', ...n1, hasHandedOver: true, unserved: ['n2'] });
  add('nodeEvent', { kind: 'join', ...n1, missedLeave: 'n2' });
  add('networkEvent', { kind: 'join', ...attachment, holdsLasting: true, file: 'own' });
  add('networkEvent', { kind: 'leave', ...attachment, forgets: true });
  add('networkEvent', { kind: 'leave', ...attachment, forgets: true, wipedUpTo: date });
  add('networkEvent', { kind: 'join', ...attachment, holdsLasting: true, keeps: 'live' });
  const created = { createId: 2 ** 40, absentSince: date - 3 };
  add('tableEvent', { ...write, value: utf8('v'), residualReapSeconds: 0, ...created });
  const holder = { node: 'n2', host: '10.0.0.2', port: 7946, networks: [], keptSeconds: 600 };
  add('joinLists', {
    failed: [{ ...holder, held: ['prod'], saves: true, hasEnded: true }],
    stops: [],
  });
  add('joinLists', {
    failed: [],
    stops: [],
    wipes: [{ network: 'prod', upTo: date, isUndone: true }],
  });
  add('networkEvent', {
    kind: 'join',
    ...attachment,
    wipedUpTo: date,
    isWipeUndone: true,
    oldestAt: date,
  });
  const nodes = [{ ...PUSH_PULL_NODES[0], replacedStartId: Uint8Array.of(9, 8, 7, 6) }];
  add('streamMessage', { type: 'pushPull', join: true, nodes, userState: new Uint8Array(0) });
}

function addLinks(add: Add): void {
  const greeting = { from: 'n1', to: 'ñandú', process: 2 ** 31, serial: 3 };
  add('linkGreeting', { ...greeting, since: 2, address: '10.0.0.1:7946' });
  const ack = { number: 300, isLeaving: false, isJoining: true, fullSize: 5, lacking: [0, 9] };
  const item = add('writeAck', ack);
  add('writeAck', { ...ack, date: 1_800_000_000 });
  const channel = [LANE.channel, 'prod', 'news'];
  const frames = [
    { lane: [LANE.confirmations, 'prod', ''], itemBytes: item.length, bytes: item },
    { lane: channel, itemBytes: 100_000, bytes: utf8('the first piece') },
  ];
  const flags = { wantsStatus: true, isReceiving: true, stallMs: 300 };
  const records = [
    add('linkFrames', { first: 200, frames }),
    add('linkStatus', { arrived: 2 ** 33, paused: [channel], ...flags }),
  ];
  const secrets = [1, 2].map((byte) => longLivedSecret((secret) => secret.fill(byte)));
  add('sealedRecords', { secrets, records });
}

function sealings(): Sealing[] {
  const entropy = Uint8Array.from({ length: 64 }, (_, i) => (i * 37 + 11) & 255);
  const none = new Uint8Array(0);
  const keys = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
  return [
    { label: none, keys: [], entropy: none },
    { label: utf8('ring'), keys: [], entropy: none },
    { label: none, keys, entropy },
    { label: utf8('ring'), keys: keys.slice(0, 1), entropy },
  ];
}

export function valueOf(entry: GoldenEntry): unknown {
  return unpack(entry.value);
}
