import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';

import type { GossipError, Network, Service } from '../../../../src/index.ts';
import { json, utf8 } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { talker, talkers } from '../../../support/channels.ts';
import { slow } from '../../../support/slow.ts';

type Any = Service<unknown, unknown>;

/** Runs a test with the service `s` of two members. */
async function withPair(run: (a: Any, b: Any, world: World) => Promise<void>): Promise<void> {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [a, b] = (await talkers(world)).map(({ node }) =>
      node.db.network('n')!.service('s', json()),
    );
    await run(a!, b!, world);
  });
}

/** The code of a failed call, its reason if it has one, and whether the handler may have run. */
async function outcome(call: Promise<unknown>): Promise<string> {
  const { code, fields } = (await call.then(
    () => assert.fail('it succeeded'),
    (e: unknown) => e,
  )) as GossipError;
  return [code, fields['reason'], fields['mayHaveRun']]
    .filter((x) => x !== undefined)
    .map(String)
    .join(' ');
}

const never = (): Promise<never> => new Promise(() => undefined);

slow('each call gets its own reply, of any size, from another member or this one', async () => {
  await withPair(async (a, b, world) => {
    for (const service of [a, b]) {
      service.serve(async (request, { from }) => {
        if (typeof request === 'number') await world.sleep(100 - request);
        return request === null ? undefined : [from, request];
      });
    }
    for (const member of ['n1', 'n2']) {
      const requests = [1, 2, 3, 'x'.repeat(500_000)];
      const replies = await Promise.all(requests.map((request) => a.call(member, request)));
      assert.deepEqual(
        replies,
        requests.map((request) => ['n1', request]),
      );
      assert.equal(await a.call(member, null), undefined);
    }
  });
});

test('a call that reaches no handler fails at once, and is safe to retry', async () => {
  await withPair(async (a, b, world) => {
    await world.sleep(2_000);
    const startedAt = world.now;
    assert.equal(await outcome(a.call('n9', 1)), 'ERR_CALL_REFUSED unknown false');
    assert.equal(await outcome(a.call('n1', 1)), 'ERR_CALL_REFUSED unserved false');
    const serving = new AbortController();
    b.serve(() => 1, { signal: serving.signal });
    assert.throws(() => b.serve(() => 2), { code: 'ERR_ARGUMENT_INVALID' });
    const texts = world
      .node('n1')
      .db.network('n')!
      .service('s', { request: utf8(), reply: json() });
    assert.equal(await texts.call('n2', '{}'), 1);
    assert.equal(await outcome(texts.call('n2', '{')), 'ERR_CALL_REFUSED unreadable false');
    serving.abort();
    assert.equal(await outcome(a.call('n2', 1)), 'ERR_CALL_REFUSED unserved false');
    assert.ok(world.now - startedAt < 100);
  });
});

/** Runs a test while n3 is inside `joinNetwork()`, which a member that does not answer keeps waiting. */
async function withJoiner(
  run: (network: Network, joining: Promise<Network>, world: World) => Promise<void>,
): Promise<void> {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [a, b] = await Promise.all([talker(world.node('n1')), talker(world.node('n2'))]);
    const network = a.node.db.network('n')!;
    b.node.pause(3_000);
    const joining = world.node('n3').db.joinNetwork('n');
    await world.until(() => network.peers().includes('n3'));
    await run(network, joining, world);
  });
}

// @shows messages-9
test('calls to a member that is joining wait for serve(), unless their caller gives up', async () => {
  await withJoiner(async (network, joining) => {
    const service = network.service('s', json());
    const caller = new AbortController();
    const replies = Promise.all([service.call('n3', 1), service.call('n3', 2)]);
    const cancelled = assert.rejects(service.call('n3', 'cancelled', { signal: caller.signal }));
    const unserved = outcome(network.service('other', json()).call('n3', 1));
    assert.equal(await outcome(service.call('n3', 'late', { timeoutMs: 200 })), 'ERR_TIMEOUT true');
    caller.abort();
    await cancelled;
    const ran: unknown[] = [];
    (await joining).service('s', json()).serve((request) => ran.push(request));
    assert.deepEqual(ran, []);
    assert.deepEqual([await service.call('n3', 3), await replies, ran], [3, [1, 2], [1, 2, 3]]);
    assert.equal(await unserved, 'ERR_CALL_REFUSED unserved false');
  });
});

