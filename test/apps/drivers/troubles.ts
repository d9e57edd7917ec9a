import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';

import type { App } from '../app.ts';
import { until } from '../app.ts';
import { untilBusIsRead } from './comparisons.ts';
import type { Trio } from './replica.ts';
import { Replica, ROLES } from './replica.ts';

/* What our drivers go through beyond the comparison: churn, a rolling deploy, and replicas that freeze, are killed or exit. */

const BATCH = 1_000;
/** Too long for the codec's cache of names. That has a limit, but would still be growing when the test ends. */
const TRIGGER_BYTES = 300;
/** For 10,000 subscriptions, so 200 bytes for each. */
const MAX_GROWTH_BYTES = 2_000_000;

/** Runs 10 batches after a warm-up, and checks that no heap has grown. @returns the growth of each */
async function withoutLeak(replicas: Replica[], batch: (round: number) => Promise<void>) {
  const heaps = () => Promise.all(replicas.map((each) => each.do<number>('node.heapBytes')));
  for (const round of [-2, -1]) await batch(round);
  const before = await heaps();
  for (let round = 0; round < 10; round += 1) await batch(round);
  const growth = (await heaps()).map((bytes, at) => bytes - before[at]!);
  assert.ok(Math.max(...growth) < MAX_GROWTH_BYTES, `the heaps grew by ${growth.join(' and ')}`);
  return growth;
}

export function churnSubscriptions({ a, b }: Trio): Promise<number[]> {
  return withoutLeak([a, b], async (round) => {
    const triggers = Array.from({ length: BATCH }, (_, at) =>
      `user/${round}/${at}`.padEnd(TRIGGER_BYTES, '.'),
    );
    await b.do('graphql.open', triggers);
    await a.do('graphql.publishEach', triggers);
    assert.equal(await b.do('graphql.finish'), BATCH);
  });
}

export function churnStreams({ a, b }: Trio): Promise<number[]> {
  return withoutLeak([a, b], async () => {
    assert.equal(await a.do('nest.sample', 'b.endless', BATCH), BATCH);
    await b.reaches(0, 'nest.openStreams');
  });
}

/** Replaces the replicas of `trio` one by one, while each in turn uses every driver. @returns the turns */
export async function deploy(app: App, trio: Trio): Promise<number> {
  await trio.a.do('cache.set', 'kept', 'through the deploy');
  for (const replica of [trio.a, trio.a]) await replica.do('throttler.get', 'three', 'eve');
  const blocked = () => trio.a.do<{ status: number }>('throttler.get', 'long-block', 'long-block');
  await until(
    () => 'a block',
    async () => (await blocked()).status === 429,
  );
  for (const replica of Object.values(trio)) await replica.do('graphql.subscribe', 'news', 'news');
  /** The first turn whose messages each replica must hear. */
  const firstTurns = new Map(Object.values(trio).map((replica) => [replica, 0]));
  let turn = 0;
  let running = Promise.resolve();
  const playTurn = async (at: number): Promise<void> => {
    const [replica, other] = [trio[ROLES[at % 3]!], ROLES[(at + 1) % 3]!];
    assert.deepEqual(await replica.do('nest.send', `${other}.count`, 3), [0, 1, 2]);
    assert.deepEqual(await replica.do('moleculer.call', `${other}.echo`, { at }), { at });
    assert.deepEqual(await replica.do('nest.send', 'everywhere', at), [at]);
    const reader = trio[other];
    await replica.do('cache.set', '/turn', at);
    await reader.reaches(at, 'cache.get', '/turn');
    await replica.do('nest.emit', 'created', at);
    await replica.do('graphql.publish', 'news', at);
    await replica.do('bento.set', 'first', `${at}`, at);
  };
  const assertHeardAll = async (replica: Replica, end: number): Promise<void> => {
    for (let at = firstTurns.get(replica)!; at < end; at += 1) {
      for (const what of ['created', 'news'])
        assert.equal((await replica.hears(what, at)).filter((each) => each === at).length, 1);
      if (ROLES[at % 3] !== replica.role) await replica.hears('invalidated', [`${at}`]);
    }
  };
  const ended = new AbortController();
  const load = async (): Promise<void> => {
    while (!ended.signal.aborted) {
      await (running = playTurn(turn++));
      await delay(20);
    }
  };
  const replace = async (): Promise<void> => {
    for (const [at, role] of ROLES.entries()) {
      const [old, next] = [trio[role], await Replica.start(app, role)];
      await next.do('graphql.subscribe', 'news', 'news');
      await next.do('moleculer.waitFor', ROLES);
      for (const replica of Object.values(trio)) await replica.reaches(2, 'moleculer.count', role);
      firstTurns.set(next, turn);
      trio[role] = next;
      const end = turn;
      await running;
      await assertHeardAll(old, end);
      // Servers share the requests, so some of these run at the old replica when it is told to stop.
      const caller = trio[ROLES[(at + 1) % 3]!];
      old.heard('began').splice(0);
      const slow = Array.from({ length: 24 }, () => caller.do('nest.send', `${role}.slow`, 1));
      await old.hears('began', role);
      assert.deepEqual(await old.child.stop('SIGTERM', 60_000), { code: 0, signal: null });
      assert.deepEqual((await Promise.all(slow)).flat(), Array(24).fill('done'));
      assert.equal(old.output, '');
    }
  };
  await Promise.all([load(), replace().finally(() => ended.abort())]);
  for (const replica of Object.values(trio)) await assertHeardAll(replica, turn);

  assert.equal(await trio.b.do('cache.get', 'kept'), 'through the deploy');
  const get = (path: string, user: string) =>
    trio.b.do<{ status: number; remaining: string }>('throttler.get', path, user);
  assert.equal((await get('three', 'eve')).remaining, '0');
  assert.equal((await get('long-block', 'long-block')).status, 429);
  return turn;
}

