// What `network.batch()` does for its caller and for readers.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { json } from '../../../src/index.ts';
import { BATCH_TABLE } from '../../../src/networkdb/store/batches.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { joinAll, lasting, MINUTE_MS, pairAt, recordBytes, setPair } from './scene.ts';

// @shows batches-1
test('a batch that throws changes nothing, and no watch reports anything', async () => {
  await simulate({ nodes: 2, checks: true }, async (world) => {
    const networks = await joinAll(world);
    const [here] = networks;
    setPair(here, 'old');
    await here.flush();
    const changes: unknown[] = [];
    for (const it of networks)
      lasting(it, 'keys').subscribe((change) => changes.push(change), { existing: false });
    const before = recordBytes(world.node('n1'));
    const run = (): void => {
      lasting(here, 'keys').delete('old');
      lasting(here, 'keys').set('new', 2);
      lasting(here, 'accounts').create('old', 2);
    };
    assert.throws(() => here.batch(run), { code: 'ERR_ENTRY_EXISTS' });
    await world.sleep(1_000);
    for (const it of networks) assert.deepEqual([...lasting(it, 'keys')], [['old', 1]]);
    assert.deepEqual([changes, recordBytes(world.node('n1'))], [[], before]);
    setPair(here, 'next');
    await world.converge();
  });
});

test('a batch covers set, create, update and delete in lasting tables, also with deadlines', async () => {
  await simulate({ nodes: 2, checks: true }, async (world) => {
    const [here, there] = await joinAll(world);
    const [plain, timed] = [lasting(here, 'plain'), lasting(here, 'timed', 5_000)];
    for (const key of ['updated', 'deleted']) plain.set(key, 0);
    const result = here.batch(() => {
      plain.create('created', 1);
      plain.update('updated', 2);
      plain.set('größe', 3);
      timed.set('trial', 4);
      return plain.delete('deleted');
    });
    assert.equal(result, true);
    await here.flush();
    assert.deepEqual(Object.fromEntries(lasting(there, 'plain')), {
      created: 1,
      größe: 3,
      updated: 2,
    });
    assert.equal(lasting(there, 'timed', 5_000).get('trial'), 4);
    await world.sleep(5_000);
    assert.equal(lasting(there, 'timed', 5_000).has('trial'), false);
  });
});

// @shows batches-1
test('a misused batch throws before anything changes', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const [here] = await joinAll(world);
    const elsewhere = await world.node('n1').db.joinNetwork('other');
    const [keys, timed] = [lasting(here, 'keys'), lasting(here, 'timed', MINUTE_MS)];
    timed.set('trial', 1);
    const misuses: [RegExp, () => unknown][] = [
      [/must have lifetime: 'network'/, () => here.table('owned', json()).set('k', 1)],
      [/must have lifetime: 'network'/, () => here.table('owned', json()).delete('absent')],
      [/is on other/, () => lasting(elsewhere, 'keys').set('k', 1)],
      [/touch/, () => timed.touch('trial')],
      [/nested/, () => here.batch(() => undefined)],
      [/nested/, () => elsewhere.batch(() => undefined)],
      [/synchronous/, () => Promise.resolve()],
      [/after the batch/, () => void here.flush()],
      [/after the batch/, () => void (async () => here.flush())().catch(() => undefined)],
    ];
    for (const [message, misuse] of misuses) {
      const run = (): unknown => (keys.set('first', 1), misuse());
      assert.throws(() => here.batch(run), { code: 'ERR_ARGUMENT_INVALID', message });
    }
    let hasStarted = false;
    const write = async (): Promise<void> => void (hasStarted = true);
    for (const run of [write, write.bind(null), null as never])
      assert.throws(() => here.batch(run), { code: 'ERR_ARGUMENT_INVALID' });
    assert.deepEqual([hasStarted, [...here.tables()]], [false, [['timed', 1]]]);

    const leave = (): void => {
      keys.set('first', 1);
      here.leave();
    };
    assert.throws(() => here.batch(leave), { code: 'ERR_NETWORK_NOT_JOINED' });
    assert.equal(recordBytes(world.node('n1')), 0);
  });
});

// @shows batches-1
test('a function that returns a promise changes nothing after an await either', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const [here] = await joinAll(world);
    const keys = lasting(here, 'keys');
    const refused = { code: 'ERR_ARGUMENT_INVALID', message: /must be synchronous/ };
    let calls: Promise<unknown>[] = [];
    const signUp = async (): Promise<void> => {
      keys.set('before', 1);
      await world.sleep(10);
      const later = [() => keys.set('after', 1), () => setPair(here, 'after'), () => here.flush()];
      calls = later.map(async (call) => call());
      await Promise.allSettled(calls);
      // What the function leaves behind, such as a connection, serves others too.
      void world.sleep(10).then(() => keys.set('left behind', 1));
      keys.set('last', 1);
    };
    assert.throws(() => here.batch(() => signUp()), refused);
    keys.set('of the caller', 1);
    here.batch(() => void world.sleep(5).then(() => keys.set('after a good batch', 1)));
    await world.sleep(100);
    assert.deepEqual([...keys.keys()], ['after a good batch', 'left behind', 'of the caller']);
    assert.equal(calls.length, 3);
    for (const call of calls) await assert.rejects(call, refused);
  });
});

