import { parseArgs } from 'node:util';

import { sample, SeededRandom } from '../../src/runtime/index.ts';
import { testFiles } from '../runner/files.ts';
import { readFiles } from '../support/repo/source-files.ts';
import type { Witness } from './bench.ts';
import { Bench } from './bench.ts';
import { copyWithSwitches } from './copy.ts';
import { mutantsOf } from './mutants.ts';
import type { Suspect } from './trial.ts';
import { tryWithout } from './trial.ts';

/*
 * Takes single rules out of the source, and lists those that no test notices.
 *
 * A copy of the build gets a switch at each rule. One pass over the tests finds those that reach each rule. Only these
 * run with the rule off, the likeliest first, in a process that stays warm.
 *
 * Stryker is not used: for `node:test` it can pick only whole files, and it needs Node 22.
 */

const HELP = `usage: npm run mutate -- PATH... [options]     PATH is a folder or a file below src/

  --sample N     try N random rules, instead of all
  --seed S       for that sample (default 1)
  --line N       try only the rules that begin on this line; may be repeated
  --tests WORD   use only test files whose path has this word; may be repeated
  --quick        leave out the slow tests
  --limit S      start no further tests against one mutant after S seconds (default 60)
  --jobs N       processes (default 2)
  --list         list the rules, and try none
  --verbose      also print which test noticed each mutant`;

const { values, positionals: paths } = parseArgs({
  allowPositionals: true,
  options: {
    sample: { type: 'string' },
    seed: { type: 'string', default: '1' },
    line: { type: 'string', multiple: true, default: [] },
    tests: { type: 'string', multiple: true, default: [] },
    quick: { type: 'boolean', default: false },
    limit: { type: 'string', default: '60' },
    jobs: { type: 'string', default: '2' },
    list: { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const numbers = [values.sample ?? '1', values.seed, ...values.line, values.limit, values.jobs];
const isWrong =
  paths.some((path) => !path.startsWith('src/')) || numbers.some((it) => !/^[1-9]\d*$/.test(it));
if (values.help || paths.length === 0 || isWrong) {
  console.log(HELP);
  process.exit(values.help ? 0 : 2);
}

const texts = new Map(readFiles(paths, ['.ts']).map(({ path, text }) => [path, text]));
const all = [...texts]
  .flatMap(([path, text]) => mutantsOf(path, text))
  .filter(({ line }) => values.line.length === 0 || values.line.includes(String(line)));
const chosen = new Set(
  sample(new SeededRandom(Number(values.seed)), all, Number(values.sample ?? all.length)),
);
const mutants = all.filter((mutant) => chosen.has(mutant));
const names = mutants.map(
  ({ path, line, kind, code }) => `${path}:${line} ${kind}: ${code.slice(0, 100)}`,
);
if (values.list) console.log(names.join('\n'));
else await tryAll();

async function tryAll(): Promise<void> {
  process.env['NETWORKDB_TESTS'] = values.quick ? 'quick' : 'full';
  // Without a handler, a signal would leave the copy and the test processes behind.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
  const home = copyWithSwitches(mutants, texts);
  const benches = Array.from({ length: Number(values.jobs) }, (_, at) => new Bench(home, at));

  const noticers = new Map([...texts.keys()].map((path): [string, Witness[]] => [path, []]));
  await share(benches, await survey(benches), async (bench, suspect) => {
    const { number, path } = suspect;
    const witnesses = suspect.witnesses.length > 0 ? suspect.witnesses : suspect.atLoad;
    const known = noticers.get(path) ?? [];
    const { noticedBy, passed } = await tryWithout(
      bench,
      suspect,
      known,
      Number(values.limit) * 1_000,
    );
    if (noticedBy === null) {
      const why =
        witnesses.length === 0
          ? 'no test reaches it'
          : `${passed} of the ${witnesses.length} tests that reach it ran, and passed`;
      console.log(`SURVIVED ${names[number]}\n         ${why}`);
      return;
    }
    known.push(noticedBy);
    if (values.verbose)
      console.log(`noticed  ${names[number]}\n         ${noticedBy.file}: ${noticedBy.name}`);
  });
  const noticed = [...noticers.values()].flat().length;
  console.log(
    `Tests noticed ${noticed} of ${mutants.length} mutants, out of ${all.length} rules (seed ${values.seed}).`,
  );
  process.exitCode = noticed === mutants.length ? 0 : 1;
}

/** Returns each rule with the tests that reach it and pass with it. */
async function survey(benches: readonly Bench[]): Promise<Suspect[]> {
  // These tests run no source, or they take out rules themselves.
  const unfit = /^(repo|runner|mutation)\b|missing-rules/;
  const files = testFiles(values.tests).filter((file) => !unfit.test(file));
  console.log(`Finding out which tests in ${files.length} files reach ${mutants.length} rules...`);
  const suspects = mutants.map(({ path }, number): Suspect => ({
    number,
    path,
    witnesses: [],
    atLoad: [],
  }));
  await share(benches, files, async (bench, file) => {
    const { atLoad, passed, failures } = await bench.survey(file);
    for (const failure of failures) console.log(`not used, because it fails anyway: ${failure}`);
    for (const { witness, rules } of passed) {
      for (const number of atLoad) suspects[number]?.atLoad.push(witness);
      for (const number of rules) suspects[number]?.witnesses.push(witness);
    }
  });
  return suspects;
}

/** Gives each task to the next bench that is free, and ends the benches' processes afterwards. */
async function share<Task>(
  benches: readonly Bench[],
  tasks: readonly Task[],
  run: (bench: Bench, task: Task) => Promise<void>,
): Promise<void> {
  const waiting = tasks.values();
  await Promise.all(
    benches.map(async (bench) => {
      for (const task of waiting) await run(bench, task);
      bench.reset();
    }),
  );
}
