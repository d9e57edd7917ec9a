import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network } from '../../../src/index.ts';
import { json, NetworkDB } from '../../../src/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { createMemoryRuntime, simulate } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

const ORDERED = { afterWrites: true };

/** Notes each key that a message names, with a mark if the table lacks it. */
function hear(network: Network): string[] {
  const heard: string[] = [];
  network
    .channel('c', json<string>())
    .subscribe(({ message }) => heard.push(found(network, message)));
  return heard;
}

const found = (network: Network, key: string): string =>
  network.table('t', json()).has(key) ? key : `${key} early`;

function announce(network: Network, key: string, value: unknown = 1): Promise<void> {
  network.table('t', json()).set(key, value);
  return network.channel('c', json(), ORDERED).publish(key);
}

/** A member that hears the channel, and whose service replies with a key that it has just written. */
async function member(node: SimNode) {
  const network = await node.db.joinNetwork('n');
  const lost: string[] = [];
  node.db.on('messagesLost', ({ to, reason }) => lost.push(`${to} ${reason}`));
  const [table, service] = [
    network.table('t', json()),
    network.service('s', json<string>(), ORDERED),
  ];
  const serving = new AbortController();
  service.serve(
    (key) => {
      table.set(`re ${key}`, 1);
      if (key === 'throw') throw new Error('on purpose');
      return found(network, key).padEnd(key === 'large' ? 9_000 : 0);
    },
    { signal: serving.signal },
  );
  const count = (name: 'tables.audits' | 'tables.sent.overLinks'): number =>
    node.db.stats().tables.counters[name] ?? 0;
  return { node, network, table, service, serving, lost, count, heard: hear(network) };
}

type Member = Awaited<ReturnType<typeof member>>;

async function withMembers(
  run: (members: [Member, Member, Member, ...Member[]], world: World) => Promise<void>,
  nodes = 3,
): Promise<void> {
  await simulate({ seed: 1, nodes, network: { latencyMs: 1, jitterMs: 0.5 } }, async (world) => {
    const members = await Promise.all(world.nodes.map(member));
    await world.sleep(3_000);
    await run(members as never, world);
  });
}

// @shows messages-7
slow(
  "with afterWrites, a message, a request and a reply follow their sender's writes",
  async () => {
    await withMembers(async ([a, b, c], world) => {
      const keys = Array.from({ length: 20 }, (_, at) => `k${at}`);
      for (const [at, key] of keys.entries()) {
        await announce(a.network, key, 'x'.repeat(at === 7 ? 100_000 : 1));
        await world.sleep(at < 5 ? 300 : 1);
      }
      for (const key of ['small', 'large', 'throw']) {
        b.table.set(key, 1);
        assert.equal((await b.service.call('n3', key).catch(() => 'throw')).trim(), key);
        assert.ok(b.table.has(`re ${key}`));
      }
      assert.deepEqual([b.heard, c.heard, a.lost], [keys, keys, []]);
    });
  },
);

// @shows messages-7
test('what cannot follow its writes is reported as lost or fails, and never arrives early', async () => {
  await withMembers(async ([a], world) => {
    const full = await member(await world.spawn({ config: { limits: { maxEntries: 2 } } }));
    for (const key of ['x', 'y']) a.table.set(key, 1);
    await world.sleep(500);
    await announce(a.network, 'refused');
    a.network.service('reply', json(), ORDERED).serve(() => 1);
    await a.network.channel('c', json()).publish('x');
    await Promise.all([
      assert.rejects(a.service.call('n2', 'refused'), { code: 'ERR_CALL_REFUSED' }),
      assert.rejects(full.network.service('reply', json()).call('n1'), { code: 'ERR_CALL_LOST' }),
    ]);
    assert.deepEqual([full.heard, full.lost, a.lost], [['x'], ['n2 missed'], ['n2 silent']]);
    for (const key of ['y', 'refused']) a.table.delete(key);
    await announce(a.network, 'x', 2);
    await world.sleep(2_000);
    assert.deepEqual(full.heard, ['x', 'x']);
  }, 1);
});

slow(
  'a message does not wait for a member that leaves the network meanwhile, and neither does a stop',
  async () => {
    await withMembers(async ([a, b, c], world) => {
      c.network.leave();
      await announce(a.network, 'key');
      await world.sleep(500);
      assert.deepEqual([b.heard, c.heard, a.lost], [['key'], [], [`${c.node.name} gone`]]);
      b.network.leave();
      await announce(a.network, 'last');
      const began = world.now;
      await a.node.db.stop();
      assert.ok(world.now - began < 1_000, `the stop took ${world.now - began} ms`);
    });
  },
);

