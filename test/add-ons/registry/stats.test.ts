import assert from 'node:assert/strict';
import { test } from 'node:test';

import { AnswerBody } from '../../../src/add-ons/registry/calls/answer-body.ts';
import { Balancer } from '../../../src/add-ons/registry/calls/balancer.ts';
import { CallHistory } from '../../../src/add-ons/registry/calls/stats/call-history.ts';
import { ServiceTotals } from '../../../src/add-ons/registry/figures/totals.ts';
import { registry } from '../../../src/add-ons/registry/index.ts';
import type { NetworkDB } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import { bucketMs, latencyBucket } from '../../../src/runtime/index.ts';
import { metrics } from '../../../src/tools/diagnostics/index.ts';
import { metricsText } from '../../../src/tools/diagnostics/metrics.ts';
import { slow } from '../../support/slow.ts';
import { withFleet } from './fleet.ts';

const ALONE = { gateways: 0, backends: 1 };

/** The counts of `ok`, `failed` and `cancelled`. */
function outcomesOf(db: NetworkDB, service: string): number[] {
  return metrics(db)
    .find(({ name }) => name === 'networkdb_registry_calls_by_service_total')!
    .samples.flatMap(({ labels, value }) => (labels['service'] === service ? value : []));
}

slow(
  'stats() counts the tries of each instance for a minute, and the metrics count whole calls',
  () =>
    withFleet(
      { gateways: 1, backends: 2 },
      async ({ backends, gateway: { db, orders }, world }) => {
        const idle = { calls: 0, failures: 0, inFlight: 0, p50Ms: null, p99Ms: null };
        const unused = backends.map(({ name }) => ({ member: name, ...idle }));
        assert.deepEqual(orders.stats(), unused);
        const tried: string[] = [];
        const call = orders.run(
          async ({ name }) => {
            const isFirst = tried.push(name) === 1;
            await world.sleep(isFirst ? 16 : 128);
            assert.ok(!isFirst);
          },
          { retryIf: () => true },
        );
        const rows = () =>
          tried.map((name) => orders.stats().find(({ member }) => member === name));
        assert.deepEqual(rows(), [{ member: tried[0], ...idle, inFlight: 1 }]);
        await call;
        await world.sleep(50_000);
        assert.deepEqual(rows(), [
          { member: tried[0], calls: 1, failures: 1, inFlight: 0, p50Ms: 16, p99Ms: 16 },
          { member: tried[1], calls: 1, failures: 0, inFlight: 0, p50Ms: 128, p99Ms: 128 },
        ]);
        assert.deepEqual(outcomesOf(db, 'orders'), [1, 0, 0]);
        const outside = metricsText(db, false);
        assert.match(outside, /^# TYPE networkdb_registry_call_duration_seconds histogram$/m);
        assert.match(
          outside,
          /registry_call_duration_seconds_bucket\{le="0.1"\} 0\n.*le="0.25"\} 1$/m,
        );
        assert.doesNotMatch(outside, /orders/);
        await world.sleep(11_000);
        assert.deepEqual(orders.stats(), unused);
      },
    ),
);

test('an instance that has left the list keeps its row while it has calls in the window', () =>
  withFleet(ALONE, async ({ backend: { orders }, world }) => {
    await orders.run(() => 1);
    await orders.withdraw();
    assert.deepEqual(
      orders.stats().map(({ calls }) => calls),
      [1],
    );
    await world.sleep(61_000);
    assert.deepEqual(orders.stats(), []);
    await orders.close();
    assert.throws(() => orders.stats(), { code: 'ERR_CLOSED' });
  }));

test('a cancelled call is no failure, and counts only in the metrics', () =>
  withFleet(ALONE, async ({ backend: { db, orders }, world }) => {
    const controller = new AbortController();
    const call = orders.run(() => world.sleep(10), { signal: controller.signal });
    controller.abort();
    await assert.rejects(call);
    assert.deepEqual([orders.stats()[0]?.calls, outcomesOf(db, 'orders')], [0, [0, 0, 1]]);
  }));

