// Two processes with one tables file, as in a deploy, and what closing does with changes that it cannot save.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Table } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import type { Clock, FileStore } from '../../../../src/runtime/index.ts';
import { TransportError } from '../../../../src/runtime/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';

const PATH = '/data/tables';

interface Started {
  readonly node: SimNode;
  readonly table: Table<string>;
  readonly warnings: string[];
}

/** Starts a process that meets no other, so that only the file connects them. */
async function start(world: World, files: MemoryFiles): Promise<Started> {
  const node = await world.spawn({ files, join: false, config: { tables: { file: PATH } } });
  const warnings: string[] = [];
  node.db.on('warning', ({ code, message }) => {
    if (code === 'WARN_TABLES_FILE') warnings.push(message);
  });
  const network = await node.db.joinNetwork('prod');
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

slow('a file that was too large is saved on close() once it fits, and else warns', async () => {
  for (const shrinks of [true, false]) {
    await simulate({ nodes: 0 }, async (world) => {
      const files = new MemoryFiles();
      const { node, table, warnings } = await start(world, files);
      for (let at = 0; at < 34; at += 1) table.set(`large-${at}`, 'x'.repeat(1_000_000));
      await world.until(() => warnings.length > 0);
      if (shrinks) for (const key of table.keys()) table.delete(key);
      table.set('last', 'v');
      await node.close();
      if (shrinks) assert.deepEqual([...(await start(world, files)).table.keys()], ['last']);
      else assert.match(warnings.at(-1) ?? '', /latest changes are not in .*larger than/);
    });
  }
});
