import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';

import { json, Network } from '../../../../src/networkdb/index.ts';
import { readBytes } from '../../../../src/networkdb/replica/watch/change.ts';
import type { BatchOptions, Change, Watch } from '../../../../src/networkdb/index.ts';
import type { FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import { slow } from '../../../support/slow.ts';
import type { Pair } from './pair.ts';
import { pair } from './pair.ts';

/*
 * Watch delivery: batching, slicing and termination.
 */

/** Exposes the value of a promise once it has resolved. */
function peek<R>(promise: Promise<R>): { value: R | undefined } {
  const seen: { value: R | undefined } = { value: undefined };
  promise.then((value) => (seen.value = value)).catch(() => undefined);
  return seen;
}

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

const keysOf = (batch: readonly Change<string>[] | undefined): string[] =>
  (batch ?? []).map((change) => ('key' in change ? change.key : change.kind));

test('a batch is delivered when it is full or its delay expires', async () => {
  const { cluster, ours, theirs } = pair();
  const watch = theirs.watch({ batch: { max: 3, ms: 100 } });
  const first = watch.next();
  const early = peek(first);
  for (let i = 0; i < 4; i += 1) ours.set(`k${i}`, 'v');
  cluster.clock.runUntil(() => watch.bufferedCount > 0, 1_000);
  await settled();
  assert.equal(early.value?.value?.length, 3);
  const second = watch.next();
  const late = peek(second);
  cluster.clock.runFor(98);
  await settled();
  assert.equal(late.value, undefined);
  cluster.clock.runFor(20);
  const keys = [...keysOf((await first).value), ...keysOf((await second).value)];
  assert.deepEqual(keys.sort(), ['k0', 'k1', 'k2', 'k3']);
  await watch.return();
});

test('the batch delay starts when the first change becomes available', async () => {
  const { cluster, ours, theirs } = pair();
  const watch = theirs.watch({ batch: { max: 10, ms: 500 } });
  ours.set('k', 'v');
  cluster.clock.runFor(2_000);
  // The change has already waited longer than the delay, so it is delivered immediately.
  assert.deepEqual(keysOf((await watch.next()).value), ['k']);
  await watch.return();
});

test('batches include the initial entries in key order, and the remainder on close', async () => {
  const { cluster, b, ours, theirs } = pair();
  for (const key of ['c', 'a', 'b']) ours.set(key, 'v');
  cluster.clock.runFor(100);
  const watch = theirs.watch({ batch: { max: 2 } });
  assert.deepEqual(keysOf((await watch.next()).value), ['a', 'b']);
  const rest = watch.next();
  ours.set('d', 'v');
  cluster.clock.runFor(50);
  b.engine.stop();
  assert.deepEqual(keysOf((await rest).value), ['c', 'd']);
  assert.equal((await watch.next()).done, true);
});

test('a batch with zero delay holds the changes already buffered', async () => {
  const { cluster, ours, theirs } = pair();
  const watch = theirs.watch({ batch: { ms: 0 } });
  for (const key of ['a', 'b']) ours.set(key, 'v');
  cluster.clock.runFor(50);
  const batch = (await watch.next()).value;
  assert.deepEqual(keysOf(batch).sort(), ['a', 'b']);
  assert.ok(Object.isFrozen(batch));
  await watch.return();
});

slow('a watch yields to the event loop after 128 changes, also in batch mode', async () => {
  const { cluster, ours, theirs } = pair();
  for (let i = 0; i < 300; i += 1) ours.set(`k${i}`, 'v');
  cluster.clock.runFor(1_000);
  const counts: number[] = [];
  const watch = theirs.watch();
  let count = 0;
  const reading = (async () => {
    for await (const change of watch) {
      assert.equal(change.kind, 'create');
      count += 1;
      if (count === 300) break;
    }
  })();
  while (count < 300) {
    for (let i = 0; i < 3; i += 1) await settled();
    counts.push(count);
    cluster.clock.runFor(0);
  }
  await reading;
  assert.deepEqual(counts, [128, 256, 300]);
  const batches = theirs.watch({ batch: { max: 300 } });
  const all = batches.next();
  const seen = peek(all);
  await settled();
  assert.equal(seen.value, undefined);
  assert.equal((await settling(cluster, all)).value?.length, 300);
  await batches.return();
});

async function settling<R>(cluster: FakeCluster, promise: Promise<R>): Promise<R> {
  const seen = peek(promise);
  for (let i = 0; i < 100 && seen.value === undefined; i += 1) {
    await settled();
    cluster.clock.runFor(0);
  }
  return promise;
}

/** The ways to end a watch while a read is pending. */
const ENDINGS: Readonly<Record<string, (o: Pair & Ending) => unknown>> = {
  return: ({ watch }) => watch.return(),
  throw: ({ watch }) => assert.rejects(watch.throw(new Error('mine')), { message: 'mine' }),
  dispose: ({ watch }) => watch[Symbol.asyncDispose](),
  abort: ({ controller }) => {
    controller.abort(new Error('enough'));
  },
  close: ({ b }) => {
    b.engine.stop();
  },
};

type AnyWatch = Pick<
  Watch<unknown>,
  'next' | 'return' | 'throw' | 'bufferedCount' | typeof Symbol.asyncDispose
>;

interface Ending {
  readonly watch: AnyWatch;
  readonly controller: AbortController;
}

for (const [how, end] of Object.entries(ENDINGS)) {
  for (const batch of [undefined, { max: 5, ms: 5_000 }] as (BatchOptions | undefined)[]) {
    const form = batch === undefined ? 'one by one' : 'in batches';
    // @shows reads-8
    test(`a watch ${form} that ends by ${how} leaves nothing behind`, async () => {
      const nodes = pair();
      const { cluster, b, ours, theirs } = nodes;
      const controller = new AbortController();
      const { signal } = controller;
      const watch: AnyWatch =
        batch === undefined ? theirs.watch({ signal }) : theirs.watch({ signal, batch });
      if (batch !== undefined) ours.set('k', 'v');
      const waiting = watch.next();
      const outcome = waiting.then(
        (result) => (result.done === true ? 'done' : 'value'),
        (error: unknown) => (error as Error).message,
      );
      cluster.clock.runFor(50);
      assert.equal(b.engine.stats().watchers, 1);
      assert.equal(getEventListeners(signal, 'abort').length, 1);
      const before = cluster.clock.pendingCount;
      await end({ ...nodes, watch, controller });
      // Only close delivers a partial batch.
      const whole = how === 'close' && batch !== undefined ? 'value' : 'done';
      assert.equal(await outcome, how === 'abort' ? 'enough' : whole);
      assert.equal(b.engine.stats().watchers, 0);
      assert.equal(getEventListeners(signal, 'abort').length, 0);
      if (how !== 'close') {
        assert.equal(before - cluster.clock.pendingCount, batch === undefined ? 0 : 1);
      }
      ours.set('later', 'v');
      cluster.clock.runFor(50);
      assert.deepEqual(await watch.next(), { done: true, value: undefined });
      assert.equal(watch.bufferedCount, 0);
    });
  }
}

test('await using ends the watch', async () => {
  const { b, theirs } = pair();
  {
    await using watch = theirs.watch();
    assert.ok(watch);
    assert.equal(b.engine.stats().watchers, 1);
  }
  assert.equal(b.engine.stats().watchers, 0);
});

test('invalid watch options are rejected', () => {
  const { b, theirs } = pair();
  const odd = <T>(value: unknown): T => value as T;
  const isInvalid = { code: 'ERR_ARGUMENT_INVALID' };
  for (const options of [
    null,
    { buffer: 0 },
    { buffer: 1.5 },
    { overflow: 'error' },
    { local: 1 },
    { prefix: 5 },
    { batch: null },
    { batch: { max: 0 } },
    { batch: { max: 65_537 } },
    { batch: { ms: -1 } },
    { batch: { ms: 60_001 } },
    { signal: {} },
    { overlow: 'resync' },
    { batch: { size: 5 } },
  ]) {
    assert.throws(() => theirs.watch(odd(options)), isInvalid, JSON.stringify(options));
  }
  assert.throws(() => b.engine.state.watches.open({ network: odd(5) }, readBytes), isInvalid);
  assert.throws(() => b.watch({ table: odd(5) }), isInvalid);
  assert.equal(b.engine.stats().watchers, 0);
});

test('a write from onUnreadable reaches other watches once, after the change that caused it', async () => {
  const { a } = pair();
  const network = new Network(a.engine, 'other');
  const raw = network.table('t');
  const onUnreadable = (): void => raw.set('note', Buffer.from('1'));
  void network.table('t', json(), { onUnreadable }).watch({ local: true }).next();
  const watch = raw.watch({ local: true });
  raw.set('bad', Buffer.from('{'));
  a.engine.stop();
  const keys: string[] = [];
  for await (const change of watch) keys.push('key' in change ? change.key : change.kind);
  assert.deepEqual(keys, ['bad', 'note']);
});

test('a watch keeps its order when its own onUnreadable repairs a buffered value', async () => {
  const { a } = pair();
  const network = new Network(a.engine, 'other');
  const raw = network.table('t');
  const onUnreadable = (): void => raw.set('k', Buffer.from('2'));
  const watch = network.table('t', json(), { onUnreadable }).watch({ local: true });
  raw.set('k', Buffer.from('1'));
  raw.set('k', Buffer.from('{'));
  const reads = [watch.next(), watch.next(), watch.next()];
  a.engine.stop();
  const kinds = (await Promise.all(reads)).map(({ value }) => value?.kind);
  assert.deepEqual(kinds, ['create', 'delete', 'create']);
});
