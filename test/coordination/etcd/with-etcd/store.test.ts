import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';

import { EtcdClient } from '../../../../src/coordination/etcd/grpc/client.ts';
import { Etcd } from '../../../../src/coordination/etcd/etcd.ts';
import { follow } from '../../../../src/coordination/etcd/follow.ts';
import type { Term } from '../../../../src/coordination/etcd/index.ts';
import { etcd } from '../../../../src/coordination/etcd/index.ts';
import { NetworkDB } from '../../../../src/index.ts';
import type { GossipError } from '../../../../src/runtime/index.ts';
import { utf8 } from '../../../../src/runtime/index.ts';
import { nodeClock, nodeRandom } from '../../../../src/runtime/node/index.ts';
import { runReal } from '../../../support/drivers.ts';
import { EtcdServer } from '../../../support/etcd/etcd-server.ts';
import { withEtcd } from '../../../support/etcd/with-etcd.ts';

/*
 * Kills, freezes, wipes and compacts a real etcd. These tests check outcomes only;
 * test/coordination/etcd/cluster.test.ts checks the timing in virtual time.
 */

function storeAt(t: TestContext, url: string | readonly string[]): Etcd {
  const store = etcd(url);
  t.after(() => store.close());
  return store;
}

async function join(t: TestContext, store: Etcd, nodeName: string): Promise<NetworkDB> {
  const local = { bindAddress: '127.0.0.1', bindPort: 0, profile: 'local' } as const;
  const db = await NetworkDB.create({ nodeName, ...local });
  t.after(() => db.close());
  await db.join(store.seeds({ heartbeatMs: 500, ttlMs: 2_000 }));
  return db;
}

async function put(server: EtcdServer, key: string, value: string): Promise<bigint> {
  const rpc = new EtcdClient(nodeClock(), { endpoints: [server.url] });
  const put = { key: utf8(key), value: utf8(value) };
  const { header } = await rpc.call('txn', { success: [{ put }] });
  rpc.close();
  return header?.revision ?? 0n;
}

withEtcd(
  'nodes find each other through etcd, survive its outage, and register again after a wipe',
  async (t) => {
    const server = await EtcdServer.start(t);
    const store = storeAt(t, server.url);
    const nodes = await Promise.all(['a', 'b', 'c'].map((name) => join(t, store, name)));
    const isWhole = (): boolean => nodes.every((db) => db.members().length === 3);
    await runReal(isWhole);
    await server.kill();
    await assert.rejects(store.nodes(), { code: 'ERR_STORE_UNREACHABLE' });
    assert.ok(isWhole());
    server.wipe();
    server.run();
    await server.ready();
    await untilStatus(store, 'a up, b up, c up');
    assert.ok(isWhole());

    await nodes[1]?.leave();
    await untilStatus(store, 'a up, b down, c up');
    assert.equal(await store.forget('c'), false);
    assert.equal(await store.forget('b'), true);
    await untilStatus(store, 'a up, c up');
    assert.match(
      String(await store.nodes()),
      /^NAME +STATUS +ROLE +LEADER OF +ADDRESS +SINCE\na +up +member/,
    );
  },
);

