// What a member concludes from lacking a lasting entry, once tombstones have been evicted.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Table } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import type { SimNode, SpawnOptions, World } from '../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

const PATH = '/tables';
const TTL_MS = 20_000;
const LONG_MS = 3_600_000;

interface Replica {
  readonly node: SimNode;
  readonly flags: Table<string>;
  readonly sessions: Table<string>;
  /** The keys that `WARN_ENTRY_RETURNED` has named. */
  readonly doubted: unknown[];
}

interface Limits {
  readonly maxEntries?: number;
  readonly maxTombstones?: number;
}

/** Starts a replica that keeps 10 tombstones, and expired stubs for 4 s. */
async function start(
  world: World,
  { maxEntries = 1_000, maxTombstones = 10, ...options }: SpawnOptions & Limits = {},
): Promise<Replica> {
  const tables = { reapEntryMs: 4_000, reapPeriodMs: 1_000, ...(options.files && { file: PATH }) };
  const limits = { maxEntries, maxTombstones };
  const config = { tables, limits, rejoin: { bootstrapIntervalMs: 2_000 } };
  const node = await world.spawn({ ...options, config });
  const doubted: unknown[] = [];
  node.db.on('warning', ({ code, fields }) => {
    if (code === 'WARN_ENTRY_RETURNED') doubted.push(fields['key']);
  });
  const network = await node.db.joinNetwork('prod');
  const flags = network.table('flags', utf8(), { lifetime: 'network' });
  const sessions = network.table('sessions', utf8(), { lifetime: 'network', ttlMs: TTL_MS });
  return { node, flags, sessions, doubted };
}

/** Deletes so many keys that the table's earlier tombstones are evicted. */
async function overflow(world: World, table: Table<string>): Promise<void> {
  await world.sleep(10);
  for (let at = 0; at < 15; at += 1) {
    table.set(`churn-${world.now}-${at}`, 'x');
    table.delete(`churn-${world.now}-${at}`);
  }
  await world.sleep(100);
}

/** Replaces a replica with a new process that has no file. */
async function deploy(world: World, old: Replica): Promise<Replica> {
  const next = await start(world, { join: [old.node] });
  await old.node.stop();
  return next;
}

async function keepTouching(world: World, table: Table<string>, key: string): Promise<void> {
  for (let round = 0; round < 4; round += 1) {
    assert.ok(table.touch(key));
    await world.sleep(TTL_MS / 2);
  }
  table.touch(key, { ttlMs: LONG_MS });
}

async function heal(world: World): Promise<void> {
  world.heal();
  await world.until(() => world.hasOneView());
  await world.sleep(5_000);
}

const keysOf = (table: Table<string>): string[] => [...table.keys()];

// @shows lifetimes-15
test('a replica that starts from an old file keeps the entries that were touched meanwhile', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new MemoryFiles();
    const first = await start(world, { files });
    first.sessions.set('alive', 'x');
    await overflow(world, first.sessions);
    await world.sleep(10_000);
    const second = await deploy(world, first);
    await keepTouching(world, second.sessions, 'alive');
    const back = await start(world, { files });
    await world.sleep(5_000);
    for (const { sessions } of [second, back]) assert.deepEqual(keysOf(sessions), ['alive']);
  });
});

// @shows lifetimes-15
slow(
  'each side of a partition keeps what the other wrote and touched, and deletes what it deleted',
  async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const sides = [await start(world), await start(world)];
      for (const [at, { flags, sessions }] of sides.entries()) {
        flags.set(`deleted-${at}`, 'x');
        sessions.set(`touched-${at}`, 'x');
        sessions.set(`ended-${at}`, 'x');
        sessions.touch(`ended-${at}`, { ttlMs: LONG_MS });
      }
      await world.until(() => sides.every(({ sessions }) => sessions.size === 4));
      await world.sleep(100);
      world.partition(sides.map(({ node }) => [node]));
      await Promise.all(
        sides.map(async ({ flags, sessions }, at) => {
          flags.set(`written-${at}`, 'x');
          flags.delete(`deleted-${1 - at}`);
          sessions.delete(`ended-${1 - at}`);
          for (const table of [flags, sessions]) await overflow(world, table);
          await keepTouching(world, sessions, `touched-${at}`);
        }),
      );
      await heal(world);
      for (const { flags, sessions } of sides) {
        assert.deepEqual(keysOf(flags), ['written-0', 'written-1']);
        assert.deepEqual(keysOf(sessions), ['touched-0', 'touched-1']);
      }
    });
  },
);

// @shows rare-3
test('an entry returns with a warning if it was touched in a partition and its tombstone is evicted', async () => {
  for (const isEvicted of [false, true]) {
    await simulate({ nodes: 0 }, async (world) => {
      const [here, there] = [await start(world), await start(world)];
      here.sessions.set('alice', 'x');
      await world.until(() => there.sessions.has('alice'));
      world.partition([[here.node], [there.node]]);
      here.sessions.delete('alice');
      there.sessions.touch('alice', { ttlMs: LONG_MS });
      if (isEvicted) await overflow(world, here.sessions);
      await world.sleep(30_000);
      await heal(world);
      const expected = isEvicted ? ['alice'] : [];
      const found = [keysOf(here.sessions), keysOf(there.sessions), here.doubted];
      assert.deepEqual(found, [expected, expected, expected]);
    });
  }
});