test('a reply does not wait for a caller that has left, but reaches one whose return is not known yet', async () => {
  await withMembers(async ([a, b], world) => {
    const service = (network: Network) => network.service('late', json<string>(), ORDERED);
    service(a.network).serve(async (key) => {
      if (key === 'left') await a.node.sleep(1_000);
      a.table.set(key, 1);
      return key;
    });
    const call = service(b.network).call(a.node.name, 'left', { timeoutMs: 5_000 });
    await world.sleep(10);
    b.network.leave();
    await assert.rejects(call, { code: 'ERR_CALL_LOST' });
    world.cut(b.node, a.node, 'oneWay', 'packets');
    const joined = b.node.db.joinNetwork('n');
    const again = b.node.db.network('n')!;
    assert.equal(found(again, await service(again).call(a.node.name, 'back')), 'back');
    await joined;
  }, 2);
});

// @shows messages-6
test('a message and a call follow their write, if the receiver leaves and joins again while they are on their way', async () => {
  await withMembers(async ([a, b], world) => {
    world.setLinks({ latencyMs: 50 });
    await announce(a.network, 'k');
    await world.sleep(1_000);
    await a.network.channel('c', json(), ORDERED).publish('k');
    const answer = a.service.call('n2', 'k');
    await world.sleep(10);
    b.network.leave();
    const again = await b.node.db.joinNetwork('n', { waitForSync: false });
    b.serving.abort();
    again.service('s', json<string>()).serve((key) => found(again, key));
    const heard = hear(again);
    await world.sleep(1_000);
    assert.deepEqual([heard, await answer], [['k'], 'k']);
  }, 2);
});

slow('a frozen receiver delays only itself, and callAny() passes it by', async () => {
  await withMembers(async ([a, b, c], world) => {
    await announce(a.network, 'first');
    await world.sleep(100);
    b.node.pause(2_000);
    await announce(a.network, 'second');
    await world.sleep(10);
    assert.deepEqual([b.heard, c.heard], [['first'], ['first', 'second']]);
    for (let at = 0; at < 3; at += 1) await a.service.callAny('second', { timeoutMs: 200 });
    await world.sleep(3_000);
    assert.deepEqual([b.heard, a.lost], [c.heard, []]);
  });
});

slow('a message waits longer behind a backlog of writes that is still being sent', async () => {
  await withMembers(async ([a, b], world) => {
    world.network.setBandwidth(a.node.host, 50_000);
    for (let at = 0; at < 100; at += 1) a.table.set(`k${at}`, 'x'.repeat(8_000));
    await announce(a.network, 'last');
    await world.sleep(12_000);
    assert.deepEqual(b.heard, []);
    await world.sleep(12_000);
    assert.deepEqual([b.heard, a.lost], [['last'], []]);
  }, 2);
});

slow('without a new write, a message takes no extra round trip', async () => {
  await withMembers(async ([a, b], world) => {
    await announce(a.network, 'key');
    await world.sleep(100);
    await a.network.channel('c', json(), ORDERED).publish('key');
    await world.sleep(2);
    assert.deepEqual(b.heard, ['key', 'key']);
  });
});

slow(
  'a receiver that restarts gets no message before its write, even while it still joins',
  async () => {
    await withMembers(async ([a, b, c], world) => {
      await announce(a.network, 'key');
      await world.sleep(1_000);
      b.node.crash();
      await world.sleep(10);
      // The former process has confirmed all writes before this message.
      await a.network.channel('c', json(), ORDERED).publish('key');
      const { db } = await world.restart(b.node);
      await world.sleep(1_000);
      c.node.pause(2_000);
      const joined = db.joinNetwork('n');
      const heard = hear(db.network('n')!);
      await world.until(() => a.network.peers().includes('n2'));
      await announce(a.network, 'later');
      await joined;
      await world.sleep(3_000);
      assert.deepEqual([heard, a.lost], [['key', 'later'], ['n1 missed']]);
    });
  },
);

