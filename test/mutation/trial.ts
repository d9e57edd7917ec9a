import type { Bench, Witness } from './bench.ts';
import { NONE, TIMED_OUT } from './bench.ts';

/* Takes one rule out, and runs the tests that reach it until one of them fails. */

/** A rule, and the tests that reach it. */
export interface Suspect {
  readonly number: number;
  /** Its source file. */
  readonly path: string;
  readonly witnesses: Witness[];
  /** The tests whose files reach it while they load. They need a new process, so they run only if no other reaches it. */
  readonly atLoad: Witness[];
}

/** What became of a mutant. */
export interface Result {
  /** The test that failed, or null if none did. */
  readonly noticedBy: Witness | null;
  /** How many of the tests that reach it have passed. */
  readonly passed: number;
}

/** What every test costs beside its own time. */
const OVERHEAD_MS = 30;

/**
 * Sorts tests by their cost, divided by their chance to notice. That chance rises with each folder that a test's path
 * shares with the rule's, and with each other rule of the same file that the test has noticed.
 */
export function likeliestFirst(
  { path, witnesses }: Pick<Suspect, 'path' | 'witnesses'>,
  noticed: readonly Witness[],
): Witness[] {
  const own = path.replace(/\.ts$/, '').split('/').slice(1);
  const rank = (witness: Witness): number => {
    const parts = witness.file.replace(/\.test\.js$/, '').split(/[\\/]/);
    const differsAt = own.findIndex((part, at) => part !== parts[at]);
    const nearness = differsAt < 0 ? own.length : differsAt;
    const successes = noticed.filter(({ file }) => file === witness.file).length;
    return (OVERHEAD_MS + witness.ms) / (3 ** nearness * (1 + 3 * Math.min(successes, 3)));
  };
  return witnesses
    .map((witness) => ({ witness, rank: rank(witness) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ witness }) => witness);
}

/**
 * @param noticed - the tests that have noticed other rules of the same file
 * @param limitMs - no further tests are started after this long
 */
export async function tryWithout(
  bench: Pick<Bench, 'run' | 'reset'>,
  suspect: Suspect,
  noticed: readonly Witness[],
  limitMs: number,
): Promise<Result> {
  let passed = 0;
  const firstToNotice = async (witnesses: Witness[]): Promise<Witness | null> => {
    const endsAt = performance.now() + limitMs;
    for (const witness of likeliestFirst({ path: suspect.path, witnesses }, noticed)) {
      if (performance.now() > endsAt) break;
      if (await notices(bench, witness, suspect.number)) return witness;
      passed += 1;
    }
    return null;
  };
  let noticedBy = await firstToNotice(suspect.witnesses);
  if (suspect.witnesses.length === 0 && suspect.atLoad.length > 0) {
    bench.reset();
    noticedBy = await firstToNotice(suspect.atLoad);
    bench.reset();
  }
  return { noticedBy, passed };
}

/** A test notices a rule if it fails without it, and passes with it. */
async function notices(
  bench: Pick<Bench, 'run' | 'reset'>,
  witness: Witness,
  rule: number,
): Promise<boolean> {
  const failure = await bench.run(witness, rule);
  if (failure === null) return false;
  if (failure !== TIMED_OUT && (await bench.run(witness, NONE)) === null) return true;
  // A busy moment, or something in this process, may have spoilt the test. So each side gets a new process.
  bench.reset();
  if ((await bench.run(witness, rule)) === null) return false;
  bench.reset();
  return (await bench.run(witness, NONE)) === null;
}
