// Two processes with one tables file, as in a deploy, and what closing does with changes that it cannot save.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Table } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import type { Clock, FileStore } from '../../../../src/runtime/index.ts';
import { TransportError } from '../../../../src/runtime/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { SlowDisk } from '../../../../testkit/slow-disk.ts';
import { slow } from '../../../support/slow.ts';

const PATH = '/data/tables';

interface Started {
  readonly node: SimNode;
  readonly table: Table<string>;
  readonly warnings: string[];
}

/** @param meets - a network to join in the cluster. Without it, only the file connects the process to others */
async function start(world: World, files: MemoryFiles, meets?: string): Promise<Started> {
  const join = meets === undefined ? { join: false as const } : {};
  const node = await world.spawn({ files, ...join, config: { tables: { file: PATH } } });
  const warnings: string[] = [];
  node.db.on('warning', ({ code, message }) => {
    if (code === 'WARN_TABLES_FILE') warnings.push(message);
  });
  const network = await node.db.joinNetwork(meets ?? 'prod');
  return { node, warnings, table: network.table('t', utf8(), { lifetime: 'network' }) };
}

for (const end of ['close', 'crash'] as const) {
  test(`a second process reads the file, warns, and takes it over after the first one's ${end}`, async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const files = new MemoryFiles();
      const first = await start(world, files);
      first.table.set('before', '1');
      first.table.set('deleted', '1');
      await world.sleep(1_000);
      const second = await start(world, files);
      const watch = second.table.watch({ prefix: 'during' });
      assert.equal(second.table.get('before'), '1');
      second.table.set('second', '2');
      first.table.set('during', '1');
      first.table.delete('deleted');
      await world.sleep(5_000);
      assert.equal(second.warnings.length, 1);
      assert.match(second.warnings[0] ?? '', /another process is using the tables file/);
      assert.doesNotMatch(files.get(PATH) ?? '', /second/);
      await first.node[end]();
      await world.sleep(1_000);
      assert.equal((await watch.next()).value?.kind, 'create');
      second.node.crash();
      const third = await start(world, files);
      assert.deepEqual([...third.table.keys()], ['before', 'during', 'second']);
      await world.sleep(1_000);
      assert.deepEqual([...first.warnings, ...third.warnings], []);
    });
  });
}

// @shows lifetimes-12
test('a start that fails leaves the file as it was, even in a store without locks', async () => {
  class Unlocked extends MemoryFiles {
    override store(clock: Clock): FileStore {
      const store = super.store(clock);
      delete store.lock;
      return store;
    }
  }
  for (const files of [new MemoryFiles(), new Unlocked()]) {
    await simulate({ nodes: 0 }, async (world) => {
      const { node, table } = await start(world, files);
      for (const value of ['1', '2']) {
        table.set('k', value);
        await world.sleep(1_000);
      }
      await node.close();
      const text = files.get(PATH);
      const config = { tables: { file: PATH }, bindAddress: '203.0.113.9' };
      await assert.rejects(world.spawn({ files, config }));
      await world.sleep(1_000);
      assert.equal(files.get(PATH), text);
      const next = await start(world, files);
      await world.sleep(1_000);
      assert.deepEqual(next.warnings, [], 'the failed start has freed the file');
    });
  }
});

// @shows joins-22
test('close() resolves and warns if the file is in use, or the disk fails or throws', async () => {
  const faults: Record<string, FileStore['write']> = {
    ENOSPC: (_path, _text, done) => done(new TransportError('ERR_FILE', 'ENOSPC')),
    broken: () => assert.fail('broken'),
  };
  class Failing extends MemoryFiles {
    fault: FileStore['write'] | undefined;
    override store(clock: Clock): FileStore {
      const store = super.store(clock);
      return {
        ...store,
        append: (...call) => (this.fault ? this.fault(...call) : store.append(...call)),
        write: (...call) => (this.fault ? this.fault(...call) : store.write(...call)),
      };
    }
  }
  for (const reason of ['another process', 'ENOSPC', 'broken']) {
    await simulate({ nodes: 0 }, async (world) => {
      const files = new Failing();
      if (reason === 'another process') await start(world, files);
      const { node, table, warnings } = await start(world, files);
      await world.sleep(1_000);
      files.fault = faults[reason];
      table.set('k', 'v');
      await node.close();
      assert.match(warnings.at(-1) ?? '', new RegExp(`latest changes are not in .*: ${reason}`));
    });
  }
});

function unwritable({ node }: Started): number {
  return node.db.stats().files.filter(({ error }) => error !== null).length;
}

slow('replicas that share a file are healthy while one of them saves it', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new MemoryFiles();
    const all: Started[] = [];
    for (let at = 0; at < 4; at += 1) all.push(await start(world, files, 'prod'));
    const [holder, leaver, closer, heir] = all as [Started, Started, Started, Started];
    for (const [at, { table }] of all.entries()) table.set(`of-${at}`, 'v');
    await world.sleep(20_000);
    assert.deepEqual(
      all.flatMap(({ node }) => node.db.stats().files),
      [],
    );
    await closer.node.close();
    await world.sleep(20_000);
    leaver.table.set('last', 'v');
    await leaver.node.stop();
    await world.sleep(1_000);
    assert.match(files.get(PATH) ?? '', /"last"/);
    holder.node.crash();
    heir.table.set('later', 'v');
    await world.sleep(2_000);
    assert.match(files.get(PATH) ?? '', /"later"/);
    assert.deepEqual(
      all.flatMap(({ warnings }) => warnings),
      [],
    );
  });
});

