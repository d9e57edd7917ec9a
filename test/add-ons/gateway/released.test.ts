import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';

import { WebSocket } from 'ws';

import * as agentToday from '../../../src/add-ons/agent/index.ts';
import * as gatewayToday from '../../../src/add-ons/gateway/index.ts';
import * as today from '../../../src/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { until } from '../../../testkit/until.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

/*
 * Agents and gateways of the last release and of today, in one cluster on loopback.
 */

type Version = typeof today & typeof gatewayToday & typeof agentToday;

async function versions(): Promise<{ old: Version; current: Version }> {
  const doors = ['index.js', 'add-ons/gateway/index.js', 'add-ons/agent/index.js'];
  const modules = await Promise.all(doors.map((door) => loadRelease<object>(LAST_RELEASE, door)));
  const old = Object.assign({}, ...modules) as Version;
  return { old, current: { ...today, ...gatewayToday, ...agentToday } };
}

async function serve(
  t: TestContext,
  { NetworkDB, json, serveAgents }: Version,
  nodeName: string,
  options: Partial<Parameters<Version['serveAgents']>[1]>,
) {
  const db = await NetworkDB.create({ nodeName, bindAddress: '127.0.0.1', bindPort: 0 });
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => db.close().then(() => server.close()));
  await once(server, 'listening');
  const table = (await db.joinNetwork('prod')).table('news', json<string>());
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const gateway = await serveAgents(db, {
    ...{ server, url, tables: () => [{ table }], onRequest: (id) => `${nodeName} for ${id}` },
    authorize: ({ id }) => id,
    ...options,
  });
  return { db, url, table, gateway };
}

function connect(t: TestContext, version: Version, options: agentToday.AgentOptions) {
  const agent = version.connectAgent({ ...options, WebSocket });
  t.after(() => agent.close());
  return agent;
}

slow(
  'agents and gateways of the last release mix with those of today',
  needs(LAST_RELEASE),
  async (t) => {
    const { old, current } = await versions();
    let leader = 'old';
    const older = await serve(t, old, 'old', { leader: () => leader });
    const newer = await serve(t, current, 'new', { leader: () => leader });
    await newer.db.join([`127.0.0.1:${older.db.members()[0]?.port ?? 0}`]);
    const ann = connect(t, old, { id: 'ann', gateways: [newer.url] });
    const bob = connect(t, current, { id: 'bob', gateways: [older.url] });
    await until(() => [older, newer].every(({ gateway }) => gateway.agents.list().length === 2));
    for (leader of ['old', 'new']) {
      const answers = await Promise.all([ann.request(1), bob.request(1)]);
      assert.deepEqual(answers, [`${leader} for ann`, `${leader} for bob`]);
    }
    newer.table.set('last', 'it');
    await until(() => [ann, bob].every((agent) => agent.table('news').get('last') === 'it'));
    await newer.gateway.disconnect('ann');
    await until(() => ann.status === 'closed');
    leader = 'old';
    assert.equal(await bob.request(1), 'old for bob');
  },
);

slow(
  'an agent of the last release renews its token and outlasts an outage',
  needs(LAST_RELEASE),
  async (t) => {
    const { old, current } = await versions();
    const tokens: unknown[] = [];
    const { url } = await serve(t, current, 'new', {
      authorize: ({ token }) => {
        if (tokens.push(token) === 1) throw new TypeError('fetch failed');
        return { id: 'ann', expiresAt: Date.now() + (tokens.length === 2 ? 300 : 600_000) };
      },
    });
    const agent = connect(t, old, { gateways: [url], token: () => `t${tokens.length}` });
    await until(() => tokens.length === 3);
    assert.equal(await agent.request(1), 'new for ann');
    assert.deepEqual(tokens, ['t0', 't1', 't2']);
  },
);