test("within a batch, calls for one key see its writes, and scans, indexes and size don't", async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const [here] = await joinAll(world);
    const keys = lasting(here, 'keys');
    const byValue = keys.index((value) => String(value));
    keys.set('old', 1);
    here.batch(() => {
      keys.delete('old');
      keys.create('new', 2);
      keys.update('new', 3);
      keys.set('newer', 3);
      assert.deepEqual([keys.has('old'), keys.get('new')], [false, 3]);
      assert.throws(() => keys.create('new', 4), { code: 'ERR_ENTRY_EXISTS' });
      assert.deepEqual([[...keys.keys()], keys.size, byValue.get('3').length], [['old'], 1, 0]);
    });
    assert.deepEqual(
      [[...keys.keys()], keys.size, byValue.get('3').length],
      [['new', 'newer'], 2, 2],
    );
  });
});

// @shows batches-2
test('a watch yields one change at a time, and its reader and its codec find the whole batch', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const networks = await joinAll(world);
    const found: unknown[][] = [];
    for (const network of networks) {
      const look = (): number => found.push(pairAt(network, 'acme'));
      const codec = { encode: () => Uint8Array.of(1), decode: look };
      void network.table('accounts', codec, { lifetime: 'network' }).watch().next();
      lasting(network, 'accounts').subscribe(look);
      lasting(network, 'keys').subscribe(look);
    }
    await world.sleep(100);
    setPair(networks[0], 'acme');
    await world.sleep(100);
    assert.deepEqual(found, Array(6).fill([1, 1]));
  });
});

// @shows batches-3
test('two batches do not mix on the keys that both write', async () => {
  await simulate({ nodes: 2, checks: true }, async (world) => {
    const [one, two] = await joinAll(world);
    await world.sleep(1_000);
    // Singly, these would put each member ahead on one of the keys.
    lasting(one, 'accounts').set('acme', 0);
    lasting(two, 'keys').set('acme', 0);
    setPair(one, 'acme', 'gold');
    setPair(two, 'acme', 'silver');
    await world.converge();
    for (const it of [one, two]) assert.deepEqual(pairAt(it, 'acme'), ['silver', 'silver']);
  });
});

// @shows batches-1
test('a batch that is larger than a value, or than the room left, throws whole', async () => {
  const config = { limits: { maxValueBytes: 1_000, maxBytes: 1_000 } };
  await simulate({ nodes: 1, config }, async (world) => {
    const [here] = await joinAll(world);
    const tooLarge = { code: 'ERR_VALUE_TOO_LARGE', message: /limits\.maxValueBytes is 1000/ };
    assert.throws(() => setPair(here, 'a', 'x'.repeat(480)), tooLarge);
    setPair(here, 'a', 'x'.repeat(400));
    // Each of these two writes would fit.
    assert.throws(() => setPair(here, 'b', 'x'.repeat(150)), { code: 'ERR_TABLES_FULL' });
    assert.deepEqual(pairAt(here, 'b'), [undefined, undefined]);
    // What a batch deletes makes room for what it adds.
    here.batch(() => {
      lasting(here, 'keys').set('b', 'x'.repeat(400));
      lasting(here, 'keys').delete('a');
    });
    assert.deepEqual([...lasting(here, 'keys').keys()], ['b']);
  });
});

test('the records are in no list, count or watch, and their table cannot be opened', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [here, there] = await joinAll(world);
    const { db } = world.node('n2');
    const tables: string[] = [];
    const watch = async (): Promise<void> => {
      for await (const change of there.watch()) tables.push('table' in change ? change.table : '');
    };
    void watch();
    setPair(here, 'a');
    await here.flush();
    void watch();
    await world.sleep(100);
    const { bytes, entries, largestTables, limits, networks } = db.stats().tables;
    assert.deepEqual(
      [bytes, entries, limits.maxEntries.used, networks['api']?.entries],
      [4, 2, 2, 2],
    );
    assert.deepEqual(largestTables.map(({ table }) => table).sort(), ['accounts', 'keys']);
    assert.deepEqual([...there.tables().keys()], ['accounts', 'keys']);
    assert.deepEqual(tables, ['accounts', 'keys', 'accounts', 'keys']);
    assert.throws(() => lasting(here, BATCH_TABLE, 1_000), { code: 'ERR_NAME_INVALID' });
  });
});
