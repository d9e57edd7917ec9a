import { setImmediate as nextTurn } from 'node:timers/promises';

import type { Figures } from '../framework/bench.ts';
import { check, checkSame } from '../framework/bench.ts';
import { rotated } from '../framework/runs.ts';
import { cpuMs } from '../framework/timing.ts';
import type { Calls, Index, Side, Value } from './sides.ts';

/*
 * The sides take turns in short rounds, in one process. The time is that of the whole process, so it includes the young
 * collections, and the work that a call leaves to later turns.
 */

const [WARM_ROUNDS, ROUNDS] = [2, 8];
const CALLS = 1_000;
const TTL_MS = 3_600_000;

/** Ten keys share each prefix. The text is flat, as it would come from a request. */
export function keyOf(at: number): string {
  const id = Math.imul(Math.floor(at / 10), 0x9e37_79b1) >>> 0;
  return structuredClone(`user:${id.toString(16).padStart(8, '0')}:${at % 10}`);
}

/** With its key, an entry has about 105 bytes. */
export const valueOf = (id: number): Value & Record<string, unknown> => {
  return { id, team: 't7', name: 'Ada Lovelace', roles: ['admin', 'dev'], seen: 1.7e12 + id };
};

interface Tables {
  readonly plain: Calls;
  readonly timed: Calls;
  /** Open only during a job that `indexes`, so that no other write pays for it. */
  index?: Index;
}

/** What one call gets: a key that exists, its prefix, a new key, and a number that no other call gets. */
interface Input {
  readonly key: string;
  readonly prefix: string;
  readonly fresh: string;
  readonly id: number;
}

interface Job {
  /** Returns a number on which all sides must agree, or a promise of it. */
  readonly call: (tables: Tables, input: Input) => unknown;
  /** For a call that visits the whole table on some side: how many entries a round visits. */
  readonly visits?: number;
  /** Calls `hear` for each change. @returns the function that ends that */
  readonly listen?: (table: Calls, hear: () => void) => () => unknown;
  readonly indexes?: true;
}

function sum<T>(items: Iterable<T>, numberOf: (item: T) => number): number {
  let total = 0;
  for (const item of items) total += numberOf(item);
  return total;
}

const idOf = ({ id }: Value): number => id;
const idIn = ({ value }: { value: Value }): number => value.id;

const NEW_CHANGES = { local: true, existing: false };

const READS: Readonly<Record<string, Job>> = {
  '`get()`': { call: ({ plain }, { key }) => plain.get(key)!.id },
  '`has()`': { call: ({ plain }, { key }) => plain.has(key) },
  '`waitFor()` of an existing key': { call: ({ plain }, { key }) => plain.waitFor(key).then(idOf) },
  '`snapshot()` and a `get()`': { call: ({ plain }, { key }) => plain.snapshot().get(key)!.id },
  '`index()`, 10 by term': {
    call: ({ index }, { prefix }) => sum(index!.get(prefix), idIn),
    indexes: true,
  },
  '`size`': { call: ({ plain }) => plain.size, visits: 1_000_000 },
  '`count()`': { call: ({ plain }) => plain.count(), visits: 1_000_000 },
  '`count()` of 10 by prefix': { call: ({ plain }, { prefix }) => plain.count({ prefix }) },
  '`keys()`, 10 by prefix': {
    call: ({ plain }, { prefix }) => sum(plain.keys({ prefix }), (key) => key.length),
  },
  '`values()`, 10 by prefix': {
    call: ({ plain }, { prefix }) => sum(plain.values({ prefix }), idOf),
  },
  '`entries()`, 10 by prefix': {
    call: ({ plain }, { prefix }) => sum(plain.entries({ prefix }), idIn),
  },
  '`ownEntries()`, 10 by prefix': {
    call: ({ plain }, { prefix }) => sum(plain.ownEntries({ prefix }), idIn),
  },
  '`forEach()`': {
    call: ({ plain }) => {
      let total = 0;
      plain.forEach(({ id }) => (total += id));
      return total;
    },
    visits: 50_000,
  },
};

