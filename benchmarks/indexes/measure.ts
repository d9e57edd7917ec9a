import type { Table, TableOptions } from '../../src/index.ts';
import { json, NetworkDB } from '../../src/index.ts';
import type { Extent, Figures } from '../framework/bench.ts';
import { check } from '../framework/bench.ts';
import { usedBytes } from '../framework/memory.ts';
import { cpuMs, nanosPer } from '../framework/timing.ts';
import type { Lookup, Machine, TermOf } from './sides.ts';

type Open = (table: Table<Machine>, termOf: TermOf) => Lookup;

/** The name and unit of each figure. */
export const FIGURES: Readonly<Record<string, readonly [name: string, unit: string]>> = {
  lookup: ['a lookup of an unchanged term', 'ns'],
  lookupTtl: ['the same with `ttlMs`', 'ns'],
  small: ['a write, and a read of its term of 100 entries', 'µs'],
  large: ['the same, if one term has all entries', 'µs'],
  first: ['the first read', 'ms'],
  firstById: ['the same, with a term for each entry', 'ms'],
  bytes: ['memory for each entry', 'B'],
  bytesById: ['the same, with a term for each entry', 'B'],
};

const PER_TERM = 100;
const REGIONS = ['fra', 'iad', 'syd', 'gru'];

const byPlace: TermOf = ({ app, region }) => `${app}/${region}`;

function machineOf(at: number, size: number, beat: number): Machine {
  const term = at % Math.ceil(size / PER_TERM);
  return {
    id: `m-${(Math.imul(at, 0x9e37_79b1) >>> 0).toString(16)}`,
    app: `app-${Math.floor(term / REGIONS.length)}`,
    region: REGIONS[term % REGIONS.length]!,
    state: 'running',
    address: `10.${at >> 16}.${(at >> 8) & 255}.${at & 255}:8080`,
    beat,
  };
}

/** The first read blocks the event loop, so it is timed by the clock, unless the process had less CPU time than that. */
function firstRead(
  open: () => Lookup,
  size: number,
): { lookup: Lookup; ms: number; bytes: number } {
  const before = usedBytes();
  const [began, cpu] = [performance.now(), cpuMs()];
  const lookup = open();
  const ms = Math.min(performance.now() - began, cpuMs() - cpu);
  return { lookup, ms, bytes: (usedBytes() - before) / size };
}

/** Measures one side on a table of `size` entries. @throws Error if it gives a wrong result */
export async function measure(open: Open, { size, budgetMs }: Extent): Promise<Figures> {
  await using db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
  const network = await db.joinNetwork('fleet');
  const filled = (name: string, options?: TableOptions): Table<Machine> => {
    const table = network.table(name, json<Machine>(), options);
    for (let at = 0; at < size; at += 1) {
      const machine = machineOf(at, size, 0);
      table.set(machine.id, machine);
    }
    return table;
  };
  const terms = Array.from({ length: size / PER_TERM }, (_, at) => byPlace(machineOf(at, size, 0)));
  const lookupNanos = (lookup: Lookup): number => {
    check(lookup.countFound(terms) === size, 'the entries of all terms');
    return nanosPer(budgetMs, () => lookup.countFound(terms)) / terms.length;
  };
  let beat = 0;
  const writeMicros = (lookup: Lookup, length: number): number => {
    const next = (): Machine => machineOf(((beat += 1) * 7_919) % size, size, beat);
    const entries = lookup.writeAndRead(next());
    check(entries.length === length, 'the entries of a term');
    check(
      entries.some(({ value }) => value.beat === beat),
      'the written entry',
    );
    return nanosPer(budgetMs, () => lookup.writeAndRead(next())) / 1_000;
  };

  const table = filled('machines');
  const places = firstRead(() => open(table, byPlace), size);
  const lookup = lookupNanos(places.lookup);
  const small = writeMicros(places.lookup, PER_TERM);
  places.lookup.close();
  const ids = firstRead(() => open(table, ({ id }) => id), size);
  ids.lookup.close();
  const states = open(table, ({ state }) => state);
  const large = writeMicros(states, size);
  states.close();
  const lookupTtl = lookupNanos(open(filled('leases', { ttlMs: 3_600_000 }), byPlace));
  const firsts = { first: places.ms, firstById: ids.ms, bytes: places.bytes, bytesById: ids.bytes };
  return { lookup, lookupTtl, small, large, ...firsts };
}