slow(
  "the holder of a shared file keeps the others' networks, and is missed when it is cut off",
  async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const files = new MemoryFiles();
      const [holder, other] = [await start(world, files, 'one'), await start(world, files, 'two')];
      other.table.set('k', 'v');
      await world.sleep(10_000);
      assert.deepEqual([unwritable(other), other.warnings.length], [0, 0]);
      assert.match(files.get(PATH) ?? '', /"two"/);
      world.cut(holder.node.name, other.node.name);
      await world.sleep(60_000);
      assert.deepEqual([unwritable(other), other.warnings.length], [1, 1]);
    });
  },
);

/** As between containers, where nobody sees that the holder's process has ended. */
class LingeringLocks extends MemoryFiles {
  readonly dead: Clock[] = [];
  override unlock(clock: Clock): void {
    this.dead.push(clock);
  }
  expire(): void {
    for (const clock of this.dead) super.unlock(clock);
  }
}

for (const expires of [true, false]) {
  slow(
    `stop() after the holder's crash ${expires ? 'waits for its lock' : 'warns if its lock stays'}`,
    async () => {
      for (const writeAfterMs of [0, 3_000, 8_000]) {
        await simulate({ nodes: 0 }, async (world) => {
          const files = new LingeringLocks();
          const [holder, heir] = [
            await start(world, files, 'prod'),
            await start(world, files, 'prod'),
          ];
          holder.table.set('before', 'v');
          await world.sleep(5_000);
          holder.node.crash();
          await world.sleep(writeAfterMs);
          heir.table.set('last', 'v');
          await world.sleep(9_000 - writeAfterMs);
          const stopped = heir.node.stop();
          await world.sleep(1_000);
          if (expires) files.expire();
          await stopped;
          assert.equal(files.get(PATH)?.includes('"last"'), expires);
          assert.equal(
            heir.warnings.some((text) => text.includes('changes are not in')),
            !expires,
          );
        });
      }
    },
  );
}

slow(
  "stop() after the holder's crash does not warn if another replica takes the file over",
  async () => {
    // The replicas try the lock in turn, so this delay decides which of them gets it.
    for (const expiresAfterMs of [1_000, 1_250]) {
      await simulate({ nodes: 0 }, async (world) => {
        const files = new LingeringLocks();
        const [holder, heir] = [
          await start(world, files, 'prod'),
          await start(world, files, 'prod'),
        ];
        await start(world, files, 'prod');
        holder.table.set('before', 'v');
        await world.sleep(5_000);
        holder.node.crash();
        heir.table.set('last', 'v');
        await world.sleep(9_000);
        const stopped = heir.node.stop();
        await world.sleep(expiresAfterMs);
        files.expire();
        await stopped;
        assert.match(files.get(PATH) ?? '', /"last"/);
        assert.doesNotMatch(heir.warnings.join(), /changes are not in/);
      });
    }
  },
);

test('a replica that shares a file stops without a warning while the others keep writing', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new MemoryFiles();
    const holder = await start(world, files, 'prod');
    const leaver = await start(world, files, 'prod');
    await world.sleep(1_500);
    world.network.setLink(holder.node.host, leaver.node.host, { latencyMs: 30 });
    holder.node.every(10, () => holder.table.set('time', String(world.now)));
    await world.sleep(100);
    await leaver.node.db.stop();
    assert.deepEqual(leaver.warnings, []);
  });
});

// @shows joins-17
test('the last replica waits for the lock of one that has left, and saves its flushed writes', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new SlowDisk(500);
    const replicas: Started[] = [];
    while (replicas.length < 3) replicas.push(await start(world, files, 'prod'));
    await world.sleep(1_000);
    const [holder, second, last] = replicas as [Started, Started, Started];
    holder.table.set('first', 'v');
    await world.sleep(100);
    await holder.node.db.stop();
    const stopped = second.node.db.stop();
    await world.sleep(100);
    assert.equal(files.holder, second.node.name);
    last.table.set('last', 'v');
    await last.node.db.network('prod')?.flush();
    await Promise.all([stopped, last.node.db.stop()]);
    assert.match(files.get(PATH) ?? '', /"last"/);
    assert.deepEqual([second.warnings, last.warnings], [[], []]);
  });
});

slow(
  'replicas that write, leave the network and stop together all reach the shared file',
  async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const files = new MemoryFiles();
      const replicas: Started[] = [];
      while (replicas.length < 3) replicas.push(await start(world, files, 'prod'));
      await world.sleep(2_000);
      for (const { node, table } of replicas) {
        table.set(node.name, 'v');
        node.db.network('prod')?.leave();
      }
      await Promise.all(replicas.map(({ node }) => node.db.stop()));
      assert.deepEqual(
        replicas.flatMap(({ warnings }) => warnings),
        [],
      );
      assert.equal((await start(world, files)).table.size, 3);
    });
  },
);

slow(
  'replicas that stop in turn on a slow disk let the last one save, and none warns',
  async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const files = new SlowDisk(1_500);
      const replicas: Started[] = [];
      while (replicas.length < 6) replicas.push(await start(world, files, 'prod'));
      await world.sleep(3_000);
      const beganAt = world.now;
      const stops = replicas.map(async ({ node, table }, at) => {
        await world.sleep(60 * at);
        table.set(node.name, 'v');
        await node.db.stop();
      });
      await Promise.all(stops);
      assert.ok(world.now - beganAt < 7_000, 'more than two of them have rewritten the file');
      const warnings = replicas.flatMap((replica) => replica.warnings);
      assert.doesNotMatch(warnings.join(), /changes are not in/);
      assert.equal((await start(world, files)).table.size, 6);
    });
  },
);
