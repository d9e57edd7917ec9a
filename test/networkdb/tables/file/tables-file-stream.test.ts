// A tables file of many pieces: what happens while it is compacted, and where a store's limit is.
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { metrics } from '../../../../src/tools/diagnostics/index.ts';
import type { Table } from '../../../../src/index.ts';
import { NetworkDB, utf8 } from '../../../../src/index.ts';
import { LogFile } from '../../../../src/networkdb/tables/file/log-file.ts';
import { Silence } from '../../../../src/networkdb/tables/file/silence.ts';
import { logHead } from '../../../../src/networkdb/tables/file/tables-file-text.ts';
import {
  MAX_WHOLE_BYTES,
  textOf,
  wholeTexts,
} from '../../../../src/networkdb/tables/file/whole-texts.ts';
import type { Clock, FileStore, FileStreams } from '../../../../src/runtime/index.ts';
import { FILE_STREAMS } from '../../../../src/runtime/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { MemoryFiles, simulate, VirtualClock } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import { entryOf } from './lines.ts';

const PATH = '/data/tables';
const LARGE = 'x'.repeat(600_000);

/** A disk with streams, on which each piece of a new file takes a second. */
class SlowDisk extends MemoryFiles {
  isReplacing = false;

  override store(clock: Clock): FileStore {
    const store = super.store(clock);
    const replace: FileStreams['replace'] = async (path, pieces) => {
      let text = '';
      this.isReplacing = true;
      try {
        for await (const piece of pieces) {
          text += textOf(piece);
          await new Promise<void>((done) => clock.schedule(1_000, done));
        }
        this.set(path, text);
      } finally {
        this.isReplacing = false;
      }
    };
    return { ...store, [FILE_STREAMS]: { ...wholeTexts(store), replace } };
  }
}

async function tableOf(db: NetworkDB): Promise<Table<string>> {
  return (await db.joinNetwork('prod')).table('t', utf8(), { lifetime: 'network' });
}

async function start(world: World, files: MemoryFiles) {
  const node = await world.spawn({ files, config: { tables: { file: PATH } } });
  return { node, table: await tableOf(node.db) };
}

/** Starts a node, and waits until it has begun to compact six pieces. */
async function startCompacting(world: World, files: SlowDisk) {
  const started = await start(world, files);
  await world.sleep(3_000);
  for (const value of [LARGE + 'x'.repeat(20_000), LARGE]) {
    await world.sleep(1_000);
    for (let at = 0; at < 10; at += 1) started.table.set(`large-${at}`, value);
  }
  await world.until(() => files.isReplacing);
  return started;
}

slow('a change during a long compaction is saved at once, and is in the new file too', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new SlowDisk();
    const { node, table } = await startCompacting(world, files);
    table.set('during', 'v');
    table.delete('large-9');
    await world.sleep(1_500);
    assert.ok(files.isReplacing && files.get(PATH)?.includes('"during"'));
    await world.until(() => !files.isReplacing);
    node.crash();
    const next = await start(world, files);
    assert.deepEqual([next.table.get('during'), next.table.has('large-9')], ['v', false]);
  });
});

slow(
  'a leave does not wait for a compaction, and the close then removes what is outdated',
  async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const files = new SlowDisk();
      const { node, table } = await startCompacting(world, files);
      table.set('last', 'v');
      const askedAt = world.now;
      await node.db.leave();
      assert.ok(world.now - askedAt < 2_500);
      await node.close();
      assert.ok((files.get(PATH) ?? '').length < 11 * LARGE.length);
      assert.equal((await start(world, files)).table.size, 11);
    });
  },
);

for (const ending of ['stop', 'leave', 'close'] as const) {
  slow(
    `short runs that end with ${ending}() keep the file within three times its entries`,
    async () => {
      await simulate({ nodes: 0 }, async (world) => {
        const files = new MemoryFiles();
        const sizes: number[] = [];
        for (const run of 'abcde') {
          const { node, table } = await start(world, files);
          for (const key of ['a', 'b', 'c']) table.set(key, run + LARGE);
          await node.db[ending]();
          if (ending === 'leave') node.crash();
          sizes.push(Math.round((files.get(PATH) ?? '').length / (3 * LARGE.length)));
        }
        assert.equal(Math.max(...sizes), ending === 'leave' ? 3 : 1);
      });
    },
  );
}