async function untilStatus(store: Etcd, expected: string): Promise<void> {
  const end = performance.now() + 20_000;
  for (;;) {
    const found = [...(await store.nodes())]
      .map(({ name, status }) => `${name} ${status}`)
      .join(', ');
    if (found === expected) return;
    assert.ok(performance.now() < end, found);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

withEtcd('follow survives an etcd restart and a freeze', async (t) => {
  const server = await EtcdServer.start(t);
  const store = storeAt(t, server.url);
  const seen: string[] = [];
  const watching = async (): Promise<void> => {
    for await (const values of store.follow('shop/')) {
      seen.push([...values].map(([key, value]) => `${key}=${value}`).join());
    }
  };
  const ended = watching().catch((error: unknown) => (error as { code: string }).code);
  await runReal(() => seen.length === 1);
  await put(server, 'shop/a', '1');
  await put(server, 'shopping', 'no');
  await runReal(() => seen.at(-1) === 'a=1');
  await server.kill();
  server.run();
  await server.ready();
  await put(server, 'shop/b', '2');
  await runReal(() => seen.at(-1) === 'a=1,b=2');
  server.freeze();
  await new Promise((resolve) => setTimeout(resolve, 200));
  server.thaw();
  await put(server, 'shop/a', '3');
  await runReal(() => seen.at(-1) === 'a=3,b=2');
  assert.deepEqual(seen, ['', 'a=1', 'a=1,b=2', 'a=3,b=2'], 'each state should be reported once');
  store.close();
  assert.equal(await ended, undefined);
  await assert.rejects(store.nodes(), { code: 'ERR_CLOSED' });
});

withEtcd(
  'a watch that starts in compacted history is cancelled, and the prefix is listed again',
  async (t) => {
    const server = await EtcdServer.start(t);
    const client = new EtcdClient(nodeClock(), { endpoints: [server.url] });
    t.after(() => client.close());
    await put(server, 'shop/a', '1');
    const cancelled: bigint[] = [];
    let isFirst = true;
    // Between the listing and the watch, write and compact past the watch's start revision.
    const rpc = {
      call: client.call.bind(client),
      close: () => undefined,
      watch: async function* (request: Parameters<EtcdClient['watch']>[0], signal: AbortSignal) {
        if (isFirst) {
          await put(server, 'shop/b', '2');
          const revision = await put(server, 'shop/c', '3');
          await client.call('compact', { revision });
        }
        isFirst = false;
        for await (const answer of client.watch(request, signal)) {
          if (answer.canceled) cancelled.push(answer.compactRevision);
          yield answer;
        }
      },
    };
    const stop = new AbortController();
    const parts = { rpc, clock: nodeClock(), random: nodeRandom(), onProblem: () => undefined };
    const sizes: number[] = [];
    for await (const { size } of follow(parts, 'shop/', stop.signal)) {
      sizes.push(size);
      if (size === 3) stop.abort();
    }
    assert.deepEqual(sizes, [1, 3]);
    assert.equal(cancelled.length, 1);
  },
);

withEtcd('two candidates lead in turn, with increasing fencing tokens', async (t) => {
  const server = await EtcdServer.start(t);
  const terms: { name: string; term: Term }[] = [];
  const stops = new Map<string, AbortController>();
  const campaigns = ['a', 'b'].map(async (name) => {
    const stop = new AbortController();
    stops.set(name, stop);
    const store = storeAt(t, server.url);
    for await (const term of store.lead('jobs', { as: name, ttlMs: 2_000, signal: stop.signal })) {
      terms.push({ name, term });
      await new Promise((resolve) => term.signal.addEventListener('abort', resolve));
    }
  });
  await runReal(() => terms.length === 1);
  const [first] = terms;
  stops.get(first?.name ?? '')?.abort();
  await runReal(() => terms.length === 2);
  const [, second] = terms;
  assert.notEqual(second?.name, first?.name);
  assert.ok((second?.term.revision ?? 0n) > (first?.term.revision ?? 0n));

  // A leader that cannot reach etcd steps down.
  server.freeze();
  await runReal(() => second?.term.signal.aborted === true);
  server.thaw();
  await runReal(() => terms.length === 3);
  for (const stop of stops.values()) stop.abort();
  await Promise.all(campaigns);
});

withEtcd('leader() follows an office from one candidate to the next', async (t) => {
  const server = await EtcdServer.start(t);
  const [observer, store] = [storeAt(t, server.url), storeAt(t, server.url)];
  for (const name of ['a', 'b']) {
    for await (const term of store.lead('jobs', { as: name })) {
      await runReal(() => observer.leader('jobs') === name);
      assert.deepEqual([term.signal.aborted, observer.leader('job')], [false, undefined]);
      break;
    }
    await runReal(() => observer.leader('jobs') === undefined);
  }
  observer.close();
  assert.throws(() => observer.leader('jobs'), { code: 'ERR_CLOSED' });
});

withEtcd('locks take turns, and work that blocks past its lease is told so', async (t) => {
  const server = await EtcdServer.start(t);
  const [a, b] = [storeAt(t, server.url), storeAt(t, server.url)];
  let running = 0;
  const work = async (): Promise<number> => {
    const atOnce = (running += 1);
    await a.nodes();
    running -= 1;
    return atOnce;
  };
  const turns = [a, b, a].map((store) => store.withLock('migration', work));
  assert.deepEqual(await Promise.all(turns), [1, 1, 1]);
  const block = (): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_100);
  await assert.rejects(a.withLock('migration', block, { ttlMs: 2_000 }), { code: 'ERR_LOCK_LOST' });
  assert.equal(await b.withLock('migration', work), 1);
});

withEtcd('waitMs limits only the wait for a lock, and a nested call is warned of', async (t) => {
  const server = await EtcdServer.start(t);
  const [a, b] = [storeAt(t, server.url), storeAt(t, server.url)];
  const printed = t.mock.method(process, 'emitWarning', () => undefined);
  const isTaken = (error: GossipError): boolean =>
    error.code === 'ERR_TIMEOUT' && error.fields['isTaken'] === true;
  const work = async ({ signal }: Term): Promise<boolean> => {
    for (const waitMs of [0, 300])
      await assert.rejects(
        b.withLock('job', () => assert.fail('it runs'), { waitMs }),
        isTaken,
      );
    return signal.aborted;
  };
  assert.equal(await a.withLock('job', work, { waitMs: 0 }), false);
  const texts = printed.mock.calls.map((call) => String(call.arguments[0]));
  assert.equal(texts.filter((text) => text.includes('lock job inside')).length, 2);
  // Of calls that try at once, exactly one wins: it holds the lock until the others have given up.
  const stores = [a, b, storeAt(t, server.url), storeAt(t, server.url)];
  let refusals = 0;
  const hold = (): Promise<unknown> => runReal(() => refusals === stores.length - 1);
  const tries = stores.map((store) =>
    store.withLock('job', hold, { waitMs: 0 }).catch((error: unknown) => {
      refusals += Number(isTaken(error as GossipError));
    }),
  );
  await Promise.all(tries);
  assert.equal(refusals, stores.length - 1);
  assert.equal(await b.withLock('job', () => 'free again', { waitMs: 0 }), 'free again');
});

withEtcd(
  'short locks and terms that overlap in one process all succeed at the first try',
  async (t) => {
    const server = await EtcdServer.start(t);
    const problems: string[] = [];
    const rpc = new EtcdClient(nodeClock(), { endpoints: [server.url] });
    const store = new Etcd({
      ...{ rpc, clock: nodeClock(), random: nodeRandom(), today: Date.now, prefix: 'networkdb/' },
      onProblem: (error) => problems.push(String(error)),
    });
    t.after(() => store.close());
    // A term that ends at once cancels requests that it has only just begun.
    const leadBriefly = async (office: string): Promise<void> => {
      const terms = store.lead(office, { as: 'a' })[Symbol.asyncIterator]();
      await terms.next();
      await terms.return?.();
    };
    const end = performance.now() + 3_000;
    do {
      const calls = Array.from({ length: 8 }, (_, at) => [
        store.withLock(`lock-${at}`, () => undefined),
        leadBriefly(`office-${at}`),
      ]);
      await Promise.all(calls.flat());
    } while (performance.now() < end);
    // A busy machine can make etcd late, but does not end its connections.
    assert.deepEqual(
      problems.filter((text) => !/in time|timed out/.test(text)),
      [],
    );
  },
);

withEtcd('a lock name is refused if etcd finds it too large, and only then', async (t) => {
  const lock = (store: Etcd, bytes: number): Promise<string> =>
    store.withLock('x'.repeat(bytes), () => 'done');
  const usual = storeAt(t, (await EtcdServer.start(t)).url);
  // etcd itself refuses the first size, and its gRPC server the second.
  for (const bytes of [800_000, 3_000_000])
    await assert.rejects(lock(usual, bytes), { code: 'ERR_STORE_FAILED', message: /too large/ });
  assert.equal(await lock(usual, 750_000), 'done');
  const roomy = await EtcdServer.start(t, undefined, ['--max-request-bytes', '2000000']);
  assert.equal(await lock(storeAt(t, roomy.url), 800_000), 'done');
});

withEtcd('every lock whose key is deleted during the work is reported as lost', async (t) => {
  const server = await EtcdServer.start(t);
  const store = storeAt(t, server.url);
  const operator = new EtcdClient(nodeClock(), { endpoints: [server.url] });
  t.after(() => operator.close());
  const locks = Array.from({ length: 24 }, (_, at) => {
    const remove = { delete: { key: utf8(`networkdb/leader/job-${at}`) } };
    const locked = store.withLock(`job-${at}`, () => operator.call('txn', { success: [remove] }));
    return assert.rejects(locked, { code: 'ERR_LOCK_LOST' });
  });
  await Promise.all(locks);
});
