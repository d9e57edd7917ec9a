/** The rows of the report: one per figure, with a target for the ratio of ours to Go's. */

/** One row of the report. */
export interface Row {
  readonly name: string;
  /** Which benchmark, at which size, and which of its figures. */
  readonly bench: string;
  readonly size: number;
  readonly figure: string;
  /** The part of the benchmark that yields the figure, if it has parts. Only the parts of chosen rows run. */
  readonly part?: string;
  readonly unit: Unit;
  /** The largest acceptable ratio of ours to the peer's, or null for no target. */
  readonly target: number | null;
  /** An absolute limit, for rows with no peer. */
  readonly limit?: number;
  /** Whether the figure comes from the simulator. Every run would give the same, so there is only one. */
  readonly isSimulated?: boolean;
}

/** The unit of a figure. */
export type Unit =
  | 'ns'
  | 'us'
  | 'ms'
  | 'us cpu'
  | 'ms cpu'
  | 'ms cpu/s'
  | 'bytes'
  | 'bytes/s'
  | 'members'
  | 'dials'
  | 'times';

type Figure = readonly [name: string, figure: string, target: number | null, unit?: Unit];

function rowsOf(about: Pick<Row, 'bench' | 'size' | 'unit'>, figures: readonly Figure[]): Row[] {
  return figures.map(([name, figure, target, unit = about.unit]) => {
    return { ...about, name, figure, target, unit };
  });
}

const swim = (wire: string, bench: string): Row[] =>
  rowsOf({ bench, size: 0, unit: 'ns' }, [
    [`encode alive, ${wire} wire`, 'alive-encode', 0.5],
    [`decode alive, ${wire} wire`, 'alive-decode', 0.5],
    [`encode suspect, ${wire} wire`, 'suspect-encode', 0.5],
    [`decode suspect, ${wire} wire`, 'suspect-decode', 0.5],
    [`encode ping, ${wire} wire`, 'ping-encode', 0.5],
    [`decode ping, ${wire} wire`, 'ping-decode', 0.5],
  ]);

const codec: readonly Row[] = [
  ...swim('memberlist', 'swim-memberlist'),
  ...swim('protobuf', 'swim-protobuf'),
  ...rowsOf({ bench: 'swim-protobuf', size: 0, unit: 'bytes' }, [
    ['bytes of an alive with 32 bytes of metadata, protobuf wire', 'alive-bytes', 0.7],
    ['bytes of an alive without metadata, protobuf wire', 'bare-alive-bytes', 0.55],
  ]),
  ...rowsOf({ bench: 'compound', size: 12, unit: 'ns' }, [
    ['split a compound of 12 alives and decode them', 'split-decode', 0.5],
  ]),
  ...rowsOf({ bench: 'compound', size: 120, unit: 'ns' }, [
    ['split a compound of 120 alives and decode them', 'split-decode', null],
  ]),
  ...rowsOf({ bench: 'table-event', size: 0, unit: 'ns' }, [
    ['encode TableEvent with header', 'encode', 4],
    ['decode TableEvent with header', 'decode', 2],
  ]),
  ...rowsOf({ bench: 'aes-gcm', size: 1400, unit: 'ns' }, [
    ['seal 1400 bytes, AES-256-GCM', 'seal', 3],
    ['open 1400 bytes, AES-256-GCM', 'open', 4],
  ]),
  ...rowsOf({ bench: 'secretbox', size: 1400, unit: 'ns' }, [
    ["seal 1400 bytes, secretbox beside Go's AES", 'seal', null],
    ["open 1400 bytes, secretbox beside Go's AES", 'open', null],
  ]),
  ...rowsOf({ bench: 'lzw', size: 12, unit: 'ns' }, [
    ['LZW of a compound of 1358 bytes, compress', 'compress', 0.7],
    ['LZW of a compound of 1358 bytes, expand', 'expand', 0.7],
  ]),
  ...rowsOf({ bench: 'guards', size: 60, unit: 'ns' }, [
    ['date the nonce of a packet', 'date', null],
    ['remember a packet, so that it counts once', 'admit', null],
    ['refuse 60 bytes that no key opens', 'refuse-sealed', null],
    ['refuse 60 bytes that no key opens, memberlist wire', 'refuse-aes', null],
    ['refuse 60 bytes that are not sealed', 'refuse-plain', null],
    ['look through a name for control characters', 'escape', null],
  ]),
  ...rowsOf({ bench: 'guards', size: 1400, unit: 'ns' }, [
    ['refuse 1400 bytes that no key opens', 'refuse-sealed', null],
  ]),
];

const sizes = (bench: string, rows: readonly (readonly [number, Figure])[]): Row[] =>
  rows.flatMap(([size, figure]) => rowsOf({ bench, size, unit: 'ms cpu' }, [figure]));

