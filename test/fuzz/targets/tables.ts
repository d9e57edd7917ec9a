import type { GossipType } from '../../../src/codec/index.ts';
import {
  asKeyspace,
  bytesOf,
  decodeBatchRecord,
  decodeBulkSync,
  decodeComparison,
  decodeStraightPacket,
  decodeGossip,
  decodeJoinNote,
  decodeKeepRequest,
  decodeNetworkEvent,
  decodeNodeEvent,
  decodeWriteAck,
  decodeWritesItem,
  encodeBulkSync,
  encodeComparison,
  encodeCompoundMessage,
  encodeStraightPacket,
  STRAIGHT_KIND,
  encodeKeepRequest,
  encodeNetworkEvent,
  encodeFailedMembers,
  joinNetworkPushPull,
  readPushPull,
  encodeNodeEvent,
  encodeWriteAck,
  encodeWritesItem,
  GOSSIP_TYPE,
  TableRunReader,
  wrapGossip,
  WRITES_KIND,
} from '../../../src/codec/index.ts';
import { parseJoinTarget } from '../../../src/cluster/join/join-targets.ts';
import { encodeCapabilities } from '../../../src/networkdb/index.ts';
import { expiredStubOf } from '../../../src/networkdb/store/expired-stubs.ts';
import { withDeadline } from '../../../src/networkdb/store/deadlines.ts';
import { decodeCapabilities } from '../../../testkit/capabilities.ts';
import {
  compoundParts,
  decodeNetworkPushPull,
  decodeTableEvent,
  encodeNetworkPushPull,
  encodeTableEvent,
} from '../../../testkit/peers/messages.ts';
import { NETWORK_PUSH_PULL, TABLE_EVENTS, utf8 } from '../samples.ts';
import type { FuzzTarget } from '../target.ts';

/** Table messages, which are the same on both wires, plus capabilities and join targets. */

const nodeEvents = [
  encodeNodeEvent({ kind: 'join', time: 1, node: 'n1' }),
  encodeNodeEvent({ kind: 'leave', time: 2n ** 64n - 1n, node: 'ñ'.repeat(100) }),
];
const networkEvents = [
  encodeNetworkEvent({ kind: 'join', time: 7, node: 'n1', network: 'prod' }),
  encodeNetworkEvent({ kind: 'leave', time: 2n ** 53n, node: 'n2', network: 'x'.repeat(255) }),
];
const lasting = { kind: 'create', time: 2 ** 38, owner: 'n1', table: 't', key: 'k' } as const;
const tableEvents = [
  ...TABLE_EVENTS,
  {
    ...lasting,
    network: 'prod\0',
    value: utf8('blind'),
    residualReapSeconds: 0,
    seenBefore: 9,
    blindSince: 12,
    sameSince: 11,
  },
  ...['prod\0\0', 'prod\0\0\0'].map((network) => {
    return { ...lasting, network, value: withDeadline(utf8('v'), 2 ** 41), residualReapSeconds: 0 };
  }),
  {
    ...lasting,
    network: 'prod\0\0',
    value: bytesOf(expiredStubOf(2 ** 41, { hashA: 1, hashB: -1 })),
    residualReapSeconds: 0,
    outlasts: 2 ** 42,
  },
  { ...lasting, network: 'prod\0', value: utf8('v'), residualReapSeconds: 0, serial: 2 ** 52 },
].map(encodeTableEvent);
const pushPull = encodeNetworkPushPull(NETWORK_PUSH_PULL);
const withFailedMember = joinNetworkPushPull(
  NETWORK_PUSH_PULL,
  encodeFailedMembers([{ node: 'a', host: '10.0.0.1', port: 1, networks: ['n'], keptSeconds: 60 }]),
);

function wrapped(type: GossipType, bodies: readonly Uint8Array[]): Uint8Array[] {
  return bodies.map((body) => wrapGossip(type, body));
}

const parts = [
  ...wrapped(GOSSIP_TYPE.nodeEvent, nodeEvents),
  ...wrapped(GOSSIP_TYPE.networkEvent, networkEvents),
  ...wrapped(GOSSIP_TYPE.tableEvent, tableEvents),
];
const compound = encodeCompoundMessage([...parts, new Uint8Array(0)]);
const bulkSyncs = [
  encodeBulkSync({ time: 9, isRequest: true, node: 'n1', networks: ['prod'], payload: compound }),
  encodeBulkSync({
    ...{
      time: 2n ** 53n,
      isRequest: false,
      node: '',
      numbers: [1, 2 ** 32 - 1],
      readsBrotli: true,
      readsRuns: true,
    },
    ...{ networks: Array.from({ length: 40 }, (_, i) => `net-${i}`), payload: new Uint8Array(0) },
  }),
];

const end = { owner: '', time: Number.MAX_SAFE_INTEGER, hash: 0xffff_ffff };
const comparisons = [
  encodeComparison({
    ...{ node: 'n1', isAnswer: false, number: 3, settled: 7, isOffer: true, wantsOffer: true },
    ...{ minRate: 500_000, unfinished: [1, 0xffff_ffff], slowRate: 9, replyByPacket: true },
    lasting: 'all',
    keyspaces: [
      {
        name: asKeyspace('prod'),
        ranges: [{ ...end, kind: 'checksum', hashes: [1, -1], late: [] }],
      },
      {
        name: asKeyspace('prod\0'),
        ranges: [
          { owner: 'n1', time: 2 ** 40, hash: 5, kind: 'same', hashes: [], late: [] },
          { ...end, kind: 'ids', hashes: [1, 2, 3, 4], late: [5, 6] },
        ],
      },
    ],
  }),
  encodeComparison({
    ...{ node: 'ñ'.repeat(100), isAnswer: true, number: 2 ** 32 - 1, settled: 0 },
    ...{ lacks: [0, 2, 2 ** 32 - 1], storeId: 9 },
    keyspaces: [
      { name: asKeyspace('x'), ranges: [{ ...end, kind: 'differs', hashes: [], late: [] }] },
    ],
  }),
  encodeComparison({
    ...{ node: 'n1', isAnswer: true, number: 1, settled: 0, keyspaces: [], wantsMemory: true },
    memories: [
      {
        keyspace: asKeyspace('prod\0'),
        ...{ entries: 2, omitted: 1, storeId: 9 },
        tables: [
          { keyspace: asKeyspace('prod\0'), table: 't', cutoff: 7, seen: [[1, 2 ** 52]], date: 0 },
        ],
      },
    ],
  }),
];

