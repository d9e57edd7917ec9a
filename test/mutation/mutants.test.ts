import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';

import { Child } from '../../testkit/child.ts';
import { slow } from '../support/slow.ts';
import type { Witness } from './bench.ts';
import { NONE, TIMED_OUT } from './bench.ts';
import { likeliestFirst, tryWithout } from './trial.ts';

/* The first test imports its subject late, so that a quick run does not load the compiler. */

const SOURCE = `
class Account {
  constructor(readonly log: string[]) { this.total = 0; }
  add(amount: number) {
    if (amount < 0) this.log.push('refused');
    else this.total += amount;
    if (amount > 100) return;
  }
}
const account = new Account([]);
for (const amount of [5, -1]) account.add(amount);
[account.total, ...account.log].join()`;

slow('each switch takes out exactly one rule', async () => {
  const { compiled, mutantsOf, withSwitches } = await import('./mutants.ts');
  const mutants = mutantsOf('a.ts', SOURCE);
  const code = compiled('a.ts', withSwitches(SOURCE, [...mutants.entries()]));
  const without = (off: number): unknown =>
    runInNewContext(code, { $isKept: (rule: number) => rule !== off });
  assert.deepEqual(
    mutants.map(({ line, kind }, number) => [line, kind, without(number)]),
    [
      [5, 'guard', '4'],
      [5, 'call', '5'],
      [6, 'assignment', '0,refused'],
      [7, 'guard', '5,refused'],
    ],
  );
  assert.equal(without(NONE), '5,refused');
});

const witness = (name: string, file: string, ms: number): Witness => ({
  file,
  test: 0,
  name,
  ms,
  steps: 0,
});

test('near and quick tests run first, and those of a file that has noticed before', () => {
  const far = witness('far', 'cli/quick.test.js', 1);
  const witnesses = [
    witness('slow', 'store/radix.test.js', 5_000),
    far,
    witness('near', 'store/other.test.js', 1),
    witness('own', 'store/radix.test.js', 40),
  ];
  const order = (noticed: Witness[]): string[] =>
    likeliestFirst({ path: 'src/store/radix.ts', witnesses }, noticed).map(({ name }) => name);
  assert.deepEqual(order([]), ['own', 'near', 'far', 'slow']);
  assert.deepEqual(order([far, far]), ['far', 'own', 'near', 'slow']);
});

test('a test that also fails with the rule, only in a used process, or by one timeout, has noticed nothing', async () => {
  const isNoticed = async (
    fails: (rule: number, runs: number) => boolean,
    failure = 'failed',
  ): Promise<boolean> => {
    let runs = 1;
    const bench = {
      run: (_: Witness, rule: number) => Promise.resolve(fails(rule, runs++) ? failure : null),
      reset: () => void (runs = 0),
    };
    const suspect = {
      number: 7,
      path: 'src/a.ts',
      witnesses: [witness('a', 'a.test.js', 1)],
      atLoad: [],
    };
    return (await tryWithout(bench, suspect, [], Infinity)).noticedBy !== null;
  };
  assert.equal(await isNoticed((rule) => rule === 7), true);
  assert.equal(await isNoticed((rule, runs) => rule === 7 || runs > 0), true);
  assert.equal(await isNoticed(() => true), false);
  assert.equal(await isNoticed((_rule, runs) => runs > 0), false);
  assert.equal(await isNoticed((_rule, runs) => runs === 1, TIMED_OUT), false);
  assert.equal(await isNoticed((rule) => rule === 7, TIMED_OUT), true);
});

slow('the command finds a test that notices a rule', async () => {
  const args = ['src/add-ons/registry/silences.ts', '--sample', '3', '--jobs', '1', '--quick'];
  const command = Child.node(new URL('main.js', import.meta.url), [
    ...args,
    '--tests',
    'registry/silences.',
  ]);
  await command.exited;
  assert.match(command.output, /noticed [1-3] of 3 mutants/);
});
