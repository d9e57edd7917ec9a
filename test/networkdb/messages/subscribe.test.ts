// subscribe() of channels and tables. test/host/callbacks.test.ts has listeners that throw, reject and hang.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Change } from '../../../src/index.ts';
import { bytes, json, utf8 } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

async function setUp(world: World) {
  const [a, b] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
  await world.sleep(1_000);
  const warnings: string[] = [];
  world.node('n1').db.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
  return { a: a!, b: b!, warnings };
}

test('a subscription gets its topics in order from when it is ready, whatever its listener returns', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { a, b } = await setUp(world);
    const [here, there] = [a, b].map((each) => each.channel('c', json(), { route: 'watchers' }));
    const heard: unknown[] = [];
    const hanging = (item: unknown): Promise<never> => new Promise(() => heard.push(item));
    await here!.subscribe(hanging, { topics: ['x'] }).ready;
    for (const [message, topic] of ['x', 'y', 'x'].entries())
      await there!.publish(message, { topics: [topic] });
    await world.sleep(100);
    assert.deepEqual(
      heard,
      [0, 2].map((message) => ({ from: 'n2', message, topics: ['x'] })),
    );
  });
});

test('closing, disposing and aborting stop the calls at once, and nothing throws', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { a, warnings } = await setUp(world);
    for (const how of ['close', Symbol.dispose, Symbol.asyncDispose, 'abort'] as const) {
      const stop = new AbortController();
      const table = a.table('t', json());
      let calls = 0;
      const subscription = table.subscribe(() => (calls += 1), {
        local: true,
        signal: stop.signal,
      });
      await world.sleep(1);
      calls = 0;
      table.set(String(how), 1);
      if (how === 'abort') stop.abort();
      else await Promise.all([subscription[how](), subscription[how]()]);
      await world.sleep(1);
      assert.equal(calls, 0);
    }
    a.channel('c').subscribe(() => undefined);
    await world.node('n1').db.close();
    assert.deepEqual(warnings, []);
  });
});

test("a table's listener gets the existing entries and then the changes, singly or in batches", async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { a, b } = await setUp(world);
    const [here, there] = [a.table('t', json()), b.table('t', json())];
    there.set('old', 1);
    await b.flush();
    const seen: string[] = [];
    const sizes: number[] = [];
    here.subscribe((change) => seen.push(`${change.kind} ${'key' in change ? change.key : ''}`));
    here.subscribe((changes) => sizes.push(changes.length), { batch: { ms: 5_000 } });
    there.delete('old');
    await world.sleep(6_000);
    assert.deepEqual([seen, sizes], [['create old', 'delete old'], [2]]);
    assert.throws(() => here.subscribe({} as never), { code: 'ERR_ARGUMENT_INVALID' });
  });
});

test("a table's subscription starts over after a burst, with a warning", async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { a, warnings } = await setUp(world);
    const [single, batched] = [a.table('single', json()), a.table('batched', json())];
    const copies = [new Set<string>(), new Set<string>()] as const;
    const apply = (copy: Set<string>, change: Change<unknown>): void => {
      if (change.kind === 'resync') copy.clear();
      else if (change.kind === 'delete') copy.delete(change.key);
      else copy.add(change.key);
    };
    const options = { local: true, buffer: 2 };
    single.subscribe((change) => apply(copies[0], change), options);
    batched.subscribe((all) => all.map((one) => apply(copies[1], one)), {
      ...options,
      batch: { max: 1 },
    });
    for (const table of [single, batched]) {
      for (let key = 0; key < 9; key += 1) table.set(`${key}`, key);
      table.delete('0');
      await world.sleep(200);
      table.set('9', 9);
    }
    await world.sleep(200);
    for (const copy of copies) assert.equal([...copy].join(''), '123456789');
    assert.match(warnings.join(), /single starts over.*batched starts over/);
  });
});

test("with overflow: 'end' a burst ends a table's subscription with a warning, and 'resync' raises none", async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { a, warnings } = await setUp(world);
    const table = a.table('t', json());
    const kinds: string[] = [];
    table.subscribe(() => undefined, { local: true, buffer: 2, overflow: 'end' });
    table.subscribe(({ kind }) => kinds.push(kind), { local: true, buffer: 2, overflow: 'resync' });
    for (let key = 0; key < 9; key += 1) table.set(`${key}`, key);
    await world.sleep(1);
    assert.match(warnings.join('\n'), /^WARN_LIMIT a subscription to the table t has ended.*$/);
    assert.ok(kinds.includes('resync'));
  });
});

slow("a channel's subscription goes on after an overflow, with a warning", async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { a, warnings } = await setUp(world);
    const channel = a.channel('c', bytes);
    let lastLength = 0;
    channel.subscribe(({ message }) => (lastLength = message.length), { local: true });
    const large = new Uint8Array(2 ** 24);
    await Promise.all([1, 2, 3, 4, 5, 6].map(() => channel.send('n1', large)));
    await world.sleep(1);
    await channel.send('n1', Uint8Array.of(1));
    await world.sleep(100);
    assert.match(warnings.join(), /WARN_LIMIT a subscription to the channel c fell too far behind/);
    assert.equal(lastLength, 1);
  });
});

test('a message that the codec cannot read raises a warning, and the next one comes', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { a, b, warnings } = await setUp(world);
    const heard: unknown[] = [];
    a.channel('c', json()).subscribe(({ message }) => heard.push(message));
    for (const text of ['{', '1']) await b.channel('c', utf8()).publish(text);
    await world.sleep(100);
    assert.deepEqual(heard, [1]);
    assert.match(warnings.join(), /^WARN_USAGE a message on the channel c was skipped/);
  });
});

slow(
  'what arrives during a join reaches every subscription that is opened right after it',
  async () => {
    await simulate({ seed: 1, nodes: 3 }, async (world) => {
      const sender = await world.node('n1').db.joinNetwork('n');
      await world.node('n2').db.joinNetwork('n');
      // A member that does not answer keeps the join waiting.
      world.node('n2').pause(3_000);
      const joining = world.node('n3').db.joinNetwork('n');
      await world.until(() => sender.peers().includes('n3'));
      for (const topic of ['a', 'b'])
        await sender.channel('c', utf8()).publish(topic, { topics: [topic] });
      const channel = (await joining).channel('c', utf8());
      const listen = (topics?: string[]): string[] => {
        const heard: string[] = [];
        channel.subscribe(({ message }) => heard.push(message), { topics });
        return heard;
      };
      const heard = [listen(['a']), listen(['b']), listen()];
      await world.sleep(100);
      heard.push(listen());
      await world.sleep(100);
      assert.deepEqual(heard, [['a'], ['b'], ['a', 'b'], []]);
    });
  },
);