async function untilReported(at: Replica, from: Replica, to: Replica): Promise<void> {
  const losses = at.heard('lost') as { from: string; to: string }[];
  await until(
    () => `${at.role} to report a loss from ${from.role} to ${to.role}`,
    () => losses.some((loss) => loss.from === from.name && loss.to === to.name),
  );
}

/** Freezes `c` until the others count it as failed, so that it misses what they send. */
export async function freeze({ a, b, c }: Trio): Promise<void> {
  const caches = ['first', 'users', 'prefixed'];
  for (const name of caches) await c.do('bento.set', name, 'price', 'old');
  await untilBusIsRead(c, a, 'before the freeze');
  for (const replica of [a, c]) replica.heard('lost').splice(0);
  c.child.kill('SIGSTOP');
  let lostCall: Promise<unknown>;
  try {
    await until(
      () => 'the frozen replica to count as failed',
      async () => !(await a.do<unknown[]>('node.peers')).includes(c.name),
    );
    lostCall = a.do('moleculer.call', 'c.echo', { is: 'repeated' });
    for (const name of caches) await a.do('bento.set', name, 'price', 'new');
    await a.do('moleculer.addService', 'meanwhile');
    // Moleculer announces a service after a delay.
    await b.do('moleculer.waitFor', ['meanwhile']);
  } finally {
    c.child.kill('SIGCONT');
  }
  for (const replica of [a, c]) await untilReported(replica, a, c);
  for (const name of caches) await c.reaches(undefined, 'bento.get', name, 'price');
  await c.do('moleculer.waitFor', ['meanwhile']);
  // The call has no timeout. The transporter rejects it, and the broker's retry succeeds.
  assert.deepEqual(await lostCall, { is: 'repeated' });
  await a.reaches([1], 'nest.send', 'c.echo', 1);
}

/** Freezes `to` until it counts as failed and has missed a packet of Moleculer. */
async function losePacket(from: Replica, to: Replica): Promise<void> {
  to.child.kill('SIGSTOP');
  try {
    await until(
      () => 'the frozen replica to count as failed',
      async () => !(await from.do<unknown[]>('node.peers')).includes(to.name),
    );
    await from.do('moleculer.broadcast', 'lost');
  } finally {
    to.child.kill('SIGCONT');
  }
  for (const replica of [from, to]) await untilReported(replica, from, to);
}

/** `b` misses a packet while it reads streams from `a`. */
export async function breakDownloads({ a, b }: Trio): Promise<void> {
  await b.do('moleculer.beginDownloads', 'a.endless');
  await losePacket(a, b);
  await b.hears('downloaded', 'RequestRejectedError');
  assert.equal(await b.do('moleculer.call', 'a.echo', 'alive'), 'alive');
}

/** `c` misses a packet while it uploads to `a`, and then stops. */
export async function breakUpload({ a, c }: Trio): Promise<void> {
  await c.do('moleculer.beginUpload', 'a.save');
  await a.hears('upload', 'began');
  await losePacket(a, c);
  await c.hears('uploaded', 'RequestRejectedError');
  // From these chunks Moleculer makes a stream that no handler sees, and destroys it when their sender goes.
  await c.do('moleculer.endUpload');
  assert.equal(await c.do('moleculer.call', 'a.echo', 'alive'), 'alive');
  await c.child.stop('SIGTERM', 60_000);
  await a.reaches(0, 'moleculer.count', 'c');
  assert.deepEqual(a.heard('upload'), ['began', 'closed']);
}

/** `a` emits events, closes its Nest client, and exits without stopping its node. */
export async function exit({ a, b }: Trio): Promise<void> {
  const sent = Array.from({ length: 100 }, (_, at) => at);
  await assert.rejects(a.do('nest.emitAndExit', sent.length), /has ended/);
  assert.deepEqual(await b.hears('parting', sent.at(-1)), sent);
}

/** Kills `c` while calls wait for it. */
export async function kill({ a, b, c }: Trio): Promise<void> {
  const stream = a.do('nest.send', 'c.endless', 1);
  await c.reaches(1, 'nest.openStreams');
  const served = c.do('nest.send', 'b.endless', 1).catch(() => undefined);
  await b.reaches(1, 'nest.openStreams');
  const call = a.do<{ name: string }>('moleculer.call', 'c.hang', {}, 25_000);
  await c.hears('hanging', 'c');
  a.heard('lost').splice(0);
  await c.child.stop('SIGKILL');

  await a.do('graphql.publish', 'news', 'after the kill');
  await a.do('nest.emit', 'created', 'after the kill');
  for (const what of ['news', 'created']) await b.hears(what, 'after the kill');
  await untilBusIsRead(a, b, 'after the kill');
  assert.equal((await a.do<{ status: number }>('throttler.get', 'three', 'fay')).status, 200);
  await b.do('graphql.subscribe', 'later', 'later');
  await a.do('graphql.publish', 'later', 1);
  await b.hears('later', 1);

  assert.deepEqual(await stream, ['first', { error: 'ERR_CALL_LOST' }]);
  assert.equal((await call).name, 'RequestRejectedError');
  await untilReported(a, a, c);
  await Promise.all([served, b.reaches(0, 'nest.openStreams')]);
  for (const data of [1, 2, 3])
    assert.deepEqual(await a.do('nest.send', 'everywhere', data), [data]);
}
