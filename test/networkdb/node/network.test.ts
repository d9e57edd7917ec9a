// What a network's handles do after a leave and a new join, and which arguments `leave()` takes.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../src/index.ts';
import { withMembers } from '../replication/spread/outboxes/members.ts';

const NOT_JOINED = { code: 'ERR_NETWORK_NOT_JOINED' };

test('an old handle reports the standing of a new join, and ends that join', async () => {
  await withMembers(2, async (_, [{ network: old, node, table }]) => {
    old.leave();
    assert.equal(old.standing, 'left');
    await assert.rejects(old.ready(), NOT_JOINED);
    assert.throws(() => table.set('a', 'v'), NOT_JOINED);

    const current = await node.db.joinNetwork('prod', { waitForSync: false });
    assert.deepEqual([old.standing, old.isJoining(node.name)], ['joining', true]);
    await old.ready();
    assert.equal(old.standing, 'ready');

    const room = current.presence('room', utf8());
    old.leave();
    assert.deepEqual([old.standing, current.standing], ['left', 'left']);
    assert.throws(() => room.count(), NOT_JOINED);
  });
});

test('tables, watches, subscriptions and handlers work again after a new join, and presence must be opened again', async () => {
  await withMembers(2, async (world, [a, b]) => {
    const heard: string[] = [];
    a.table.subscribe((change) => void heard.push('key' in change ? change.key : change.kind));
    await a.network.channel('news', utf8()).subscribe(({ message }) => void heard.push(message))
      .ready;
    a.network.service('echo', utf8()).serve((request) => request);
    const room = a.network.presence('room', utf8());
    a.network.leave();
    await world.sleep(3_000);
    await a.node.db.joinNetwork('prod');
    await world.sleep(1_000);

    a.table.set('from a', 'v');
    b.table.set('from b', 'v');
    await b.network.channel('news', utf8()).publish('message');
    assert.equal(await b.network.service('echo', utf8()).call(a.node.name, 'hello'), 'hello');
    await world.sleep(1_000);
    assert.deepEqual(heard.filter((it) => it !== 'from a').sort(), ['from b', 'message']);
    assert.equal(b.table.get('from a'), 'v');
    assert.throws(() => room.count(), NOT_JOINED);
    assert.equal(a.network.presence('room', utf8()).count(), 0);
  });
});

test('leave() as a listener ignores its argument, and only warns of a misspelt option', async () => {
  const run: Parameters<typeof withMembers>[1] = async (
    world,
    [{ lasting, network, node, warnings }],
  ) => {
    lasting.set('kept', 'v');
    // The types must accept this too: released programs pass `leave` to emitters and promises.
    const listener: (event: unknown) => void = network.leave.bind(network);
    const visit = async (argument: unknown): Promise<void> => {
      listener(argument);
      await node.db.joinNetwork('prod');
      await world.sleep(10);
      assert.equal(lasting.get('kept'), 'v');
    };
    const events = ['SIGTERM', 0, true, null, new Event('abort'), new Error('x'), { target: 1 }];
    for (const argument of [...events, { forget: false }]) await visit(argument);
    assert.deepEqual(warnings, []);
    for (const argument of [{ forgett: true }, { forget: 'true' }]) await visit(argument);
    assert.deepEqual(warnings, ['WARN_USAGE', 'WARN_USAGE']);
  };
  await withMembers(1, run, { tables: { file: '/tables' } });
});
