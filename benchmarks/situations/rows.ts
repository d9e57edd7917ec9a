import type { Row, Unit } from '../rows.ts';

/* The rows that have no peer program: packet loss and large clusters. */

type Line = readonly [name: string, figure: string, unit: Unit, limit?: number];

function rowsOf(bench: string, size: number, lines: readonly Line[]): Row[] {
  return lines.map(([name, figure, unit, limit]) => ({
    ...{ name, bench, size, figure, unit, target: null, isSimulated: true },
    ...(figure.includes('.') && { part: figure.slice(0, figure.indexOf('.')) }),
    ...(limit !== undefined && { limit }),
  }));
}

const costs = (size: string): Line[] => [
  [`${size} members start at once: until all see all`, 'join.ms', 'ms'],
  [`${size} members start at once: sent by each`, 'join.bytes', 'bytes'],
  [`${size} members idle: sent by each`, 'idle.bytes', 'bytes/s'],
  [`${size} members, a write of 200 B at 1/s: sent by each`, 'rare.bytes', 'bytes'],
];

/** The main job. The limits on one member's dials are the same at every size. */
function mainJob(size: number): Row[] {
  const lines: Line[] = [
    ['idle: sent by each', 'fleet.idleBytes', 'bytes/s'],
    ['a start: its dials', 'start.dials', 'dials', 40],
    ['a start: what it sends, for each member', 'start.ownBytes', 'bytes', 1_000],
    ['a start: sent by each', 'start.bytes', 'bytes'],
    ['a start: until all callers list it', 'start.ms', 'ms'],
    ['a start at 1 % loss: its dials', 'lossyStart.dials', 'dials', 40],
    ['a start beside ten settings a second: its dials', 'busyStart.dials', 'dials', 40],
    ['a flushed setting: its dials', 'flush.dials', 'dials', 10],
    ['a flushed setting: sent by each', 'flush.bytes', 'bytes'],
    ['a flushed setting: until all hold it', 'flush.ms', 'ms'],
    ['a stop: its dials', 'stop.dials', 'dials', 10],
    ['a stop: sent by each', 'stop.bytes', 'bytes'],
    ['a stop: until it has ended', 'stop.ms', 'ms'],
    ['the deploy of a tenth: dials of all', 'deploy.allDials', 'dials'],
    ['the deploy of a tenth: sent by each', 'deploy.bytes', 'bytes'],
    ['a kill: dials of all', 'kill.allDials', 'dials'],
    ['a kill: sent by each', 'kill.bytes', 'bytes'],
    ['a kill: until all know', 'kill.ms', 'ms'],
  ];
  const members = `${size.toLocaleString('en')} members`;
  return rowsOf('scale', size, lines).map((row) => ({ ...row, name: `${members}, ${row.name}` }));
}

/** In run order. */
export const SITUATION_ROWS: readonly Row[] = [
  ...rowsOf('loss', 5, [
    ['a write at 10/s: packets', 'packets', 'times', 7.1],
    ['a write at 0.1 % loss: packets, to no loss', 'slight.ratio', 'times', 1.05],
    ['a write at 0.1 % loss: mean lag', 'slight.meanMs', 'ms'],
    ['a write at 0.1 % loss: p99 lag', 'slight.p99Ms', 'ms'],
    ['a write at 1 % loss: packets, to no loss', 'some.ratio', 'times', 1.3],
    ['a write at 1 % loss: mean lag', 'some.meanMs', 'ms'],
    ['a write at 1 % loss: p99 lag', 'some.p99Ms', 'ms'],
    ['a write at 10 % loss: packets, to no loss', 'heavy.ratio', 'times'],
    ['a write at 10 % loss: mean lag', 'heavy.meanMs', 'ms'],
    ['a write at 10 % loss: p99 lag', 'heavy.p99Ms', 'ms'],
  ]),
  ...rowsOf('scale', 32, [
    ...costs('32'),
    ['32 members, a write at 100/s: sends of each', 'steady.sends', 'times', 1.5],
    ['32 members, a write of 200 B at 100/s: across zones', 'steady.across', 'bytes'],
    ['32 members: an unused rate limiter, to idle traffic', 'limiter.ratio', 'times', 1.1],
  ]),
  ...rowsOf('scale', 200, [
    ...costs('200'),
    ['200 members, a write at 100/s: sends of each', 'steady.sends', 'times'],
    ['200 members, a write of 200 B at 100/s: across zones', 'steady.across', 'bytes', 6_000],
  ]),
  ...[100, 300, 1_000].flatMap(mainJob),
];
