// `waitUntilServing()` and the route `serving` hold a rollout back until the new instances have passed their checks once.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import type { NetworkDB } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { diagnostics } from '../../../src/tools/diagnostics/index.ts';
import type { Fleet } from './fleet.ts';
import { withFleet } from './fleet.ts';

/** The gateway plays the new replica, beside an old one that is listed. */
async function besideOldReplica(scenario: (fleet: Fleet) => unknown): Promise<void> {
  await withFleet({ gateways: 1, backends: 1 }, scenario);
}

/** Asks as a kubelet does, from another host and without credentials. @returns the status and the body */
function probe(db: NetworkDB, url = '/serving'): string {
  let answer = '';
  diagnostics(db, { authorize: () => false })(
    { method: 'GET', url, headers: { host: '10.0.0.9' }, socket: { remoteAddress: '10.0.0.8' } },
    { writeHead: (status) => (answer = `${status}`), end: (body) => (answer += ` ${body.trim()}`) },
  );
  return answer;
}

test('a replica serves from its first good check on, and later failures change nothing', async () => {
  await besideOldReplica(async ({ gateway: { db, orders }, world }) => {
    let [passes, isServing] = [false, false];
    void orders.waitUntilServing().then(() => (isServing = true));
    await world.sleep(5_000);
    assert.match(probe(db), /^503 nothing is registered yet.*probe ready/);

    orders.register({ name: 'new' }, { check: () => passes });
    await world.sleep(30_000);
    assert.equal(probe(db), '503 an instance has not served yet: check failed');
    assert.equal(probe(db, '/serving/'), probe(db));
    assert.deepEqual([isServing, probe(db, '/ready')], [false, '200 ready']);

    passes = true;
    await world.until(() => isServing, { withinMs: 1_001 });
    passes = false;
    await world.sleep(30_000);
    assert.equal(orders.list().length, 1);
    assert.equal(probe(db), '200 ready');
    await orders.waitUntilServing({ timeoutMs: 1 });
  });
});

test('the route waits for every registration, except one that is withdrawn', async () => {
  await besideOldReplica(({ gateway: { db, network, orders } }) => {
    const mail = registry(network, 'mail', json());
    mail.register({}, { check: () => false });
    void mail.withdraw();
    assert.equal(probe(db), '503 an instance has not served yet: withdrawn');
    orders.register({ name: 'new' });
    mail.register({}, { check: () => false });
    assert.match(probe(db), /^503 .*check failed/);
    void mail.withdraw();
    assert.equal(probe(db), '200 ready');
  });
});

test('an instance that is listed without a check, and then gets one, must pass it', async () => {
  await besideOldReplica(async ({ gateway: { db, orders } }) => {
    let passes = false;
    const serving = orders.waitUntilServing({ timeoutMs: 5_000 });
    orders.register({ name: 'new' });
    orders.register({ name: 'new' }, { check: () => Promise.resolve(passes) });
    assert.equal(probe(db), '503 an instance has not served yet: checking');
    await assert.rejects(serving, { message: /its check failed/ });
    passes = true;
    await orders.waitUntilServing({ timeoutMs: 5_000 });
    orders.register({ name: 'newer' }, { check: () => false });
    assert.equal(probe(db), '200 ready');
  });
});

test('after its first 200, the route equals ready', async () => {
  await besideOldReplica(async ({ backend: { db, network, orders } }) => {
    assert.equal(probe(db), '200 ready');
    registry(network, 'mail', json()).register({}, { check: () => false });
    await orders.close();
    assert.equal(probe(db), '200 ready');
    await db.leave();
    assert.equal(probe(db), '503 the node has left its cluster');
  });
});

test('a replica that drains from its start serves once its check passes', async () => {
  await besideOldReplica(async ({ gateway: { db, orders }, world }) => {
    let passes = false;
    db.drain();
    orders.register({ name: 'new' }, { check: () => passes });
    const serving = orders.waitUntilServing({ timeoutMs: 10_000 });
    await world.sleep(3_000);
    assert.match(probe(db), /^503 /);
    passes = true;
    await serving;
    assert.equal(probe(db), '200 ready');
  });
});

test('a good check does not count before the member has the tables', async () => {
  await simulate({}, async (world) => {
    const { db } = await world.spawn({ config: { existingNetworks: ['shop'] } });
    const network = await db.joinNetwork('shop', { waitForSync: false });
    const orders = registry(network, 'orders', json());
    orders.register({}, { check: () => true });
    const message = /not serving, because the member is still joining shop/;
    await assert.rejects(orders.waitUntilServing({ timeoutMs: 5_000 }), { message });
    assert.match(probe(db), /^503 the node is still joining shop/);
    await (await world.spawn()).db.joinNetwork('shop');
    await orders.waitUntilServing({ timeoutMs: 5_000 });
    assert.equal(probe(db), '200 ready');
  });
});

test('a timeout of waitUntilServing() says why the instance does not serve', async () => {
  await besideOldReplica(async ({ gateway: { orders } }) => {
    const refused = Object.assign(new Error('password s3cret'), { code: 'ECONNREFUSED' });
    const hangs = (): Promise<void> => new Promise(() => undefined);
    const reasons = [
      ['it is not registered', null],
      ['its check failed with status 503', { check: () => ({ ok: false, status: 503 }) }],
      ['its check threw ECONNREFUSED', { check: () => Promise.reject(refused) }],
      ['its check timed out after 1000 ms', { check: hangs }],
      ['its first check has not ended', { check: hangs, timeoutMs: 9_000 }],
    ] as const;
    for (const [reason, options] of reasons) {
      if (options !== null) orders.register({ name: 'new' }, options);
      await assert.rejects(orders.waitUntilServing({ timeoutMs: 2_500 }), {
        code: 'ERR_TIMEOUT',
        message: `this instance of orders is still not serving, because ${reason}, after 2500 ms`,
      });
      await orders.withdraw();
    }
  });
});

test('waitUntilServing() ends with its signal, its handle and its node', async () => {
  await besideOldReplica(async ({ gateway: { db, network, orders } }) => {
    const [abort, other] = [new AbortController(), registry(network, 'orders', json())];
    const ends = [
      assert.rejects(orders.waitUntilServing({ signal: abort.signal }), /no longer needed/),
      assert.rejects(other.waitUntilServing(), { code: 'ERR_CLOSED', message: /handle/ }),
      assert.rejects(orders.waitUntilServing(), { code: 'ERR_CLOSED' }),
    ];
    abort.abort(new Error('no longer needed'));
    await other.close();
    await db.stop();
    await Promise.all(ends);
  });
});
