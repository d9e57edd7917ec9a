import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';

import { diagnostics, metrics } from '../../../src/tools/diagnostics/index.ts';
import type { NetworkDB } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import { withThree } from '../../support/networks.ts';
import { slow } from '../../support/slow.ts';

const NUMBER = json((value) => (typeof value === 'number' ? value : assert.fail()));

/** The samples of a metric that are not 0, by the values of their labels. */
function read(db: NetworkDB, name: string): Record<string, number> {
  const { samples } = metrics(db).find((metric) => metric.name === `networkdb_${name}`)!;
  const counted = samples.filter(({ value }) => value > 0);
  return Object.fromEntries(
    counted.map(({ labels, value }) => [Object.values(labels).join(' '), value]),
  );
}

slow('calls and flushes are counted by outcome, and by duration', () =>
  withThree(async ([a, b], world) => {
    const [caller, server] = [world.node('n1').db, world.node('n2').db];
    b.service('s', NUMBER).serve(async (request, { signal }) => {
      await (request === 0 ? once(signal, 'abort') : world.sleep(60));
      return request < 0 ? assert.fail() : request;
    });
    const service = a.service('s', json());
    await service.callAny(1);
    const buckets = read(caller, 'call_duration_seconds_bucket');
    assert.deepEqual(
      [buckets['0.05'], buckets['0.1'], buckets['30'], buckets['+Inf']],
      [undefined, 1, 1, 1],
    );
    const seconds = read(caller, 'call_duration_seconds_sum')['']!;
    assert.ok(seconds > 0.06 && seconds < 0.1);
    assert.deepEqual(read(caller, 'call_seconds_by_service_total'), { 'n s': seconds });

    const cancel = new AbortController();
    const cancelled = service.call('n2', 0, { signal: cancel.signal });
    for (const request of [-1, 'text', 0])
      await assert.rejects(service.call('n2', request, { timeoutMs: 200 }));
    cancel.abort(null);
    await assert.rejects(cancelled);
    await assert.rejects(service.call('nobody', 1));
    const lost = assert.rejects(service.call('n2', 0));
    await a.flush();
    await world.sleep(100);
    assert.deepEqual(read(server, 'handled_calls_total'), {
      ok: 1,
      failed: 1,
      refused: 1,
      cancelled: 2,
    });
    assert.deepEqual(read(world.node('n3').db, 'handled_calls_total'), {});

    world.node('n2').crash();
    a.table('t', json()).set('k', 1);
    await assert.rejects(a.flush({ timeoutMs: 200 }));
    await lost;
    assert.deepEqual(read(caller, 'calls_by_service_total'), {
      'n s ok': 1,
      'n s failed': 1,
      'n s refused': 2,
      'n s lost': 1,
      'n s timeout': 1,
      'n s cancelled': 1,
    });
    assert.deepEqual(read(caller, 'flushes_total'), { ok: 1, timeout: 1 });
    const flushes = read(caller, 'flush_duration_seconds_bucket');
    assert.deepEqual([flushes['0.1'], flushes['0.25']], [1, 2]);
  }),
);

test('unreadable values are counted by name, and only a trusted scraper gets names', () =>
  withThree(async ([a], world) => {
    const { db } = world.node('n1');
    a.table('acme', json()).set('k', 'text');
    a.table('acme', NUMBER).get('k');
    a.channel('acme', NUMBER).subscribe(() => undefined);
    await a.channel('acme', json()).send('n1', 'text');
    a.service('id-7', NUMBER, { reportAs: 'acme' }).serve(() => 1);
    await assert.rejects(a.service('id-7', json(), { reportAs: 'acme' }).call('n1', 'text'));
    assert.deepEqual(read(db, 'unreadable_values_by_name_total'), {
      'table n acme': 1,
      'channel n acme': 1,
      'service n acme': 1,
    });
    const scrape = (remoteAddress: string, options = {}): string => {
      let text = '';
      const request = {
        method: 'GET',
        url: '/metrics',
        headers: { host: 'localhost' },
        socket: { remoteAddress },
      };
      diagnostics(db, options)(request, { writeHead() {}, end: (body) => (text = body) });
      return text;
    };
    const guarded = { authorize: () => false };
    for (const text of [scrape('127.0.0.1'), scrape('127.0.0.1', guarded)])
      assert.match(text, /service="acme",outcome="refused"\} 1/);
    for (const text of [scrape('10.0.0.9'), scrape('10.0.0.9', guarded)]) {
      assert.doesNotMatch(text, /acme|id-7/);
      assert.match(text, /^networkdb_unreadable_values_total\{kind="table"\} 1$/m);
      assert.deepEqual(text.match(/^# TYPE networkdb_call_duration.*/gm), [
        '# TYPE networkdb_call_duration_seconds histogram',
      ]);
    }
  }));

slow(
  'metrics name 100 services, and an idle name gives way to a new one without starting over',
  () =>
    withThree(async ([a, b], world) => {
      const [caller, server] = [world.node('n1').db, world.node('n2').db];
      const named = (): number[] =>
        [
          read(caller, 'calls_by_service_total'),
          read(server, 'handled_calls_by_service_total'),
        ].map((samples) => Object.keys(samples).length);
      const use = (name: string, signal?: AbortSignal): Promise<unknown> => {
        b.service(name, json()).serve(() => world.sleep(20), { signal });
        return a.service(name, json()).call('n2');
      };
      const end = new AbortController();
      for (let at = 0; at < 120; at += 1) await use(`client-${at}`, end.signal);
      assert.deepEqual(named(), [100, 100]);
      const running = a.service('client-0', json()).call('n2');
      await world.sleep(10);
      end.abort();
      await running;
      assert.deepEqual(named(), [100, 0]);
      await world.sleep(601_000);
      assert.deepEqual(named(), [100, 0]);
      const countOf = (name: string): unknown =>
        read(caller, 'calls_by_service_total')[`n ${name} ok`];
      await use('next');
      assert.deepEqual(['next', 'client-0', 'client-1'].map(countOf), [1, 2, undefined]);
      await use('client-1');
      assert.deepEqual([countOf('client-1'), named()], [2, [100, 2]]);
      for (const network of [a, b]) network.leave();
      assert.deepEqual(named(), [0, 0]);
      assert.deepEqual(
        [read(caller, 'calls_total'), read(server, 'handled_calls_total')],
        [{ ok: 123 }, { ok: 123 }],
      );
    }),
);
