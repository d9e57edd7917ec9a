import { appendFileSync } from 'node:fs';

/*
 * Records which test reaches which rule. The probes in the source call it, in the process of the tests and in the
 * processes that a test starts. Those learn the name of the test from their environment.
 */

/** A line of the record: a rule's number, and the test that reached it. The name is empty outside a test. */
export type Reach = readonly [mutant: number, test: string];

/** The variable that names the file of the record. */
export const RECORD_VARIABLE = 'NETWORKDB_MUTATE_RECORD';

const TEST_VARIABLE = 'NETWORKDB_MUTATE_TEST';

const seen = new Set<number>();

/** Says that the rules from now on are reached by this test. */
export function beginTest(name: string): void {
  process.env[TEST_VARIABLE] = name;
  seen.clear();
}

/** @returns true, so that it can stand at the end of a guard's condition */
export function reached(mutant: number): true {
  if (seen.has(mutant)) return true;
  seen.add(mutant);
  const { [RECORD_VARIABLE]: record, [TEST_VARIABLE]: test = '' } = process.env;
  if (record !== undefined)
    appendFileSync(record, `${JSON.stringify([mutant, test] satisfies Reach)}\n`);
  return true;
}
