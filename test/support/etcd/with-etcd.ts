import type { TestContext } from 'node:test';
import { test } from 'node:test';

/** Set by `npm test -- with-etcd`. */
const isAsked = process.env['NETWORKDB_WITH_ETCD'] === '1';

/** Declares a test that needs a real etcd. Other runs skip it; `.ci/run etcd` does not. @param lacking - what else it needs and cannot find */
export function withEtcd(
  name: string,
  run: (t: TestContext) => Promise<void>,
  lacking?: string,
): void {
  const missing = isAsked ? lacking : 'etcd';
  void test(name, { concurrency: true, skip: missing !== undefined && `needs ${missing}` }, run);
}
