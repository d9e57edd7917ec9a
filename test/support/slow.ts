import type { TestContext } from 'node:test';
import { test } from 'node:test';

/** Set by `npm test` without arguments, so that it finishes within two minutes. */
const isQuickRun = process.env['NETWORKDB_TESTS'] === 'quick';

/** Declares a test that takes a second or more: a quick run leaves it out, `.ci/run` does not. */
export function slow(name: string, run: (t: TestContext) => Promise<void> | void): void {
  if (!isQuickRun) void test(name, run);
}
