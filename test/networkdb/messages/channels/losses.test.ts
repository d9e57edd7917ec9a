import assert from 'node:assert/strict';
import { test } from 'node:test';

import { json, utf8 } from '../../../../src/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { gather, talker, talkers } from '../../../support/channels.ts';
import { slow } from '../../../support/slow.ts';

const missed = (from: string, to: string) => ({ from, to, reason: 'missed' });

// @shows messages-3
test('a member that counted as failed during a first message hears of it on return, as does the sender', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [a, b, c] = await talkers(world);
    world.partition([[c!.node]]);
    await world.until(
      () => [a!, b!, c!].map(({ node }) => node.db.peers('n').length).join() === '2,2,1',
    );
    // Each member has reported these failures.
    await world.sleep(130_000);
    for (const { lost } of [a!, b!, c!]) lost.length = 0;
    await a!.channel.publish('during');
    world.heal();
    const hasHeard = (): boolean =>
      c!.lost.some(({ from }) => from === 'n1') && a!.lost.length > 1 && b!.lost.length > 0;
    await world.until(hasHeard, { withinMs: 120_000 });
    // n3 has counted the others as failed too, so each of them reports that it was away.
    assert.deepEqual(
      [a!.lost, b!.lost],
      [[{ from: 'n1', to: 'n3', reason: 'gone' }, missed('n1', 'n1')], [missed('n2', 'n2')]],
    );
  });
});

slow('after a cut, the first message to a member that gave up its link arrives', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [a, b] = await talkers(world);
    await b!.channel.send('n1', 'before');
    await world.sleep(1_000);
    world.cut(a!.node, b!.node, 'both', 'streams');
    await a!.channel.send('n2', 'during');
    await world.sleep(15_000);
    world.heal();
    await b!.channel.send('n1', 'after');
    await world.sleep(3_000);
    assert.deepEqual(a!.heard, ['n2: before', 'n2: after']);
    assert.deepEqual(a!.lost, [{ from: 'n1', to: 'n2', reason: 'silent' }]);
    assert.deepEqual(b!.lost, [{ from: 'n1', to: 'n2', reason: 'missed' }]);
  });
});

test('no loss is reported of messages to a crashed member that comes back as a new process', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [a, b] = await talkers(world);
    b!.node.crash();
    await world.until(() => a!.node.db.peers('n').length === 1);
    await a!.channel.publish('during');
    const next = await talker(await world.restart(b!.node));
    await a!.channel.publish('after');
    await world.sleep(2_000);
    assert.deepEqual([next.heard, next.lost, a!.lost], [['n1: after'], [], [missed('n2', 'n1')]]);
  });
});

// @shows messages-8
test('a send that nobody reads is reported to its sender, and a publish is not', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [a, b] = await talkers(world);
    await world.sleep(2_000);
    const [out, into] = [a!, b!].map(({ node }) => node.db.network('n')!.channel('jobs', json()));
    await out!.publish(0);
    await out!.send('n2', 1);
    await world.sleep(100);
    const watch = into!.watch();
    await out!.send('n2', 2);
    await out!.send('n2', 3);
    assert.equal((await watch.next()).value?.message, 2);
    assert.equal(a!.lost.length, 1);
    await world.sleep(100);
    await watch.return();
    await world.sleep(100);
    await out!.send('n1', 4);
    await world.sleep(100);
    const told = a!.lost.map(({ to, reason }) => `${to} ${reason}`);
    assert.deepEqual([told, b!.lost], [['n2 unread', 'n2 unread', 'n1 unread'], []]);
  });
});

// @shows messages-8
test('a send that no watch can decode is reported to its sender', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [a, b] = await talkers(world);
    const out = a!.node.db.network('n')!.channel('chat', utf8());
    const lostAfter = async (...calls: Promise<void>[]): Promise<string[]> => {
      await Promise.all([...calls, world.sleep(500)]);
      return a!.lost.splice(0).map(({ to, reason }) => `${to} ${reason}`);
    };
    assert.deepEqual(await lostAfter(out.send('n2', '{'), out.send('n2', '1')), ['n2 unread']);
    assert.deepEqual(await lostAfter(out.send('n1', '{')), ['n1 missed', 'n1 unread']);
    assert.deepEqual(await lostAfter(out.publish('{')), []);

    // Each of two watches reads what the other cannot.
    const decode = (bytes: Uint8Array): string => (bytes[0] === 0x7b ? 'brace' : assert.fail());
    const braces = b!.node.db.network('n')!.channel('chat', { ...utf8(), decode });
    const watch = braces.watch();
    const heard = gather(watch);
    assert.deepEqual(await lostAfter(out.send('n2', '{'), out.send('n2', '2')), []);
    assert.deepEqual([b!.heard, heard], [['n1: 1', 'n1: 2'], ['n1: brace']]);
    await watch.return();

    // The only watch that could have read it ends first.
    const idle = braces.watch();
    assert.deepEqual(await lostAfter(out.send('n2', '{')), []);
    await idle.return();
    assert.deepEqual(await lostAfter(), ['n2 unread']);
  });
});

