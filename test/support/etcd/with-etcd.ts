import type { TestContext } from 'node:test';
import { test } from 'node:test';

/** Set by `npm test -- with-etcd`. */
const isAsked = process.env['NETWORKDB_WITH_ETCD'] === '1';

/** Declares a test that needs a real etcd. Other runs skip it; `.ci/etcd` does not. */
export function withEtcd(name: string, run: (t: TestContext) => Promise<void>): void {
  void test(name, isAsked ? { concurrency: true } : { skip: 'needs etcd' }, run);
}
