import type { TestOptions } from 'node:test';
import { mock } from 'node:test';

/*
 * Stands in for `node:test` in the copied tests. It keeps each test instead of running it, so that one warm process can
 * run it again for every mutant. It offers only what this project's tests use.
 */

type Body = (context: object) => unknown;

/** A test that a file has declared. */
export interface Declared {
  readonly name: string;
  readonly body: Body;
}

let declared: Declared[] = [];
let preparations: (() => unknown)[] = [];
const beforeEachTest: (() => unknown)[] = [];

export { mock, test as it };

export function test(name: string, ...rest: [Body] | [TestOptions, Body]): void {
  const [{ skip = false }, body] = rest.length === 1 ? [{}, ...rest] : rest;
  if (skip === false) declared.push({ name, body });
}

export function describe(_name: string, declare: () => void): void {
  declare();
}

export function before(prepare: () => unknown): void {
  preparations.push(prepare);
}

/** As in a run, where files share a process, the hook applies to the tests of all files. */
export function beforeEach(prepare: () => unknown): void {
  beforeEachTest.push(prepare);
}

/** A file's tests may run again until the process ends, so only then does it clean up. */
export function after(cleanUp: () => unknown): void {
  process.on('exit', () => void cleanUp());
}

/** Imports a test file, and returns its tests. */
export async function testsOf(url: string): Promise<Declared[]> {
  [declared, preparations] = [[], []];
  await import(url);
  for (const prepare of preparations) await prepare();
  return declared;
}

/** Runs a test and its `after` hooks. @throws what the test throws */
export async function runTest({ name, body }: Declared): Promise<void> {
  const hooks: (() => unknown)[] = [];
  const context = { name, mock, after: hooks.push.bind(hooks), diagnostic: (): void => undefined };
  try {
    for (const prepare of beforeEachTest) await prepare();
    await body(context);
  } finally {
    for (const hook of hooks) await hook();
    mock.reset();
  }
}