// @shows messages-9
test('what arrives while a member joins is kept for its first watch, or reported', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [a, b] = await Promise.all([talker(world.node('n1')), talker(world.node('n2'))]);
    // A member that does not answer keeps the join waiting.
    b.node.pause(3_000);
    const joining = world.node('n3').db.joinNetwork('n');
    await world.until(() => a.node.db.network('n')!.peers().includes('n3'));
    await a.channel.send('n3', 'job');
    await a.channel.publish('news');
    await a.node.db.network('n')!.channel('other', json()).send('n3', 'never read');
    await world.sleep(500);
    assert.equal(world.node('n3').db.network('n')!.standing, 'joining');
    const heard = gather((await joining).channel('chat', json()).watch());
    await world.sleep(2_000);
    assert.deepEqual(heard, ['n1: job', 'n1: news']);
    assert.deepEqual(a.lost, [{ from: 'n1', to: 'n3', reason: 'unread' }]);
  });
});

slow('a member that leaves while it joins reports the sends that it kept', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [a, b] = await Promise.all([talker(world.node('n1')), talker(world.node('n2'))]);
    const { db } = world.node('n3');
    b.node.pause(3_000);
    db.joinNetwork('n').catch(() => undefined);
    await world.until(() => a.node.db.network('n')!.peers().includes('n3'));
    await a.channel.send('n3', 'job');
    await world.sleep(300);
    await db.leave();
    await db.close();
    await world.sleep(5_000);
    assert.deepEqual(a.lost, [{ from: 'n1', to: 'n3', reason: 'unread' }]);
  });
});

slow('the first message reaches a process that replaced a vanished one unnoticed', async () => {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [a, b, c] = await talkers(world);
    await a!.channel.send('n2', 'before');
    await world.sleep(1_000);
    world.cut(a!.node, b!.node, 'both', 'streams');
    b!.node.crash();
    const node = await world.spawn({ name: 'n2', host: b!.node.host, join: [c!.node.host] });
    const joining = talker(node);
    await world.sleep(4_000);
    world.heal();
    const next = await joining;
    await world.sleep(10_000);
    await a!.channel.send('n2', 'after');
    await world.sleep(1_000);
    assert.deepEqual([next.heard, next.lost, a!.lost], [['n1: after'], [], [missed('n2', 'n1')]]);
  });
});

slow(
  'both ends release a link when the other process goes, and the last messages of a leaver arrive',
  async () => {
    await simulate({ seed: 1, nodes: 3 }, async (world) => {
      const [a, b, c] = await talkers(world);
      await c!.channel.send('n1', 'hello');
      await world.sleep(1_000);
      for (let i = 0; i < 30; i += 1) void b!.channel.send('n1', 'x'.repeat(100_000));
      await b!.node.stop();
      c!.node.halt();
      await world.until(() => Object.keys(a!.node.db.stats().tables.links).length === 0, {
        withinMs: 30_000,
      });
      assert.deepEqual([a!.heard.length, a!.lost, b!.lost], [31, [missed('n3', 'n1')], []]);
    });
  },
);

test('a slow reader hears that a sender has left with messages for it', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [a, b] = await talkers(world);
    const [out, into] = [a!, b!].map(({ node }) => node.db.network('n')!.channel('files'));
    into!.watch();
    for (let at = 0; at < 60; at += 1) await out!.publish(new Uint8Array(50_000));
    await a!.node.stop();
    assert.deepEqual(a!.lost, [{ from: 'n1', to: 'n2', reason: 'closed' }]);
    assert.deepEqual(b!.lost, [{ from: 'n1', to: 'n2', reason: 'missed' }]);
  });
});
