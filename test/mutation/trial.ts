import type { Bench } from './bench.ts';
import type { Mutant } from './mutants.ts';
import { without } from './mutants.ts';

/* Takes one rule out, and runs the tests that reach it until one of them fails. */

/** A test that reaches a rule. */
export interface Witness {
  /** Below `test/`, compiled. */
  readonly file: string;
  readonly name: string;
  readonly ms: number;
}

/** What became of a mutant. */
export interface Result {
  /** The first line of the first failure, or null if no test noticed. */
  readonly noticedBy: string | null;
  /** How many of the tests that reach it have passed. */
  readonly passed: number;
}

/** Files and tests per process. More names would not fit on a command line. */
const MAX_FILES = 15;
const MAX_NAMES = 400;

/** What it costs to load a test file, for choosing the order. */
const LOAD_MS = 300;

/** Sorts tests into files: first those in the folder that mirrors the rule's, and then the quickest. */
export function nearestFirst(
  { path }: Pick<Mutant, 'path'>,
  witnesses: readonly Witness[],
): Witness[][] {
  const own = path.replace(/\.ts$/, '').split('/').slice(1);
  const nearness = ([first]: readonly Witness[]): number => {
    const parts = (first?.file ?? '').replace(/\.test\.js$/, '').split(/[\\/]/);
    const differsAt = own.findIndex((part, at) => part !== parts[at]);
    return differsAt < 0 ? own.length : differsAt;
  };
  const msPerTest = (tests: readonly Witness[]): number =>
    tests.reduce((sum, { ms }) => sum + ms, LOAD_MS) / tests.length;
  const files = new Map<string, Witness[]>();
  for (const each of witnesses) files.set(each.file, [...(files.get(each.file) ?? []), each]);
  return [...files.values()].sort(
    (a, b) => nearness(b) - nearness(a) || msPerTest(a) - msPerTest(b),
  );
}

/** @param text - of the mutant's file @param limitMs - no further tests are started after this long */
export async function tryWithout(
  bench: Bench,
  { mutant, text }: { readonly mutant: Mutant; readonly text: string },
  witnesses: readonly Witness[],
  limitMs: number,
): Promise<Result> {
  const waiting = nearestFirst(mutant, witnesses);
  const endsAt = performance.now() + limitMs;
  let passed = 0;
  bench.replace(mutant.path, without(text, mutant));
  try {
    // Most mutants fall to the nearest file. For the others, larger groups save the time for loading.
    for (let size = 1; waiting.length > 0 && performance.now() < endsAt; size *= 2) {
      const tests = waiting.shift() ?? [];
      for (let files = 1; files < Math.min(size, MAX_FILES); files += 1) {
        if (tests.length + (waiting[0]?.length ?? Infinity) > MAX_NAMES) break;
        tests.push(...(waiting.shift() ?? []));
      }
      const testMs = 15_000 + 5 * Math.max(...tests.map(({ ms }) => ms));
      const files = [...new Set(tests.map(({ file }) => file))];
      const outcome = await bench.run(
        files,
        tests.map(({ name }) => name),
        testMs,
      );
      passed += outcome.passed;
      const [failure] = outcome.failures;
      if (failure !== undefined) return { noticedBy: failure.split('\n')[0] ?? '', passed };
    }
    return { noticedBy: null, passed };
  } finally {
    bench.restore(mutant.path);
  }
}