slow(
  'a stop saves its last changes before it waits for an overdue compaction, and does not warn of that wait',
  async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const files = new SlowDisk();
      const lines = [1, 2, 3, 4].flatMap((time) =>
        ['a', 'b', 'c', 'd', 'e', 'f'].map((key) => entryOf(key, LARGE, time)),
      );
      files.set(PATH, logHead('') + lines.join(''));
      const { node, table } = await start(world, files);
      const warnings: string[] = [];
      node.db.on('warning', ({ message }) => warnings.push(message));
      await world.until(() => files.isReplacing);
      table.set('last', 'v');
      await node.db.leave({ timeoutMs: 1_500 });
      assert.ok(files.isReplacing && files.get(PATH)?.includes('"last"'));
      await node.close();
      assert.ok((files.get(PATH) ?? '').length < 7 * LARGE.length);
      assert.deepEqual([files.get(PATH)?.includes('"last"'), warnings], [true, []]);
    });
  },
);

slow('the file shrinks soon after its values are deleted or expire', async () => {
  for (const ttlMs of [undefined, 5_000]) {
    await simulate({ nodes: 0 }, async (world) => {
      const files = new MemoryFiles();
      const { node } = await start(world, files);
      const options = { lifetime: 'network', ...(ttlMs !== undefined && { ttlMs }) } as const;
      const pages = node.db.network('prod')!.table('pages', utf8(), options);
      pages.set('page', LARGE);
      await world.sleep(2_000);
      assert.ok((files.get(PATH) ?? '').length > LARGE.length);
      if (ttlMs === undefined) pages.delete('page');
      await world.sleep(120_000);
      assert.ok((files.get(PATH) ?? '').length < 1_000, `ttlMs ${String(ttlMs)}`);
    });
  }
});

slow('a store with only read, append and write works, and its limit is a metric', async () => {
  class Plain extends MemoryFiles {
    override store(clock: Clock): FileStore {
      const store = super.store(clock);
      return {
        read: (path, done) => store.read(path, done),
        append: (path, text, done) => store.append(path, text, done),
        write: (path, text, done) => store.write(path, text, done),
      };
    }
  }
  await simulate({ nodes: 0 }, async (world) => {
    const files = new Plain();
    const { node, table } = await start(world, files);
    for (let at = 0; at < 4; at += 1) table.set(`large-${at}`, LARGE);
    await world.sleep(2_000);
    const figures = ['used', 'allowed'].map((which) => {
      const { samples } = metrics(node.db).find(({ name }) => name === `networkdb_limit_${which}`)!;
      return samples.find(({ labels }) => labels['limit'] === 'tablesFileBytes')?.value;
    });
    assert.deepEqual(figures, [files.get(PATH)?.length, MAX_WHOLE_BYTES]);
    await node.close();
    assert.equal((await start(world, files)).table.size, 4);
  });
});

// @shows lifetimes-11
test('a store of whole texts is never given more than it can read back', async () => {
  const refuse = (): never => assert.fail('written');
  const file = new LogFile(
    { read: refuse, append: refuse, write: refuse },
    PATH,
    'a',
    new Silence(new VirtualClock()),
  );
  file.bytes = MAX_WHOLE_BYTES - 1;
  await assert.rejects(file.append('ab'), { code: 'ERR_FILE', message: /would be larger than/ });
});

slow(
  'a real file of several pieces opens whole in UTF-16 with CRLF, and has no limit',
  async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'networkdb-'));
    t.after(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'tables');
    const value = 'ä😀'.repeat(60_000);
    for (let round = 0; round < 3; round += 1) {
      const db = await NetworkDB.create({
        bindAddress: '127.0.0.1',
        bindPort: 0,
        tables: { file },
      });
      const table = await tableOf(db);
      const held = [...table.entries()].map((entry) => entry.value === value);
      for (const key of ['a', 'b', 'c']) table.set(`${key}${round}`, value);
      const { limits } = db.stats().tables;
      await db.close();
      assert.deepEqual(held, Array<boolean>(3 * round).fill(true));
      assert.ok(!('tablesFileBytes' in limits));
      assert.deepEqual(readdirSync(folder), ['tables']);
      const text = readFileSync(file, 'utf8').replaceAll('\n', '\r\n');
      writeFileSync(file, `\ufeff${text}`, round === 0 ? 'utf16le' : 'utf8');
    }
  },
);
