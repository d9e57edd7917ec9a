// Measures all sides in one process: `player.ts PEERS SIZE BUDGET_MS [JOBS]`.
import { closeAll, join, pause, startMember, until } from '../clusters/cluster.ts';
import { startOther } from '../clusters/other-process.ts';
import { readExtent } from '../framework/bench.ts';
import { NETWORK } from '../framework/workload.ts';
import { useOtherTables } from '../networkdb/other-tables.ts';
import { measure } from './measure.ts';
import { ourSide, sqliteSide } from './sides.ts';

const [peers = '0', ...extent] = process.argv.slice(2);
const { size, parts = [] } = readExtent(extent);
const only = new RegExp(parts.join('|'));

const member = await startMember(0);
for (let at = 1; at <= Number(peers); at += 1) {
  const { port } = await startOther({ at, wire: 'protobuf', entries: 0, warmUp: 0, valueBytes: 0 });
  await join(member, port);
}
const network = await member.db.joinNetwork(NETWORK);
await until(() => member.db.peers(NETWORK).length > Number(peers), 'peers');
await useOtherTables(network, pause);

const sides = {
  sqlite: sqliteSide(),
  owned: ourSide(network, 'owner'),
  lasting: ourSide(network, 'network'),
};
// The first pass does not count. It lets V8 compile the calls for all kinds of entries.
await measure(Object.values(sides), { name: 'warm', size: 1_000, only });
const results = await measure(Object.values(sides), { name: 'table', size, only });
await closeAll([member]);

const figures = Object.keys(sides).flatMap((side, at) =>
  Object.entries(results[at]!).map(([job, micros]) => [`${side} ${job}`, micros] as const),
);
process.stdout.write(`${JSON.stringify({ figures: Object.fromEntries(figures) })}\n`, () =>
  process.exit(),
);
