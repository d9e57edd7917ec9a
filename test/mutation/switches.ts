import { openSync, writeSync } from 'node:fs';

/*
 * Decides which rule is switched off, and records which rules are reached. The switches in the source call it, in the
 * process of the tests and in the processes that a test starts. Those learn both settings from their environment.
 */

/** The variable that holds the number of the rule that is off. */
export const OFF_VARIABLE = 'NETWORKDB_MUTATE_OFF';

/** The variable that names a file, to which the number of each rule is added when it is first reached. */
export const RECORD_VARIABLE = 'NETWORKDB_MUTATE_RECORD';

const recordPath = process.env[RECORD_VARIABLE];
const record = recordPath === undefined ? null : openSync(recordPath, 'a');
const reached = new Set<number>();
let off = Number(process.env[OFF_VARIABLE] ?? -1);
let steps = 0;
let maxSteps = Infinity;

/**
 * Prepares the next test.
 *
 * @param rule - the rule to switch off, or -1 for none
 * @param stepLimit - the process ends once it has passed this many switches, because the test then loops for ever
 */
export function setSwitches(rule: number, stepLimit: number): void {
  process.env[OFF_VARIABLE] = String(rule);
  off = rule;
  maxSteps = stepLimit;
  steps = 0;
  reached.clear();
}

/** How many switches the test has passed. */
export function stepsTaken(): number {
  return steps;
}

/** Whether this rule takes effect. */
export function isKept(rule: number): boolean {
  steps += 1;
  // An exception would not do, because the library catches those of its handlers.
  if (steps > maxSteps) process.exit(1);
  if (record !== null && !reached.has(rule)) {
    reached.add(rule);
    writeSync(record, `${rule}\n`);
  }
  return rule !== off;
}
