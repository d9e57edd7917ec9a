import { parseArgs } from 'node:util';

import { sample, SeededRandom } from '../../src/runtime/index.ts';
import { testFiles } from '../runner/files.ts';
import { readFiles } from '../support/repo/source-files.ts';
import { Bench } from './bench.ts';
import { mutantsOf, withProbes } from './mutants.ts';
import type { Witness } from './trial.ts';
import { tryWithout } from './trial.ts';

/*
 * Takes single rules out of the source, and lists those that no test notices.
 *
 * One pass over the tests, with a probe at each rule, finds the tests that reach it. Only these run against the
 * mutant, the nearest first. Stryker is not used: for `node:test` it can pick only whole files, and it needs Node 22.
 */

const HELP = `usage: npm run mutate -- PATH... [options]     PATH is a folder or a file below src/

  --sample N     try N random rules, instead of all
  --seed S       for that sample (default 1)
  --line N       try only the rules that begin on this line
  --tests WORD   use only test files whose path has this word; may be repeated
  --quick        leave out the slow tests
  --limit S      start no further tests against one mutant after S seconds (default 120)
  --jobs N       processes (default 2)
  --list         list the rules, and try none
  --verbose      also print which test noticed each mutant`;

const { values, positionals: paths } = parseArgs({
  allowPositionals: true,
  options: {
    sample: { type: 'string' },
    seed: { type: 'string', default: '1' },
    line: { type: 'string' },
    tests: { type: 'string', multiple: true, default: [] },
    quick: { type: 'boolean', default: false },
    limit: { type: 'string', default: '120' },
    jobs: { type: 'string', default: '2' },
    list: { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
const numbers = [values.sample ?? '1', values.seed, values.line ?? '1', values.limit, values.jobs];
const isWrong =
  paths.some((path) => !path.startsWith('src/')) || numbers.some((it) => !/^[1-9]\d*$/.test(it));
if (values.help || paths.length === 0 || isWrong) {
  console.log(HELP);
  process.exit(values.help ? 0 : 2);
}

const texts = new Map(readFiles(paths, ['.ts']).map(({ path, text }) => [path, text]));
const all = [...texts]
  .flatMap(([path, text]) => mutantsOf(path, text))
  .filter(({ line }) => values.line === undefined || line === Number(values.line));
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
  process.env['NETWORKDB_TESTS'] = values.quick ? 'quick' : 'all';
  const benches = Array.from({ length: Number(values.jobs) }, (_, at) => new Bench(at));
  process.on('exit', () => benches.forEach((bench) => bench.remove()));
  // Without a handler, a signal would leave the copies and the test processes behind.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

  const witnesses = await findWitnesses(benches);
  let noticed = 0;
  await share(benches, [...mutants.entries()], async (bench, [number, mutant]) => {
    const [tests = [], text = ''] = [witnesses[number], texts.get(mutant.path)];
    const result = await tryWithout(bench, { mutant, text }, tests, Number(values.limit) * 1_000);
    if (result.noticedBy === null) {
      const why =
        tests.length === 0
          ? 'no test reaches it'
          : `${result.passed} of the ${tests.length} tests that reach it ran, and passed`;
      console.log(`SURVIVED ${names[number]}\n         ${why}`);
    } else {
      noticed += 1;
      if (values.verbose) console.log(`noticed  ${names[number]}\n         ${result.noticedBy}`);
    }
  });
  console.log(
    `Tests noticed ${noticed} of ${mutants.length} mutants, out of ${all.length} rules (seed ${values.seed}).`,
  );
  process.exitCode = noticed === mutants.length ? 0 : 1;
}

/** Returns, for each mutant, the tests that reach its rule and pass with it. */
async function findWitnesses(benches: readonly Bench[]): Promise<Witness[][]> {
  for (const [path, text] of texts) {
    const own = [...mutants.entries()].filter(([, mutant]) => mutant.path === path);
    if (own.length > 0)
      for (const bench of benches) bench.replaceWithProbed(path, withProbes(text, own));
  }
  // The tests in repo/ read the sources, and run none of them.
  const files = testFiles(values.tests).filter((file) => !file.startsWith('repo'));
  console.log(`Finding out which tests in ${files.length} files reach ${mutants.length} rules...`);
  const witnesses = mutants.map((): Witness[] => []);
  await share(benches, files, async (bench, file) => {
    const { passed, reaches, failures } = await bench.survey(file);
    for (const failure of failures)
      console.log(`not used, because it fails anyway: ${failure.split('\n')[0]}`);
    const pairs = new Map(reaches.map((reach) => [reach.join(' '), reach]));
    for (const [number, test] of pairs.values()) {
      // A rule that was reached while the file loaded can affect all its tests.
      for (const name of test === '' ? passed.keys() : [test]) {
        const ms = passed.get(name);
        if (ms !== undefined) witnesses[number]?.push({ file, name, ms });
      }
    }
  });
  for (const path of texts.keys()) for (const bench of benches) bench.restore(path);
  return witnesses;
}

/** Gives each task to the next bench that is free. */
async function share<Task>(
  benches: readonly Bench[],
  tasks: readonly Task[],
  run: (bench: Bench, task: Task) => Promise<void>,
): Promise<void> {
  const waiting = tasks.values();
  await Promise.all(
    benches.map(async (bench) => {
      for (const task of waiting) await run(bench, task);
    }),
  );
}
