import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';

import { slow, slowAfterFirst } from '../../../support/slow.ts';
import { hang, serviceOf, spread, withServers } from './cluster.ts';

const fail = (): never => assert.fail('no database');
const failureOf = (reply: unknown): Error | undefined =>
  reply === 'sorry' ? new Error('no database') : undefined;

const variant = slowAfterFirst();
for (const [fault, handler, abortMs] of [
  ['throws', fail, 1_000],
  ['replies with an error', () => 'sorry', 1_000],
  ['hangs until the timeout', hang, 1_000],
  ['hangs until its caller aborts', hang, 250],
] as const) {
  // @shows messages-15
  variant(`callAny() avoids a broken server until it succeeds: it ${fault}`, () =>
    withServers(['n1', 'n2', 'n3'], async (world) => {
      let [isBroken, count] = [true, 0];
      serviceOf(world, 'n4').serve(() => {
        count += 1;
        return isBroken ? handler() : 'n4';
      });
      const caller = serviceOf(world, 'n1', { failureOf });
      for (let at = 0; at < 100; at += 1) {
        const end = new AbortController();
        world.node('n1').db.node.clock.schedule(abortMs, () => end.abort());
        await caller.callAny(at, { timeoutMs: 300, signal: end.signal }).catch(() => undefined);
      }
      assert.equal(count, 5, 'in the rounds 1, 2, 4, 8 and 16');
      isBroken = false;
      await spread(world, 64);
      assert.deepEqual(await spread(world, 8), { n1: 2, n2: 2, n3: 2, n4: 2 });
    }),
  );
}

slow('the repeat of a call that has timed out goes to another server', () =>
  withServers(['n1', 'n2', 'n3'], async (world) => {
    serviceOf(world, 'n4').serve(hang);
    const call = (): Promise<string> => serviceOf(world, 'n1').callAny(0, { timeoutMs: 300 });
    const repeats: Promise<string>[] = [];
    const repeat = (): void => void repeats.push(call().catch(() => 'failed again'));
    for (let at = 0; at < 200; at += 1) {
      call().catch(repeat);
      await world.sleep(20 + (at % 7));
    }
    await world.sleep(1_000);
    const replies = await Promise.all(repeats);
    assert.ok(replies.length >= 3 && !replies.includes('failed again'), replies.join());
  }),
);

slow('a server that fails most calls at once gets no more than its share', () =>
  withServers([], async (world) => {
    let count = 0;
    const work = (): Promise<string> => world.sleep(500).then(() => 'done');
    for (const name of ['n1', 'n2', 'n3']) serviceOf(world, name).serve(work);
    serviceOf(world, 'n4').serve(() => ((count += 1) % 4 === 0 ? work() : fail()));
    await spread(world, 400, 1_000);
    assert.ok(count <= 100, `${count} of 400`);
  }),
);

slow('the failures of a server still count after another member has joined', () =>
  withServers(['n1'], async (world) => {
    serviceOf(world, 'n2').serve(fail);
    await spread(world, 40);
    await (await world.spawn()).db.joinNetwork('n');
    await world.sleep(2_000);
    assert.deepEqual(await spread(world, 8), { n1: 8 });
  }),
);

slow('calls still spread when all servers fail', () =>
  withServers([], async (world) => {
    for (const { name } of world.nodes) serviceOf(world, name).serve(fail);
    assert.deepEqual(await spread(world, 80), { ERR_CALL_FAILED: 80 });
    for (const { db } of world.nodes)
      assert.equal(db.stats().tables.counters['services.served'], 20);
  }),
);

slow('a handler that throws on purpose drives no calls to a server that hangs', () =>
  withServers([], async (world) => {
    serviceOf(world, 'n2').serve((at) => (Number(at) % 3 === 0 ? fail() : 'n2'));
    serviceOf(world, 'n3').serve(hang);
    const counts = await spread(world, 200, 5_000);
    assert.ok(counts['ERR_TIMEOUT']! <= 3, JSON.stringify(counts));
  }),
);

slow(
  'a reply that reports a failure arrives, and fails in the metrics and traces of both sides',
  (t) =>
    withServers([], async (world) => {
      const traced: string[] = [];
      const note = (event: unknown): void =>
        void traced.push((event as { error: Error }).error.message);
      for (const name of ['tracing:networkdb:call:error', 'tracing:networkdb:handle:error']) {
        subscribe(name, note);
        t.after(() => unsubscribe(name, note));
      }
      const service = serviceOf(world, 'n1', { failureOf });
      service.serve(String);
      for (const text of ['fine', 'sorry']) assert.equal(await service.call('n1', text), text);
      const { calls, handled } = world.node('n1').db.stats().tables.operations;
      assert.deepEqual([calls.ok, calls.failed, handled.ok, handled.failed], [1, 1, 1, 1]);
      assert.deepEqual(traced, ['no database', 's failed on n1: no database']);
    }),
);
