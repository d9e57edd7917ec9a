import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import type {
  ClusterReport,
  DiagnosticsHandler,
  DiagnosticsRequest,
} from '../../../src/tools/diagnostics/index.ts';
import { diagnostics } from '../../../src/tools/diagnostics/index.ts';
import { COUNTERS } from '../../../src/tools/diagnostics/metrics.ts';
import type { NetworkDB } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

interface Answered {
  readonly status: number;
  readonly headers: Record<string, string>;
  readonly body: string;
}

const LOCAL = {
  headers: { host: 'localhost:3000' },
  socket: { remoteAddress: '::ffff:127.0.0.1' },
};

function get(
  handler: DiagnosticsHandler,
  url: string,
  request: Partial<DiagnosticsRequest> = {},
): Promise<Answered> {
  return new Promise((resolve) => {
    let head = { status: 0, headers: {} };
    handler(
      { method: 'GET', url, ...LOCAL, ...request },
      {
        writeHead: (status, headers) => (head = { status, headers }),
        end: (body) => resolve({ ...head, body }),
      },
    );
  });
}

const isProblem = { code: 'ERR_ARGUMENT_INVALID' };

/** A cluster in virtual time, and the handler of its first node. */
async function withCluster(
  run: (
    handler: DiagnosticsHandler,
    world: Parameters<Parameters<typeof simulate>[1]>[0],
    db: NetworkDB,
  ) => Promise<void> | void,
): Promise<void> {
  await simulate({ seed: 1, nodes: 4 }, async (world) => {
    const db = world.nodes[0]!.db;
    const handler = diagnostics(db, { hosts: ['Ops.example.com'], authorize: () => true });
    const networks = await Promise.all(world.nodes.map((node) => node.db.joinNetwork('shop')));
    networks[1]!.table('<b>services</b>', json()).set('secret-key', 'secret-value');
    await world.until(() => networks[0]!.tables().size === 1);
    await run(handler, world, db);
  });
}

slow('cluster.json shows members, tables and events', async () => {
  await withCluster(async (handler, world, db) => {
    const lost = world.nodes[3]!;
    lost.crash();
    await world.until(() => db.members().length === 3);
    const { status, headers, body } = await get(handler, '/cluster/?x=/y');
    assert.equal(status, 200);
    assert.match(headers['content-security-policy'] ?? '', /default-src 'none'/);
    assert.match(body, /<script src="page.js"/);
    assert.doesNotMatch((await get(handler, '/cluster.json')).body, /secret/);
    const report = JSON.parse((await get(handler, '/cluster.json')).body) as ClusterReport;
    assert.equal(report.version, 1);
    assert.equal(report.members.length, 3);
    assert.deepEqual(report.tables, [
      { network: 'shop', members: 3, table: '<b>services</b>', entries: 1 },
    ]);
    const kinds = report.timeline.map(({ kind, text }) => [kind, text.split(' ')[0]]);
    assert.deepEqual(kinds.slice(0, 2), [
      ['fail', lost.name],
      ['suspect', lost.name],
    ]);
  });
});

slow('a suspect is listed first, with its accusers', async () => {
  await withCluster(async (handler, world, db) => {
    const paused = world.nodes[3]!;
    paused.pause(60_000);
    await world.until(() => db.member(paused.name)?.state === 'suspect');
    const { members } = JSON.parse((await get(handler, '/cluster.json')).body) as ClusterReport;
    assert.equal(members[0]?.name, paused.name);
    const others = world.nodes.slice(0, 3).map(({ name }) => name);
    assert.ok(members[0].suspectedBy.length > 0);
    assert.ok(members[0].suspectedBy.every((name) => others.includes(name)));
  });
});

