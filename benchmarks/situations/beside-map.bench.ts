import type { Network } from '../../src/index.ts';
import { json } from '../../src/index.ts';
import { median } from '../../testkit/report/statistics.ts';
import { closeAll, pause, startMember } from '../clusters/cluster.ts';
import type { AnyBench } from '../framework/bench.ts';
import { benchOf, check } from '../framework/bench.ts';
import { cpuMs } from '../framework/timing.ts';
import { scattered } from '../networkdb/engine.ts';
import { useOtherTables } from '../networkdb/other-tables.ts';

/*
 * The processor time of a table's local calls, to that of a `Map` in the same process. The map holds JSON text or
 * bytes, so both sides parse, serialise or copy. Each call gets a new string as its key, as from a request.
 */

const CALLS = 100_000;
const [WARM_ROUNDS, ROUNDS] = [2, 7];

const idOf = (at: number): number => Math.imul(at, 0x9e37_79b1) >>> 0;
const hanOf = (number: number): string => String.fromCharCode(0x4e00 + (number % 20_000));

/** By part. */
const KEYS: Readonly<Record<string, (at: number) => string>> = {
  latin: (at) => `user-${idOf(at)}`,
  chinese: (at) => [idOf(at), at, Math.floor(at / 20_000)].map(hanOf).join(''),
};

/** Each call returns how many results it found to be right. */
type Call = (key: string) => number;

let version = 0;
const nextValue = (): { version: number } & Record<string, unknown> => {
  return { version: (version += 1), plan: 'business', country: 'NZ', seenAt: 1_750_000_000_000 };
};
type Value = ReturnType<typeof nextValue>;

function callsOn(
  network: Network,
  keys: readonly string[],
): Record<string, [ours: Call, map: Call]> {
  const [table, raw] = [network.table('values', json<Value>()), network.table('values')];
  const [texts, arrays] = [new Map<string, string>(), new Map<string, Uint8Array>()];
  for (const key of keys) table.set(key, nextValue());
  for (const key of keys) texts.set(key, structuredClone(JSON.stringify(nextValue())));
  for (const key of keys) arrays.set(key, raw.get(key) as Uint8Array);
  const parse = (text = ''): Value => JSON.parse(text) as Value;
  return {
    has: [(key) => (table.has(key) ? 1 : 0), (key) => (texts.has(key) ? 1 : 0)],
    absent: [(key) => (table.has(key) ? 0 : 1), (key) => (texts.has(key) ? 0 : 1)],
    json: [
      (key) => Math.sign(table.get(key)?.version ?? 0),
      (key) => Math.sign(parse(texts.get(key)).version),
    ],
    bytes: [
      (key) => Math.sign(raw.get(key)?.length ?? 0),
      (key) => Math.sign(arrays.get(key)?.slice().length ?? 0),
    ],
    iterate: [
      () => {
        let count = 0;
        for (const { value } of table.entries()) count += Math.sign(value.version);
        return count;
      },
      () => {
        let count = 0;
        for (const text of texts.values()) count += Math.sign(parse(text).version);
        return count;
      },
    ],
    set: [
      (key) => {
        table.set(key, nextValue());
        return 1;
      },
      (key) => Math.sign(texts.set(key, JSON.stringify(nextValue())).size),
    ],
  };
}

/** Nanoseconds per result. */
async function nanosOf(call: Call, keys: readonly string[], results: number): Promise<number> {
  const copies = structuredClone(keys);
  await pause(5);
  const before = cpuMs();
  let count = 0;
  for (const key of copies) count += call(key);
  const usedMs = cpuMs() - before;
  check(count === results, 'every result');
  return (1e6 * usedMs) / results;
}

export const besideMap: AnyBench = benchOf({
  name: 'beside-map',
  subject: {},
  play: async (_, { size, parts }) => {
    const figures: Record<string, number> = {};
    for (const [part, keyOf] of Object.entries(KEYS)) {
      if (parts?.includes(part) === false) continue;
      const member = await startMember(0);
      const network = await member.db.joinNetwork('reads');
      await useOtherTables(network, pause);
      const keysFrom = (first: number, length: number): string[] =>
        structuredClone(Array.from({ length }, (_, at) => keyOf(first + scattered(at, size))));
      const held = structuredClone(Array.from({ length: size }, (_, at) => keyOf(at)));
      for (const [name, [ours, map]] of Object.entries(callsOn(network, held))) {
        const perCall = name === 'iterate' ? size : 1;
        const keys = keysFrom(name === 'absent' ? size : 0, Math.ceil(CALLS / perCall));
        const rounds: { ns: number; ratio: number }[] = [];
        for (let round = -WARM_ROUNDS; round < ROUNDS; round += 1) {
          const ns = await nanosOf(ours, keys, perCall * keys.length);
          const ratio = ns / (await nanosOf(map, keys, perCall * keys.length));
          if (round >= 0) rounds.push({ ns, ratio });
        }
        figures[`${part}.${name}`] = median(rounds.map(({ ratio }) => ratio));
        figures[`${part}.${name}Ns`] = median(rounds.map(({ ns }) => ns));
      }
      await closeAll([member]);
    }
    return figures;
  },
});