slow('a member that is joining keeps 8 MiB of calls, and refuses the rest', async () => {
  await withJoiner(async (network, joining) => {
    const service = network.service('s', utf8());
    const kept = [1, 2].map(() => service.call('n3', 'x'.repeat(4_200_000)));
    assert.equal(await outcome(service.call('n3', 'x')), 'ERR_CALL_REFUSED unserved false');
    (await joining).service('s', utf8()).serve(() => 'ok');
    assert.deepEqual(await Promise.all(kept), ['ok', 'ok']);
  });
});

test("a handler's error reaches the caller with its name, message and code", async () => {
  await withPair(async (a, b) => {
    b.serve((request) => {
      if (request === 'big') return 1n;
      throw Object.assign(new RangeError('out of stock'), { code: 'SOLD_OUT' });
    });
    const { cause } = (await a.call('n2', 1).catch((error: unknown) => error)) as Error;
    const { name, message, code } = cause as Error & { code: string };
    assert.deepEqual([name, message, code], ['RangeError', 'out of stock', 'SOLD_OUT']);
    assert.equal(await outcome(a.call('n2', 'big')), 'ERR_CALL_FAILED true');
  });
});

test("the caller's timeout, signal and end abort the handler's signal", async () => {
  await withPair(async (a, b, world) => {
    const aborted: unknown[] = [];
    b.serve(async (request, { signal }) => {
      await once(signal, 'abort');
      aborted.push(request);
      return never();
    });
    assert.equal(await outcome(a.call('n2', 'timeout', { timeoutMs: 200 })), 'ERR_TIMEOUT true');
    const caller = new AbortController();
    const call = a.call('n2', 'signal', { signal: caller.signal });
    await world.sleep(50);
    caller.abort(new Error('enough'));
    await assert.rejects(call, { message: 'enough' });
    const last = assert.rejects(a.call('n2', 'end'), { code: 'ERR_CLOSED' });
    await world.sleep(50);
    await world.node('n1').stop();
    await last;
    await world.sleep(100);
    assert.deepEqual(aborted, ['timeout', 'signal', 'end']);
  });
});

test('a request that timed out before it left is never sent', async () => {
  await withPair(async (a, b, world) => {
    const seen: unknown[] = [];
    b.serve((request) => seen.push(request));
    world.clog(world.node('n1'), world.node('n2'), 300);
    assert.equal(await outcome(a.call('n2', 'early', { timeoutMs: 100 })), 'ERR_TIMEOUT false');
    await a.call('n2', 'late');
    assert.deepEqual(seen, ['late']);
  });
});

// @shows messages-13
test('a crash fails a running call as in doubt and later ones as safe, and none reaches the next process', async () => {
  await withPair(async (a, b, world) => {
    b.serve(never);
    const running = outcome(a.call('n2', 1));
    await world.sleep(50);
    const crashed = world.node('n2');
    crashed.crash();
    await world.sleep(20);
    const startedAt = world.now;
    assert.match(await outcome(a.call('n2', 2)), /^ERR_CALL_REFUSED \w+ false$/);
    assert.ok(world.now - startedAt < 500);
    const { node } = await talker(await world.restart(crashed));
    const seen: unknown[] = [];
    node.db
      .network('n')!
      .service('s', json())
      .serve((request) => seen.push(request));
    await a.call('n2', 3);
    assert.deepEqual([await running, seen], ['ERR_CALL_LOST true', [3]]);
  });
});

slow('a member refuses calls beyond what it may run at once', async () => {
  await withPair(async (a, b) => {
    b.serve(never);
    const request = 'x'.repeat(8_400_000);
    for (let i = 0; i < 8; i += 1) b.call('n2', request).catch(() => undefined);
    assert.equal(await outcome(a.call('n2', 1)), 'ERR_CALL_REFUSED busy false');
  });
});
