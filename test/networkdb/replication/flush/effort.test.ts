// A flush waits and works no more than it must, and leaves nothing running when it ends.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../../src/codec/index.ts';
import type { Task } from '../../../../src/networkdb/replication/flush/confirmations.ts';
import { flush } from '../../../../src/networkdb/replication/flush/flush.ts';
import type { FakeClusterOptions } from '../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import { IdleMember } from './idle-member.ts';

const TASK: Task = {
  network: 'prod',
  scope: {},
  members: () => ['b'],
  onProgress: () => undefined,
  onLeft: () => undefined,
};

/** Two members, of which `a` has written a key. */
function pair(options: FakeClusterOptions = {}) {
  const cluster = new FakeCluster({ ...options, tables: { bulkSyncIntervalMs: false } });
  const [a, b] = cluster.startOn('prod', ['a', 'b']);
  assert.ok(a && b);
  const write = (table = 't', value = 'value'): unknown =>
    a.engine.writer.set({ keyspace: asKeyspace('prod'), table, key: 'key' }, encode(value));
  write();
  /** Runs a confirmation on `a` for a while, and returns its outcome on `b`. */
  const confirm = (task: Partial<Task> = {}, forMs = 500): string | undefined => {
    const confirmation = a.engine.confirmations.create({ ...TASK, ...task });
    confirmation.start();
    cluster.clock.runFor(forMs);
    confirmation.stop();
    return confirmation.outcomes.get('b');
  };
  const reconciliations = (): number => a.engine.stats().counters['tables.audits'] ?? 0;
  return { cluster, a, b, write, confirm, reconciliations };
}

test('a flush that has resolved or was aborted leaves no timer', async () => {
  const { clock, engine } = new IdleMember();
  const timers = clock.pendingCount;
  await flush(engine, 'prod');
  assert.equal(clock.pendingCount, timers);
  const controller = new AbortController();
  const flushed = flush(engine, 'prod', { members: 1, signal: controller.signal });
  controller.abort(new Error('enough'));
  await assert.rejects(flushed, /enough/);
  assert.equal(clock.pendingCount, timers);
});

test('news of a network reaches its running confirmations only, and leaving it ends them', () => {
  const { clock, engine } = new IdleMember();
  const calls: string[] = [];
  const start = (name: string, network: string) => {
    const confirmation = engine.confirmations.create({
      ...TASK,
      network,
      onProgress: () => calls.push(name),
      onLeft: () => calls.push(`${name} left`),
    });
    confirmation.start();
    return confirmation;
  };
  start('stopped', 'prod').stop();
  start('running', 'prod');
  const elsewhere = start('elsewhere', 'other');
  calls.length = 0;
  engine.confirmations.reconsider('prod');
  engine.confirmations.leaveNetwork('prod');
  elsewhere.stop();
  clock.runFor(5_000);
  assert.deepEqual(calls, ['running', 'running left']);
});

test('a flush asks a new member for its networks at once', async () => {
  const { cluster, a } = pair();
  cluster.introduce(a, cluster.start('elsewhere'));
  const flushed = flush(a.engine, 'prod');
  cluster.clock.runFor(1_000);
  assert.ok((await flushed).tookMs < 50);
});

test('a flush goes on without a joiner that has sent no promise unasked, and does not reconcile with it', async () => {
  const { cluster, a, b, reconciliations } = pair();
  b.engine.joinBarrier.own.begin('prod', (_, done) => done());
  const flushed = flush(a.engine, 'prod');
  cluster.clock.runFor(1_000);
  assert.deepEqual([(await flushed).missing, reconciliations()], [['b'], 0]);
});

test('a member whose answers are slow gets no second reconciliation meanwhile', () => {
  const { confirm, reconciliations } = pair({ delayMs: 30 });
  assert.deepEqual([confirm({ scope: 'lasting' }), reconciliations()], ['holds', 1]);
});

test('a reconciliation of all tables saves the reconciliation of a single one', () => {
  const { confirm, reconciliations } = pair();
  confirm();
  assert.deepEqual([confirm({ scope: { tables: ['t'] } }), reconciliations()], ['holds', 1]);
});

test('a member that is leaving is no holder, although it has passed a reconciliation', () => {
  const { b, confirm } = pair();
  assert.equal(confirm(), 'holds');
  b.engine.state.life.hasLeft = true;
  assert.equal(confirm(), 'leaving');
});

test('a member that returns after a failure may be a new process, so its outcome ends before it announces itself', () => {
  const { cluster, a } = pair();
  const confirmation = a.engine.confirmations.create(TASK);
  confirmation.start();
  cluster.clock.runFor(500);
  assert.equal(confirmation.outcomes.get('b'), 'holds');
  const { nodes, replica } = a.engine.state;
  replica.fail(nodes.get('b')!);
  replica.activate(nodes.get('b')!);
  assert.equal(confirmation.outcomes.get('b'), undefined);
  cluster.clock.runFor(1_000);
  assert.equal(confirmation.outcomes.get('b'), 'holds');
});

test('a flush asks for one acknowledgement, however many tables earlier flushes have confirmed', (t) => {
  const { a, write, confirm } = pair();
  for (let at = 0; at < 10; at += 1) write(`table-${at}`, 'x'.repeat(3_000));
  confirm();
  const acks = t.mock.method(a.engine.router.outboxes.of('prod', 'b'), 'expect');
  assert.deepEqual([confirm(), acks.mock.callCount()], ['holds', 1]);
});

test('a flush without links leaves no query open for long', (t) => {
  const { a, b, cluster, confirm } = pair({ links: false });
  const { client } = a.engine.repairs;
  const open = client.open.bind(client);
  const cancels: { mock: { callCount(): number } }[] = [];
  client.open = (onAnswer) => {
    const query = open(onAnswer);
    cancels.push(t.mock.method(query, 'cancel'));
    return query;
  };
  b.kill();
  assert.equal(confirm(), undefined);
  cluster.clock.runFor(5_000);
  assert.ok(cancels.length > 0 && cancels.every(({ mock }) => mock.callCount() > 0));
});
