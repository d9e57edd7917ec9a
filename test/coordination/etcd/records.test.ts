// The records of nodes and agents, as the store writes and lists them. test/add-ons/gateway/recorder.test.ts adds the gateways.
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';

import type { RecordedAgent } from '../../../src/coordination/etcd/agents.ts';
import { Asking } from '../../../testkit/peers/seeker.ts';
import { AWAY, VirtualStore } from '../../support/etcd/virtual-store.ts';

function agent(id: string, status: 'up' | 'down'): RecordedAgent {
  return { id, status, gateway: 'api-1', since: 0 };
}

async function listed(at: VirtualStore): Promise<string> {
  const nodes = await at.settle(at.store.nodes());
  return nodes.map(({ name, status }) => `${name} ${status}`).join(', ');
}

test('agents that are down share a lease, and are forgotten after a day', async () => {
  const at = new VirtualStore();
  await at.settle(at.store.recordAgents([agent('ann', 'up'), agent('bob', 'down')]));
  await at.settle(at.store.recordAgents([agent('cy', 'down')]));
  assert.deepEqual([await listed(at), at.count('leaseGrant')], ['ann up, bob down, cy down', 1]);
  await at.pass(86_400);
  assert.equal(await listed(at), 'ann up');
});

test('a write of agents is repeated if its lease is gone, but not after another failure', async () => {
  const at = new VirtualStore();
  const record = (id: string) => at.settle(at.store.recordAgents([agent(id, 'down')]));
  await record('ann');
  at.fake.revokeAll();
  await record('bob');
  assert.equal(await listed(at), 'bob down');
  at.requests.length = 0;
  at.fault = () => AWAY;
  await assert.rejects(record('cy'), AWAY);
  assert.deepEqual(at.requests, ['txn']);
});

test('the agents of a lost gateway are unknown until the mark is removed, or they are written again', async () => {
  const at = new VirtualStore();
  const options = { signal: new AbortController().signal };
  await at.settle(at.store.recordAgents([agent('ann', 'up'), agent('bob', 'up')], options));
  await at.settle(at.store.recordLostGateway('api-1', 60_000, options));
  await at.settle(at.store.recordAgents([agent('bob', 'up')], options));
  assert.equal(await listed(at), 'ann unknown, bob up');
  await at.settle(at.store.recordLostGateway('api-1', 0, options));
  assert.equal(await listed(at), 'ann up, bob up');
  assert.deepEqual(getEventListeners(options.signal, 'abort'), []);
});

test('records of agents that cannot be read are named, and a strict list prints no caveat', async () => {
  const at = new VirtualStore();
  const good = { version: 1, status: 'up', gateway: 'api-1', since: 0 };
  const changes = { ann: {}, newer: { version: 2 }, odd: { gateway: 5 }, old: { since: -1e20 } };
  for (const [id, change] of Object.entries(changes))
    at.fake.put(`db/agents/${id}`, JSON.stringify({ ...good, ...change }));
  const nodes = await at.settle(at.store.nodes());
  assert.deepEqual(nodes.unreadable, ['db/agents/newer', 'db/agents/odd', 'db/agents/old']);
  assert.match(String(nodes), /^NAME.*\nann +up +agent +via api-1.*$/);
});

test('calls on records refuse wrong arguments and a closed store, before any request', async () => {
  const at = new VirtualStore();
  const { store } = at;
  const misspelt = { sginal: 1 } as never;
  for (const [call, message] of [
    [() => store.nodes(misspelt), /no option 'sginal'/],
    [() => store.recordAgents([], misspelt), /no option 'sginal'/],
    [() => store.recordLostGateway('api-1', 0, misspelt), /no option 'sginal'/],
    [() => store.recordLostGateway('', 0), /gateway must be a non-empty string/],
    [() => store.recordLostGateway('api-1', -1), /forMs: must be/],
    [() => store.forget(''), /name must be a non-empty string/],
  ] as const)
    await assert.rejects(at.settle<unknown>(call()), message);
  store.close();
  await assert.rejects(at.settle(store.nodes()), { code: 'ERR_CLOSED' });
  await assert.rejects(at.settle(store.forget('api-1')), { code: 'ERR_CLOSED' });
  assert.deepEqual(at.requests, []);
});

test('a node is not its own seed, and is deregistered when it stops reading its seeds', async () => {
  const at = new VirtualStore();
  at.fake.put('db/live/seeker', '10.0.0.1:7946');
  const node = {
    name: 'seeker',
    host: '10.0.0.1',
    port: 7946,
    warn: (text: string) => assert.fail(text),
  };
  const seeker = { ...node, pause: () => Promise.resolve() };
  const { signal } = new AbortController();
  const seeds = at.store.seeds();
  const listeners: number[] = [];
  // A node starts a source again with the same signal after it has failed.
  for (let run = 0; run < 2; run += 1) {
    const lists = seeds(seeker, signal)[Symbol.asyncIterator]();
    assert.deepEqual((await at.settle(lists.next())).value, []);
    await at.settle(Promise.resolve(lists.return?.()));
    assert.equal(at.fake.get('db/live/seeker'), null);
    listeners.push(getEventListeners(signal, 'abort').length);
  }
  assert.equal(listeners[1], listeners[0], 'restarts should not pile up listeners');
});

test('a node whose lease was revoked registers again at its next heartbeat', async () => {
  const at = new VirtualStore();
  const asking = new Asking(at.store.seeds({ heartbeatMs: 1_000, ttlMs: 30_000 }));
  await at.settle(asking.next());
  at.fake.revokeAll();
  await at.pass(1.1);
  assert.deepEqual([at.fake.get('db/live/seeker'), asking.warnings], ['10.0.0.1:7946', []]);
});

test('a failed heartbeat raises a warning, and one that is cut short by a stop does not', async () => {
  const at = new VirtualStore();
  const asking = new Asking(at.store.seeds({ heartbeatMs: 1_000 }));
  await at.settle(asking.next());
  at.fault = () => AWAY;
  await at.pass(1.1);
  at.fault = () => 'silent';
  await at.pass(2);
  assert.match(asking.warnings.splice(0).join(), /etcd is away; the cluster keeps running/);
  await at.settle(asking.end());
  assert.deepEqual(asking.warnings, []);
});
