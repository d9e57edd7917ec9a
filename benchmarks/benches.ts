import type { AnyBench } from './framework/bench.ts';
import { compound } from './codec/compound.bench.ts';
import { guards } from './codec/guards.bench.ts';
import { lzw } from './codec/lzw.bench.ts';
import { aesGcm, secretbox } from './codec/sealing.bench.ts';
import { swimMemberlist, swimProtobuf } from './codec/swim.bench.ts';
import { tableEvent } from './codec/table-event.bench.ts';
import { creates } from './networkdb/creates.bench.ts';
import { bulkEvents, gossipEvents } from './networkdb/events.bench.ts';
import { get } from './networkdb/get.bench.ts';
import { memory } from './networkdb/memory.bench.ts';
import { idleNetworks, joinsAtOnce, joinsInTurn } from './clusters/networks.bench.ts';
import { LOAD_BENCHES } from './brokers/workloads.ts';
import { manyCreates } from './clusters/spread.bench.ts';
import { largeValues, sync, syncCold, syncGoWire } from './clusters/sync.bench.ts';
import { loss } from './situations/loss.bench.ts';
import { scale } from './situations/scale.bench.ts';

/** Encoding and decoding. */
export const CODEC_BENCHES: readonly AnyBench[] = [
  swimMemberlist,
  swimProtobuf,
  compound,
  tableEvent,
  aesGcm,
  secretbox,
  lzw,
  guards,
];

/** Table operations in one process. */
export const TABLE_BENCHES: readonly AnyBench[] = [creates, gossipEvents, bulkEvents, get, memory];

/** Clusters on loopback. */
export const CLUSTER_BENCHES: readonly AnyBench[] = [
  sync,
  syncCold,
  syncGoWire,
  largeValues,
  manyCreates,
  idleNetworks,
  joinsInTurn,
  joinsAtOnce,
];

export const BENCHES: readonly AnyBench[] = [
  ...CODEC_BENCHES,
  ...TABLE_BENCHES,
  ...CLUSTER_BENCHES,
  ...LOAD_BENCHES,
  loss,
  scale,
];