/** `delete()` removes the keys that the job before it has added, and `create()` writes them again. */
const WRITES: Readonly<Record<string, Job>> = {
  '`set()` of an existing key': { call: ({ plain }, { key, id }) => plain.set(key, valueOf(id)) },
  '`update()`': { call: ({ plain }, { key, id }) => plain.update(key, valueOf(id)) },
  '`set()` with a listener': {
    call: ({ plain }, { key, id }) => plain.set(key, valueOf(id)),
    listen: (table, hear) => {
      const subscription = table.subscribe(hear, NEW_CHANGES);
      return () => subscription.close();
    },
  },
  '`set()` with a `watch()`': {
    call: ({ plain }, { key, id }) => plain.set(key, valueOf(id)),
    listen: (table, hear) => {
      const changes = table.watch(NEW_CHANGES);
      const reading = (async () => {
        while ((await changes.next()).done !== true) hear();
      })();
      return () => Promise.all([changes.return?.(), reading]);
    },
  },
  '`set()` with a ttl': { call: ({ timed }, { key, id }) => timed.set(key, valueOf(id)) },
  '`touch()`': { call: ({ timed }, { key, id }) => timed.touch(key, { ttlMs: 2 * TTL_MS + id }) },
  '`set()` of a new key': { call: ({ plain }, { fresh, id }) => plain.set(fresh, valueOf(id)) },
  '`delete()`': { call: ({ plain }, { fresh }) => plain.delete(fresh) },
  '`create()`': { call: ({ plain }, { fresh, id }) => plain.create(fresh, valueOf(id)) },
};

/** In run order. */
export const JOBS: Readonly<Record<string, Job>> = { ...READS, ...WRITES };

async function filled(side: Side, name: string, keys: readonly string[]): Promise<Tables> {
  const [plain, timed] = [side.open(name, {}), side.open(`${name}_ttl`, { ttlMs: TTL_MS })];
  for (const [at, key] of keys.entries()) {
    plain.set(key, valueOf(at));
    timed.set(key, valueOf(at));
    if (at % CALLS === 0) await side.settle().then(() => nextTurn());
  }
  await side.settle();
  // Every side has its index in order before the clock runs.
  check(sum(plain.keys({ prefix: 'user:' }), () => 1) === keys.length, 'every key');
  return { plain, timed };
}

async function playRound(job: Job, side: Side, tables: Tables, inputs: readonly Input[]) {
  const isWrite = Object.values(WRITES).includes(job);
  let [result, heard] = [0, 0];
  const stop = job.listen?.(tables.plain, () => (heard += 1));
  const before = cpuMs();
  for (let at = 0; at < inputs.length; at += 1) {
    const made = job.call(tables, inputs[at]!);
    result += Number((made instanceof Promise ? await made : made) ?? 0);
    if (stop && at % 100 === 99) await nextTurn();
  }
  if (isWrite) await side.settle().then(() => nextTurn());
  for (let turn = 0; stop && heard < inputs.length && turn < CALLS; turn += 1) await nextTurn();
  const usedMs = cpuMs() - before;
  await stop?.();
  return { result: result + heard, usedMs };
}

/**
 * Plays the jobs on new tables.
 *
 * @param only - chooses jobs by their names
 * @returns for each side, the microseconds of one call of each job
 * @throws Error if the sides disagree about a result
 */
export async function measure(
  sides: readonly Side[],
  { name, size, only = /./ }: { name: string; size: number; only?: RegExp },
): Promise<Figures[]> {
  const keys = Array.from({ length: size }, (_, at) => keyOf(at));
  const players: { side: Side; tables: Tables; figures: Record<string, number> }[] = [];
  for (const side of sides)
    players.push({
      side,
      tables: await filled(side, `${name}_${players.length}`, keys),
      figures: {},
    });
  let id = size;
  for (const [title, job] of Object.entries(JOBS).filter(([each]) => only.test(each))) {
    const calls = Math.min(size, job.visits ? Math.ceil(job.visits / size) : CALLS);
    const times = players.map((): number[] => []);
    for (const { tables } of job.indexes ? players : [])
      tables.index = tables.plain.index((_, key) => key.slice(0, -1));
    for (let round = 0; round < WARM_ROUNDS + ROUNDS; round += 1) {
      const inputs = Array.from({ length: calls }, (_, at): Input => {
        const key = keyOf(((round * calls + at) * 7_919) % size);
        return {
          key,
          prefix: key.slice(0, -1),
          fresh: keyOf(size + round * calls + at),
          id: (id += 1),
        };
      });
      const results = new Set<number>();
      for (const [at, { side, tables }] of rotated([...players.entries()], round)) {
        const { result, usedMs } = await playRound(job, side, tables, structuredClone(inputs));
        results.add(result);
        if (round >= WARM_ROUNDS) times[at]!.push(usedMs);
      }
      check(results.size === 1, `the same from all sides for ${title}`);
    }
    for (const { tables } of job.indexes ? players : []) tables.index!.close();
    // Each side's dearest round is left out, because a full collection is charged to whichever side it meets.
    for (const [at, all] of times.entries())
      players[at]!.figures[title] =
        (1e3 * (sum(all, Number) - Math.max(...all))) / (ROUNDS - 1) / calls;
  }
  const [first, ...others] = players.map(({ tables: { plain, timed } }) =>
    [plain, timed].map((table) => [
      table.count(),
      keys.slice(0, CALLS).map((key) => table.get(key)),
    ]),
  );
  for (const contents of others) checkSame(contents, first, 'the same entries on all sides');
  return players.map(({ figures }) => figures);
}