slow(
  'a setting returns with a warning if its deleter never saw its last write, and loses the tombstone',
  async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const [here, there] = [await start(world), await start(world)];
      here.flags.set('mode', 'seen');
      await world.until(() => there.flags.has('mode'));
      world.partition([[here.node], [there.node]]);
      there.flags.set('mode', 'unseen');
      await world.sleep(20_000);
      here.flags.delete('mode');
      await overflow(world, here.flags);
      await world.sleep(10_000);
      await heal(world);
      assert.deepEqual([here.flags.get('mode'), here.doubted], ['unseen', ['mode']]);
    });
  },
);

// @shows deletes-4
test('a deleted setting stays deleted after every process has been replaced', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new MemoryFiles();
    let running = await start(world);
    const spare = await start(world, { files });
    for (const key of ['kept', 'maintenance']) spare.flags.set(key, 'on');
    await spare.node.stop();
    running.flags.set('maintenance', 'longer');
    running.flags.delete('maintenance');
    await overflow(world, running.flags);
    for (let round = 0; round < 3; round += 1) running = await deploy(world, running);
    const back = await start(world, { files });
    await world.sleep(5_000);
    for (const { flags, doubted } of [running, back])
      assert.deepEqual([keysOf(flags), doubted], [['kept'], []]);
  });
});

slow('a member that missed both a write and its delete learns of them from its peers', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new MemoryFiles();
    const [writer, absent] = [await start(world), await start(world)];
    const spare = await start(world, { files });
    world.partition([[writer.node, spare.node], [absent.node]]);
    await world.sleep(30_000);
    writer.flags.set('maintenance', 'on');
    await world.sleep(1_000);
    await spare.node.stop();
    writer.flags.delete('maintenance');
    await overflow(world, writer.flags);
    await world.sleep(10_000);
    await heal(world);
    await writer.node.stop();
    const back = await start(world, { files });
    await world.sleep(5_000);
    for (const { flags } of [absent, back]) assert.deepEqual(keysOf(flags), []);
  });
});

slow('repeating a delete does not undo a later write that was made out of reach', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const [stale, rewritten] = [new MemoryFiles(), new MemoryFiles()];
    const running = await start(world);
    running.flags.set('mode', 'old');
    await (await start(world, { files: stale })).node.stop();
    running.flags.delete('mode');
    await overflow(world, running.flags);
    const apart = await start(world, { files: rewritten, join: false });
    apart.flags.set('mode', 'new');
    await apart.node.stop();
    for (const files of [stale, rewritten]) {
      await start(world, { files });
      await world.sleep(5_000);
    }
    assert.equal(running.flags.get('mode'), 'new');
  });
});

slow('a member that has refused entries does not take them for deleted', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const source = await start(world);
    for (const key of ['a', 'b', 'c', 'd']) source.flags.set(key, 'x');
    await overflow(world, source.flags);
    const small = await start(world, { maxEntries: 2 });
    await world.sleep(20_000);
    assert.deepEqual([source.flags.size, small.flags.size], [4, 2]);
  });
});

test('a new member does not doubt the entries of a first sync that evicts tombstones', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const source = await start(world, { maxTombstones: 100 });
    const other = await start(world, { maxTombstones: 100 });
    // A sync goes writer by writer, so the tombstones of the first come before the entry of the second.
    source.flags.set('first', 'x');
    await world.sleep(100);
    other.flags.set('old', 'x');
    await overflow(world, source.flags);
    const joiner = await start(world);
    await world.sleep(100);
    assert.deepEqual([keysOf(joiner.flags), joiner.doubted], [['first', 'old'], []]);
  });
});

slow('a member whose first sync broke off does not take the rest for deleted', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const source = await start(world);
    for (let at = 0; at < 8; at += 1) source.flags.set(`large-${at}`, 'x'.repeat(100_000));
    await overflow(world, source.flags);
    const joining = start(world);
    await world.sleep(1);
    const held = (): number => world.nodes[1]?.db.stats().tables.entries ?? 0;
    await world.until(() => held() > 0);
    world.partition(world.nodes.map((node) => [node]));
    await world.sleep(60_000);
    assert.ok(held() < 8);
    await heal(world);
    const joiner = await joining;
    assert.deepEqual([source.flags.size, joiner.flags.size], [8, 8]);
  });
});

slow('entries that a wrong date has ended are not taken for deleted after a restart', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new MemoryFiles();
    const [right, wrong] = [await start(world), await start(world, { files })];
    right.sessions.set('alive', 'x'.repeat(100_000), { ttlMs: LONG_MS });
    await overflow(world, right.sessions);
    await wrong.node.stop();
    const ahead = await start(world, { files, join: false });
    ahead.node.jumpClock(2 * LONG_MS);
    await world.sleep(10_000);
    await ahead.node.stop();
    assert.doesNotMatch(files.get(PATH) ?? '', /xxx/);
    const back = await start(world, { files });
    await world.sleep(5_000);
    for (const { sessions } of [right, back]) assert.deepEqual(keysOf(sessions), ['alive']);
  });
});

// @shows deletes-4
slow(
  'deletes in one table do not evict a tombstone of another, which beats any touch',
  async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const [here, there] = [await start(world), await start(world)];
      here.sessions.set('alice', 'x');
      await world.until(() => there.sessions.has('alice'));
      world.partition([[here.node], [there.node]]);
      here.sessions.delete('alice');
      there.sessions.touch('alice', { ttlMs: LONG_MS });
      for (const { flags } of [here, there]) await overflow(world, flags);
      await world.sleep(30_000);
      await heal(world);
      assert.deepEqual([here.sessions.size, there.sessions.size], [0, 0]);
      const compared = (): unknown =>
        [here, there].map(
          ({ node }) => node.db.stats().tables.counters['tables.comparisons.begun'],
        );
      const before = compared();
      await world.sleep(60_000);
      assert.deepEqual(compared(), before, 'both keep the same tombstones');
    });
  },
);
