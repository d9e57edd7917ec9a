import assert from 'node:assert/strict';
import { runInNewContext } from 'node:vm';

import { slow } from '../support/slow.ts';

/* The tests import their subject late, so that a quick run does not load the compiler. */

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

slow('each mutant lacks exactly one rule, and probes change nothing', async () => {
  const { compiled, mutantsOf, without, withProbes } = await import('./mutants.ts');
  const reached = new Set<number>();
  const run = (text: string): unknown =>
    runInNewContext(compiled('a.ts', text), { $reached: (number: number) => reached.add(number) });
  const mutants = mutantsOf('a.ts', SOURCE);
  assert.deepEqual(
    mutants.map((mutant) => [mutant.line, mutant.kind, run(without(SOURCE, mutant))]),
    [
      [5, 'guard', '4'],
      [5, 'call', '5'],
      [6, 'assignment', '0,refused'],
      [7, 'guard', '5,refused'],
    ],
  );
  assert.equal(run(withProbes(SOURCE, [...mutants.entries()])), '5,refused');
  assert.deepEqual([...reached].sort(), [0, 1, 2]);
});

slow('the tests that mirror a source file run first, and quick ones before slow ones', async () => {
  const { nearestFirst } = await import('./trial.ts');
  const witnesses = [
    { file: 'e2e/slow.test.js', name: 'a', ms: 900 },
    { file: 'cli/quick.test.js', name: 'b', ms: 1 },
    { file: 'store/other.test.js', name: 'c', ms: 1 },
    { file: 'store/radix.test.js', name: 'd', ms: 5_000 },
    { file: 'cli/quick.test.js', name: 'e', ms: 1 },
  ];
  const order = nearestFirst({ path: 'src/store/radix.ts' }, witnesses);
  assert.deepEqual(
    order.map((tests) => tests.map(({ name }) => name).join('')),
    ['d', 'c', 'be', 'a'],
  );
});