/** Valid messages in their envelope, of every type. */
export const GOSSIP_SEEDS: readonly Uint8Array[] = [
  ...parts,
  compound,
  encodeCompoundMessage([compound, encodeCompoundMessage([])]),
  ...wrapped(GOSSIP_TYPE.bulkSync, bulkSyncs),
  ...wrapped(GOSSIP_TYPE.comparison, comparisons),
  wrapGossip(GOSSIP_TYPE.pushPull, pushPull),
  wrapGossip(16, utf8('of a later version')),
];

const JOIN_TARGETS = [
  ...['10.0.0.5', '10.0.0.5:7946', 'seed.internal:7946', '[2001:db8::1]:7946', '2001:db8::1'],
  ...['n1/10.0.0.5:7946', 'n1/[fe80::1%eth0]:1', 'seed', '::ffff:10.0.0.5'],
];

/** Targets for tables, capabilities and join targets. */
export function tableTargets(): FuzzTarget[] {
  return [
    { name: 'gossip envelope', seeds: GOSSIP_SEEDS, run: decodeGossip },
    {
      name: 'gossip compound',
      seeds: [compound, encodeCompoundMessage(parts)].map((bytes) => decodeGossip(bytes).data),
      run: (bytes) => [...compoundParts(bytes)],
    },
    { name: 'node event', seeds: nodeEvents, run: decodeNodeEvent },
    // A join note has the first four fields of a network event.
    { name: 'join note', seeds: networkEvents, run: decodeJoinNote },
    { name: 'network event', seeds: networkEvents, run: decodeNetworkEvent },
    { name: 'table event', seeds: tableEvents, run: decodeTableEvent },
    {
      name: 'record of a batch',
      seeds: tableEvents
        .filter(({ length }) => length < 128)
        .map((event) => Uint8Array.of(1, event.length, ...event, event.length, ...event)),
      run: (data) => decodeBatchRecord(data).map((write) => write.toEvent()),
    },
    {
      name: 'run of table events',
      seeds: [0, 9].map((serial) => {
        const event = { ...lasting, network: 'prod', value: utf8('v'), residualReapSeconds: 0 };
        const first = encodeTableEvent({ ...event, serial });
        const follower = [5, ...(serial > 0 ? [2] : []), 1, 0x6b, 1, 0x76];
        return Uint8Array.of(first.length, ...first, ...follower, ...follower);
      }),
      run: (data) => {
        const run = new TableRunReader(data);
        while (run.next() > 0) run.event.encoded();
        return run.event.toEvent();
      },
    },
    {
      name: 'network push/pull',
      seeds: [pushPull, withFailedMember],
      run: (data) => {
        Array.from(readPushPull(data, { failed: [], stops: [], wipes: [] }));
        return decodeNetworkPushPull(data);
      },
    },
    { name: 'bulk sync', seeds: bulkSyncs, run: decodeBulkSync },
    // An empty range takes two bytes, and a record of six fields in memory.
    {
      name: 'comparison',
      seeds: comparisons,
      run: decodeComparison,
      bound: { perByte: 120, base: 2048 },
    },
    {
      name: 'item of writes',
      seeds: Object.values(WRITES_KIND).map((kind) => {
        const item = { kind, number: kind * 1_000, body: compound };
        const recipients = { zone: 'z', from: 'a', to: 'b' };
        const isForwarded = kind === WRITES_KIND.forwarded;
        return Buffer.concat(encodeWritesItem(isForwarded ? { ...item, recipients } : item));
      }),
      run: decodeWritesItem,
    },
    {
      name: 'straight packet',
      seeds: Object.values(STRAIGHT_KIND).map((kind) => {
        const head = { kind, from: 'a', keyspace: asKeyspace('prod'), deputies: -kind };
        return decodeGossip(encodeStraightPacket({ ...head, ids: [1, -7], writes: compound })).data;
      }),
      run: decodeStraightPacket,
    },
    // A byte names up to eight positions.
    {
      name: 'acknowledgement for writes',
      seeds: [[], [0], [3, 900]].map((lacking) =>
        encodeWriteAck({ number: 7, isLeaving: true, fullSize: 5, lacking }),
      ),
      run: decodeWriteAck,
      bound: { perByte: 200, base: 2048 },
    },
    {
      name: 'request to keep a network',
      seeds: [true, false].map((isLast) =>
        encodeKeepRequest({ isLast, entries: 3, bytes: 70_000 }),
      ),
      run: decodeKeepRequest,
    },
    {
      name: 'capabilities',
      seeds: [0, 1, 0x7f, 0x80, 0xffff_ffff].map((bits) => encodeCapabilities(bits, utf8('meta'))),
      run: decodeCapabilities,
    },
    {
      name: 'join target',
      seeds: JOIN_TARGETS.map(utf8),
      maxInputBytes: 1024,
      run: (bytes) => parseJoinTarget(Buffer.from(bytes).toString('latin1'), 7946),
    },
  ];
}