const tables: readonly Row[] = [
  ...sizes('creates', [
    [1_000, ['1,000 creates in a row', 'ms', null]],
    [10_000, ['10,000 creates in a row', 'ms', 0.1]],
    [30_000, ['30,000 creates in a row', 'ms', null]],
  ]),
  ...sizes('gossip-events', [
    [1_000, ['1,000 events by gossip, queued again', 'ms', null]],
    [10_000, ['10,000 events by gossip, queued again', 'ms', 0.15]],
  ]),
  ...sizes('bulk-events', [
    [10_000, ['10,000 events by bulk sync', 'ms', null]],
    [100_000, ['100,000 events by bulk sync', 'ms', 1]],
  ]),
  ...rowsOf({ bench: 'get', size: 10_000, unit: 'ns' }, [['get, one of 10,000', 'get', null]]),
  ...rowsOf({ bench: 'get', size: 100_000, unit: 'ns' }, [['get, one of 100,000', 'get', null]]),
  ...rowsOf({ bench: 'memory', size: 10_000, unit: 'bytes' }, [
    ['memory of an entry at 10,000', 'bytes-per-entry', null],
  ]),
  ...rowsOf({ bench: 'memory', size: 100_000, unit: 'bytes' }, [
    ['memory of an entry at 100,000', 'bytes-per-entry', 0.8],
  ]),
];

const loopRows = (entries: string, size: number): Row[] =>
  (
    [
      ['p99 of loop delay, joiner', 'joiner-delay-p99', 5],
      ['longest loop delay, joiner', 'joiner-delay-longest', undefined],
      ['p99 of loop delay by own work, joiner', 'joiner-own-delay-p99', 5],
      ['longest loop delay by own work, joiner', 'joiner-own-delay-longest', undefined],
      ["p99 of loop delay by the loop's thread, joiner", 'joiner-thread-delay-p99', undefined],
      ["longest loop delay by the loop's thread, joiner", 'joiner-thread-delay-longest', undefined],
      ['p99 of loop delay, holder', 'holder-delay-p99', 5],
      ['longest loop delay, holder', 'holder-delay-longest', undefined],
      ['p99 of loop delay by own work, holder', 'holder-own-delay-p99', 5],
      ['longest loop delay by own work, holder', 'holder-own-delay-longest', undefined],
      ["p99 of loop delay by the loop's thread, holder", 'holder-thread-delay-p99', undefined],
      ["longest loop delay by the loop's thread, holder", 'holder-thread-delay-longest', undefined],
    ] as const
  ).map(([what, figure, limit]) => ({
    name: `${what}, sync of ${entries}`,
    bench: 'sync',
    size,
    figure,
    unit: 'ms',
    target: null,
    ...(limit !== undefined && { limit }),
  }));

const syncRows = (entries: string, size: number): Row[] => [
  ...rowsOf({ bench: 'sync', size, unit: 'ms' }, [
    [`bulk sync of ${entries} between processes, until all are there`, 'ms', 1],
    [`bulk sync of ${entries}, processor time of the joiner`, 'cpu-ms', null, 'ms cpu'],
    [`bulk sync of ${entries}, bytes sent by both`, 'bytes', 1.1, 'bytes'],
  ]),
  ...rowsOf({ bench: 'sync-go-wire', size, unit: 'ms' }, [
    [`bulk sync of ${entries}, memberlist wire, until all are there`, 'ms', null],
    [`bulk sync of ${entries}, memberlist wire, bytes sent by both`, 'bytes', null, 'bytes'],
  ]),
];

const coldRow = (entries: string, size: number): Row[] =>
  rowsOf({ bench: 'sync-cold', size, unit: 'ms' }, [
    [`bulk sync of ${entries}, the first of both processes`, 'ms', null],
  ]);

const burstRows = (size: number, target: number | null): Row[] =>
  rowsOf({ bench: 'many-creates', size, unit: 'ms' }, [
    [`1,000 creates until all of ${size}`, 'ms', target],
    [`1,000 creates until all of ${size}, processor time`, 'cpu-ms', null, 'ms cpu'],
  ]);

const joinRows = (how: string, bench: string): Row[] =>
  rowsOf({ bench, size: 1_000, unit: 'ms' }, [
    [`join 1,000 networks ${how}`, 'ms', 1],
    [`join 1,000 networks ${how}, processor time of both members`, 'cpu-ms', null, 'ms cpu'],
  ]);

const networkRows: readonly Row[] = [
  ...rowsOf({ bench: 'idle-networks', size: 1, unit: 'ms cpu/s' }, [
    ['idle member on 1 network, processor time', 'cpu-ms-per-s', null],
  ]),
  ...rowsOf({ bench: 'idle-networks', size: 1_000, unit: 'ms cpu/s' }, [
    ['idle member on 1,000 networks, processor time', 'cpu-ms-per-s', 1],
    ['idle member on 1,000 networks, bytes sent', 'bytes-per-s', 1, 'bytes/s'],
  ]),
  ...joinRows('in turn', 'joins-in-turn'),
  ...joinRows('at once', 'joins-at-once'),
];

const clusters: readonly Row[] = [
  ...syncRows('10,000', 10_000),
  ...coldRow('10,000', 10_000),
  ...syncRows('100,000', 100_000),
  ...loopRows('100,000', 100_000),
  ...rowsOf({ bench: 'large-values', size: 24, unit: 'ms' }, [
    ['24 MB in 24 entries', 'ms', null],
    ['24 MB in 24 entries, bytes sent by both', 'bytes', null, 'bytes'],
  ]),
  ...burstRows(5, 0.05),
  ...burstRows(20, 0.05),
  ...burstRows(50, null),
  ...networkRows,
];

/** All rows, in run order. */
export const ROWS: readonly Row[] = [...codec, ...tables, ...clusters];