// @shows diagnostics-6
slow(
  'page and JSON are for this machine and the listed hosts, metrics and readiness for all',
  async () => {
    await withCluster(async (handler) => {
      const far = { remoteAddress: '10.0.0.9' };
      const host = (name: string): Partial<DiagnosticsRequest> => ({ headers: { host: name } });
      for (const url of ['/', '/cluster.json', '/style.css', '/page.js', '/view.json']) {
        assert.equal((await get(handler, url)).status, 200);
        assert.equal(
          (await get(handler, url, { ...host('ops.EXAMPLE.com:80'), socket: far })).status,
          200,
        );
        assert.equal((await get(handler, url, host('[::1]:80'))).status, 200);
        assert.equal((await get(handler, url, host('rebound.example'))).status, 403);
        assert.equal((await get(handler, url, { headers: {} })).status, 403);
        assert.equal((await get(handler, url, { socket: far })).status, 403);
        const proxied = { headers: { ...LOCAL.headers, 'x-forwarded-for': '10.0.0.9' } };
        assert.equal((await get(handler, url, proxied)).status, 403);
      }
      for (const url of ['/ready', '/metrics']) {
        const answered = await get(handler, url, { ...host('rebound.example'), socket: far });
        assert.equal(answered.status, 200);
        assert.doesNotMatch(answered.body, /\bservices|secret|shop/);
      }
      assert.match((await get(handler, '/metrics')).body, /^networkdb_table_bytes.*services/m);
    });
  },
);

// @shows diagnostics-2
slow(
  'only authorize opens the page, since a local proxy passes the check of the host',
  async () => {
    await withCluster(async (_handler, _world, db) => {
      const plain = diagnostics(db, { hosts: ['localhost'], showValues: true });
      for (const url of ['/', '/cluster.json', '/view.json', '/entries.json', '/page.js']) {
        const { status, body } = await get(plain, url);
        assert.deepEqual([status, body.includes('set authorize')], [403, true], url);
      }
      for (const url of ['/ready', '/metrics']) assert.equal((await get(plain, url)).status, 200);
      const verdicts: Readonly<Record<string, () => unknown>> = {
        yes: () => true,
        later: async () => true,
        no: () => false,
        truthy: () => 'yes',
        throws: () => assert.fail('secret'),
      };
      const handler = diagnostics(db, {
        authorize: ({ headers }) => verdicts[String(headers['authorization'])]?.() as boolean,
      });
      const statusOf = (url: string, authorization: string, host = 'localhost'): Promise<number> =>
        new Promise((resolve) => {
          handler(
            { method: 'GET', url, ...LOCAL, headers: { host, authorization } },
            { writeHead: resolve, end: (body) => assert.doesNotMatch(body, /secret/) },
          );
        });
      for (const url of ['/', '/cluster.json']) {
        const statuses = await Promise.all(
          Object.keys(verdicts).map((name) => statusOf(url, name)),
        );
        assert.deepEqual(statuses, [200, 200, 403, 403, 500]);
        assert.equal(await statusOf(url, 'yes', 'rebound.example'), 403);
      }
      for (const url of ['/ready', '/metrics']) assert.equal(await statusOf(url, 'no'), 200);
      assert.throws(() => diagnostics(db, { authorize: undefined } as never), isProblem);
    });
  },
);

slow('other methods, paths and options are refused with the reason', async () => {
  await withCluster(async (handler, _world, db) => {
    const posted = await get(handler, '/', { method: 'POST' });
    assert.deepEqual([posted.status, posted.headers['allow']], [405, 'GET, HEAD']);
    assert.equal((await get(handler, '/', { method: 'HEAD' })).status, 200);
    assert.equal((await get(handler, '/other')).status, 404);
    const mounted = await get(handler, '/', { originalUrl: '/ops/cluster?now' });
    assert.deepEqual([mounted.status, mounted.headers['location']], [302, 'cluster/']);
    assert.equal((await get(handler, '/', { originalUrl: '/ops/cluster/' })).status, 200);
    assert.throws(() => diagnostics(db, { hosts: ['ops.example.com:80'] }), isProblem);
    assert.throws(() => diagnostics(db, { hosts: ['https://ops'] }), isProblem);
    assert.throws(() => diagnostics(db, { hosts: 'ops' } as never), isProblem);
    assert.throws(() => diagnostics(db, { host: [] } as never), /no option host/);
  });
});

