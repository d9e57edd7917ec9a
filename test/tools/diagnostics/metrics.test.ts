import assert from 'node:assert/strict';
import { test } from 'node:test';

import { metrics as otel } from '@opentelemetry/api';
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics';
import { Counter, Gauge, register } from 'prom-client';

import { diagnostics, metrics } from '../../../src/tools/diagnostics/index.ts';
import { metricsText } from '../../../src/tools/diagnostics/metrics.ts';
import { runRecipe } from '../../support/repo/recipes.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

const PAGE = 'docs/reference/metrics.md';

slow('the recipes for prom-client and OpenTelemetry report current values', async () => {
  const shop = await Shop.of(2);
  const { db } = shop.node(1);
  const reader = new (class extends MetricReader {
    protected onForceFlush = async (): Promise<void> => undefined;
    protected onShutdown = async (): Promise<void> => undefined;
  })();
  otel.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));
  await runRecipe(PAGE, 'prom-client', { db, metrics, Counter, Gauge });
  await runRecipe(PAGE, '@opentelemetry/api', { db, metrics, otel });
  await register.metrics();
  await shop.add();
  await shop.sleep(5_000);
  const lines = (text: string): string[] =>
    text.split('\n').filter((line) => /^networkdb/.test(line));
  assert.deepEqual(lines(await register.metrics()), lines(metricsText(db)));
  const [scope] = (await reader.collect()).resourceMetrics.scopeMetrics;
  const members = scope?.metrics.find(({ descriptor }) => descriptor.name === 'networkdb_members');
  const [alive] = members?.dataPoints ?? [];
  assert.deepEqual([alive?.attributes, alive?.value], [{ state: 'alive' }, 3]);
  // The Prometheus exporter appends `_total` to any other name of a counter.
  for (const metric of scope?.metrics ?? []) {
    const { name } = metric.descriptor;
    assert.equal('isMonotonic' in metric, name.endsWith('_total'), name);
  }
  await shop.close();
});

test('labels are escaped, and the reports of add-ons are added up', async () => {
  const shop = await Shop.of(1);
  const { db } = shop.node(1);
  const task = { kind: 'task', task: 'a"b\\c\nd', runs: 2 };
  const remove = db.node.report(() => [task, task, { kind: 'gateway', agents: 7 }]);
  db.node.report(() => assert.fail('a source that throws is skipped'));
  assert.ok(metricsText(db).includes('networkdb_task_runs_total{task="a\\"b\\\\c\\nd"} 4\n'));
  assert.match(metricsText(db), /^networkdb_agents 7$/m);
  remove();
  assert.match(metricsText(db), /^networkdb_agents 0$/m);
  await shop.close();
});

slow(
  'a node that its seeds refuse says so at once, and is not ready until one admits it',
  async () => {
    for (const wire of ['protobuf', 'memberlist'] as const) {
      const shop = await Shop.of(1, { wire });
      const { db, host } = await shop.spawnDb({ wire, encryption: { keys: ['09'.repeat(32)] } });
      const warnings: string[] = [];
      db.on('warning', ({ message }) => warnings.push(message));
      const ready = (): number => {
        let status = 0;
        const request = { method: 'GET', url: '/ready', headers: {}, socket: {} };
        diagnostics(db)(request, { writeHead: (code) => (status = code), end: () => undefined });
        return status;
      };
      await shop.settle(
        db.join(async function* () {
          yield ['10.1.0.1', host];
        }),
      );
      assert.match(warnings.join(), /its seeds refuse it/);
      assert.equal(ready(), 503);
      db.keyring.add(KEY);
      db.keyring.use(KEY);
      await shop.sleep(5_000);
      await shop.settle(db.joinNetwork('shop'));
      assert.deepEqual([db.members().length, ready()], [2, 200]);
      await shop.close();
    }
  },
);

test('a seed that is down refuses nobody: the first node is ready, and status names no wrong key', async () => {
  const shop = await Shop.of(1);
  await shop.kill(1);
  const { db, host } = await shop.spawnDb({ encryption: { keys: [KEY] } });
  const seeds = [shop.node(1).host, host];
  await shop.settle(db.join(seeds));
  await shop.settle(db.joinNetwork('shop'));
  let status = 0;
  const request = { method: 'GET', url: '/ready', headers: {}, socket: {} };
  diagnostics(db)(request, { writeHead: (code) => (status = code), end: () => undefined });
  assert.equal(status, 200);
  assert.match(metricsText(db), /^networkdb_refused 0$/m);
  const { exitCode, output } = await shop.run(['status', '--seed', seeds.join()]);
  assert.equal(exitCode, 0, output);
  await shop.close();
});