slow(
  'a sender that stops delivers its last message, and one that leaves the network reports it',
  async () => {
    await withMembers(async ([a, b, c], world) => {
      await announce(a.network, 'last');
      await a.node.db.stop();
      assert.deepEqual([c.heard, a.lost], [['last'], []]);
      await announce(b.network, 'never');
      b.network.leave();
      await world.sleep(1_000);
      assert.deepEqual([c.heard, c.lost, b.lost], [['last'], ['n3 missed'], ['n3 closed']]);
    });
  },
);

slow(
  'a call sends the writes by link only to its member, and only the first call needs a reconciliation',
  async () => {
    await withMembers(async ([a], world) => {
      a.table.set('key', 0);
      for (const name of ['n2', 'n3']) await a.service.call(name, 'key');
      const [reconciliations, sent] = [a.count('tables.audits'), a.count('tables.sent.overLinks')];
      for (let at = 1; at <= 5; at += 1) {
        await world.sleep(500);
        a.table.set('key', at);
        await a.service.call('n2', 'key');
      }
      assert.equal(a.count('tables.sent.overLinks') - sent, 5);
      for (let at = 0; at < 300; at += 1) {
        a.table.set(`k${at}`, at);
        await world.sleep(300);
      }
      assert.equal(await a.service.call('n3', 'k299'), 'k299');
      assert.equal(a.count('tables.audits'), reconciliations);
    }, 4);
  },
);

slow(
  'in a large network, a message to some members does not keep its write from the others',
  async () => {
    await withMembers(async ([a, ...others], world) => {
      for (const step of [20, 10, 2]) {
        a.table.set(`k${step}`, 1);
        for (const { node } of others.filter((_, at) => at % step === 0))
          void a.network.channel('c', json(), ORDERED).send(node.name, `k${step}`);
        await world.sleep(100);
        assert.ok(others.every(({ table }) => table.has(`k${step}`)));
      }
    }, 20);
  },
);

slow(
  'a message to a member of the last release follows its write, and callAny() finds it',
  needs(LAST_RELEASE),
  async () => {
    const cluster = new DbCluster({ seed: 1 });
    const start = async (Class: typeof NetworkDB, seed: number) => {
      const host = `10.2.0.${seed}`;
      const runtime = createMemoryRuntime({ network: cluster.network, host, seed });
      const encryption = { keys: [new Uint8Array(32).fill(9)] };
      const db = await cluster.settle(Class.create({ bindAddress: host, encryption, runtime }));
      if (seed > 1) await cluster.settle(db.join(['10.2.0.1']));
      return { db, network: await cluster.settle(db.joinNetwork('n')) };
    };
    const [a, b] = [
      await start(NetworkDB, 1),
      await start((await loadRelease(LAST_RELEASE)).NetworkDB, 2),
    ];
    cluster.runFor(3_000);
    const watch = b.network.channel('c', json<string>()).watch();
    const lost = new Promise((resolve) => a.db.once('messagesLost', () => resolve('lost')));
    for (const key of ['a', 'b', 'c']) {
      const heard = watch.next().then(({ value }) => found(b.network, value!.message));
      await announce(a.network, key);
      assert.equal(await cluster.settle(Promise.race([heard, lost])), key);
    }
    b.network.service('s', json()).serve((request) => [request, found(b.network, 'd')]);
    a.network.table('t', json()).set('d', 1);
    assert.deepEqual(await cluster.settle(a.network.service('s', json(), ORDERED).callAny()), [
      null,
      'd',
    ]);
  },
);

slow('a stop beside busy senders reports no loss on either side', async () => {
  await withMembers(async (members, world) => {
    const [stopping, ...senders] = members;
    let [count, isPublishing] = [0, true];
    for (const { node, network } of senders)
      node.every(1, () => isPublishing && void announce(network, `k${(count += 1)}`));
    await world.sleep(20);
    await stopping.node.db.stop();
    isPublishing = false;
    await world.sleep(3_000);
    assert.deepEqual(
      members.flatMap(({ lost }) => lost),
      [],
    );
    assert.doesNotMatch(stopping.heard.join(), /early/);
  });
});

test('a send() is reported to its sender if the receiver stops before it has arrived', async () => {
  await withMembers(async ([a, b], world) => {
    world.cut(a.node, b.node);
    a.table.set('k', 1);
    await a.network.channel('c', json(), ORDERED).send('n2', 'k');
    await b.node.db.stop();
    await world.sleep(4_000);
    assert.deepEqual(a.lost, ['n2 gone']);
  });
});