test('a node is not ready before its first join, and a host without networks is ready after it', async () => {
  await simulate({ seed: 2, nodes: 1 }, async (world) => {
    const { db } = await world.spawn({ join: false });
    const handler = diagnostics(db);
    assert.match((await get(handler, '/ready')).body, /has joined no cluster or network yet/);
    await db.join([world.nodes[0]!.host]);
    assert.equal((await get(handler, '/ready')).status, 200);
  });
});

test('a node is ready once it holds the tables of its networks, until it leaves', async () => {
  await simulate({ seed: 2, nodes: 2 }, async (world) => {
    const db = world.nodes[0]!.db;
    const handler = diagnostics(db);
    await db.joinNetwork('hosts');
    await world.nodes[1]!.db.joinNetwork('shop');
    const joining = db.joinNetwork('shop');
    assert.deepEqual(
      (await get(handler, '/ready')).body,
      'the node is still joining shop, because its first sync is running\n',
    );
    await joining;
    assert.equal((await get(handler, '/ready')).status, 200);
    await db.leave();
    assert.equal((await get(handler, '/ready')).status, 503);
    await db.close();
    for (const url of ['/', '/ready', '/metrics'])
      assert.equal((await get(handler, url)).status, 503);
  });
});

test('neither a later join that waits nor a leave takes readiness back', async () => {
  await simulate({ seed: 2, nodes: 1 }, async (world) => {
    const { db } = world.node('n1');
    const hosts = await db.joinNetwork('hosts');
    await world.sleep(2_000);
    const tenant = await db.joinNetwork('tenant', { existing: true, waitForSync: false });
    await world.sleep(2_000);
    const handler = diagnostics(db);
    assert.deepEqual([tenant.standing, (await get(handler, '/ready')).status], ['joining', 200]);
    for (const network of [hosts, tenant]) network.leave();
    assert.equal((await get(handler, '/ready')).status, 200);
  });
});

test('every metric exists from the start, including those that the dashboard and alerts use', async () => {
  await simulate({ seed: 3, nodes: 1 }, async ({ nodes }) => {
    const { body } = await get(diagnostics(nodes[0]!.db), '/metrics');
    const names = new Set([...body.matchAll(/^# TYPE (networkdb_\w+) /gm)].map((m) => m[1]));
    assert.ok(names.size > 25);
    for (const [name] of COUNTERS) assert.ok(names.has(name), name);
    assert.match(body, /^networkdb_limit_allowed\{limit="maxEntries"\} 1000000$/m);
    for (const file of ['dashboard.json', 'alerts.yaml']) {
      // A name after a colon is that of a recording rule, which the file defines itself.
      const asked =
        readFileSync(`docs/operations/monitoring/${file}`, 'utf8').match(/(?<!:)networkdb_\w+/g) ??
        [];
      assert.ok(asked.length > 3);
      assert.deepEqual(
        asked.filter((name) => !names.has(name) && !body.includes(`\n${name}{le=`)),
        [],
      );
    }
    const page = readFileSync('docs/reference/metrics.md', 'utf8');
    assert.deepEqual(
      [...names].filter((name) => !page.includes(`\`${name}\``)),
      [],
    );
  });
});

slow('the counters behind the metrics exist', async () => {
  // These load the compiler, which a quick run does not need.
  const { counterNames } = await import('../../support/repo/counter-names.ts');
  const { readFiles } = await import('../../support/repo/source-files.ts');
  const counted = counterNames(readFiles(['src/memberlist', 'src/networkdb'], ['.ts']));
  const isCounted = (name: string): boolean =>
    name.endsWith('.') ? counted.some((each) => each.startsWith(name)) : counted.includes(name);
  const missing = COUNTERS.filter(([, , name]) => !isCounted(name));
  assert.deepEqual(missing, []);
});

test('no alert depends on the health score, which drops to 0 between stalls', () => {
  const alerts = readFileSync('docs/operations/monitoring/alerts.yaml', 'utf8');
  assert.match(alerts, /networkdb_loop_stalled_seconds_total/);
  assert.ok(!alerts.includes('networkdb_health_score'));
});