test('a body that breaks turns its success into a failure', () => {
  const history = new CallHistory();
  history.add(0, 16, 'success');
  history.breakOff(20_000);
  const counts = (nowMs: number) => [history.window(nowMs).calls, history.window(nowMs).failures];
  assert.deepEqual([counts(20_000), history.latest(20_000)], [[1, 1], ['f']]);
  history.add(30_000, 16, 'success');
  history.breakOff(200_000);
  assert.deepEqual(
    [counts(200_000), history.latest(200_000)],
    [
      [1, 1],
      ['f', 'f'],
    ],
  );
});

test('a scrape during a body that later breaks does not count its call twice', () =>
  withFleet(ALONE, async ({ backend: { db }, world }) => {
    const { clock } = db.node;
    const instance = { member: 'a', nameHash: 0, bytes: Uint8Array.of(), isFailing: false };
    const balancer = new Balancer(clock, { failOpenList: [instance] }, 0);
    const about = { network: 'shop', service: 'files' };
    balancer.history.totals = new ServiceTotals(db.node, about, balancer);
    const answer = (isRead = () => true): AnswerBody => {
      balancer.history.add(clock.now(), 1, 'success');
      const body = new AnswerBody(balancer, balancer.records.of(instance), {
        startedAt: clock.now(),
      });
      body.countAsLoad(isRead);
      return body;
    };
    const long = answer();
    await world.sleep(1_000);
    assert.deepEqual(outcomesOf(db, 'files'), [0, 0, 0]);
    long.end('broken');
    assert.deepEqual(outcomesOf(db, 'files'), [0, 1, 0]);

    const young = answer();
    assert.deepEqual(outcomesOf(db, 'files'), [0, 1, 0]);
    young.end('broken');
    assert.deepEqual(outcomesOf(db, 'files'), [0, 2, 0]);
    answer().end('whole');
    assert.deepEqual(outcomesOf(db, 'files'), [1, 2, 0]);

    let isRead = false;
    const late = answer(() => isRead);
    await world.sleep(100);
    // A later answer makes the balancer look for the reader, in vain.
    answer(() => false);
    isRead = true;
    await world.sleep(100);
    assert.deepEqual(outcomesOf(db, 'files'), [2, 2, 0]);
    late.end('broken');
    assert.deepEqual(outcomesOf(db, 'files'), [2, 3, 0]);
  }));

slow("a service's series outlast its handles, until a hundred others need the room", () =>
  withFleet(ALONE, async ({ backend: { db, network } }) => {
    const callOnce = async (name: string): Promise<void> => {
      await using service = registry(network, name, json());
      service.register(1);
      await service.run(() => 1);
    };
    await callOnce('mail');
    await callOnce('mail');
    assert.deepEqual(outcomesOf(db, 'mail'), [2, 0, 0]);
    for (let at = 0; at < 100; at += 1) await callOnce(`tenant-${at}`);
    assert.deepEqual([outcomesOf(db, 'mail'), outcomesOf(db, 'tenant-99')], [[], [1, 0, 0]]);
    assert.match(metricsText(db), /^networkdb_registry_call_duration_seconds_count 102$/m);
  }),
);

test('the latest 16 results outlast the window by minutes, and overlapping failures count once', () => {
  const history = new CallHistory();
  for (let at = 0; at < 20; at += 1) history.add(at, 1, 'success');
  history.add(30, 1, 'clientError');
  for (const nowMs of [100, 101, 102, 200]) history.add(nowMs, 50, 'failure');
  assert.equal(history.window(200).failures, 4);
  assert.equal(history.window(300_000).calls, 0);
  assert.deepEqual(history.latest(300_000), ['f', 'f', 'c', ...Array<string>(13).fill('32')]);
  assert.deepEqual(history.latest(700_000), []);
});

test('a latency is reported to within 5 %', () => {
  for (let ms = 0.07; ms < 2e6; ms *= 1.01)
    assert.ok(Math.abs(bucketMs(latencyBucket(ms)) / ms - 1) < 0.05, String(ms));
});

test('an instance that returns to the list is not judged by its earlier failures', () =>
  withFleet(ALONE, async ({ backend: { db, name, orders }, world }) => {
    const tries = () => [...db.node.details('calls')].find(({ kind }) => kind === 'tries');
    await assert.rejects(orders.run(() => assert.fail()));
    assert.equal(tries()?.['latest'], 'f');
    await orders.withdraw();
    orders.register({ name });
    await world.sleep(1_000);
    assert.deepEqual([tries()?.['latest'], tries()?.['failures']], ['', 1]);
  }));
