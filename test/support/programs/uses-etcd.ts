import assert from 'node:assert/strict';
import process from 'node:process';
import { setTimeout as wait } from 'node:timers/promises';

import { etcd } from '../../../src/coordination/etcd/index.ts';

/*
 * Makes each kind of call to etcd: a write, a large read, a watch and lease renewals. Any runtime can run it.
 */

const store = etcd(process.argv[2] ?? '');
const agent = { status: 'up', gateway: 'g', since: 0 } as const;
await store.recordAgents(Array.from({ length: 2_000 }, (_, at) => ({ ...agent, id: `a${at}` })));
assert.equal((await store.nodes()).length, 2_000);
assert.equal(store.leader('jobs'), undefined);
for await (const { signal } of store.lead('jobs', { as: 'a', ttlMs: 3_000 })) {
  await wait(3_500);
  assert.deepEqual([signal.aborted, store.leader('jobs')], [false, 'a']);
  break;
}
store.close();
console.log('done');
