// When the tables file is rewritten, and when it is left alone.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { programOf } from '../../../../testkit/released-program.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import { needs } from '../../../support/releases.ts';
import { bytes, utf8 } from '../../../../src/index.ts';
import { logHead } from '../../../../src/networkdb/tables/file/tables-file-text.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { slow, slowAfterFirst } from '../../../support/slow.ts';
import { memberOf } from '../../replication/spread/outboxes/members.ts';
import { churn, Disk, diskWith, PATH, saved, start, withNode } from './disk.ts';
import { entryOf } from './lines.ts';

const LARGE = entryOf('large', 'x'.repeat(1_100_000));
const SPARE_BYTES = 65_536;

const variant = slowAfterFirst();
// Each takes 10 kB in the file.
for (const [kind, value] of Object.entries({
  binary: Buffer.alloc(5_000, 0xff),
  text: Buffer.alloc(10_000, 'x'),
  escaped: Buffer.alloc(1_666, 1),
})) {
  variant(
    `a file of ${kind} values is compacted at twice their size, and not while it fills or at a start`,
    async () => {
      await withNode(async (first) => {
        const { world, disk } = first;
        const before = disk.replacements;
        let table = first.network.table('files', bytes, { lifetime: 'network' });
        for (let at = 0; at < 20; at += 1) {
          table.set(`file-${at}`, value);
          await world.sleep(1_000);
        }
        await first.node.close();
        table = (await start(world, disk)).network.table('files', bytes, { lifetime: 'network' });
        assert.equal(disk.replacements, before);
        const limit = 2 * disk.sizeOf(PATH) + SPARE_BYTES;
        let largest = 0;
        for (let at = 0; at < 35; at += 1) {
          table.set('file-0', Buffer.concat([value, Buffer.from(`${at}`)]));
          await world.sleep(1_000);
          largest = Math.max(largest, disk.sizeOf(PATH));
        }
        assert.equal(disk.replacements, before + 1);
        assert.ok(largest > 0.95 * limit && largest <= limit, `${largest} of ${limit} bytes`);
      });
    },
  );
}

test('a load right after the first start is saved once', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const disk = new Disk();
    const node = await world.spawn({ files: disk, config: { tables: { file: PATH } } });
    const network = await node.db.joinNetwork('n');
    const table = network.table('t', utf8(), { lifetime: 'network' });
    for (let at = 0; at < 100; at += 1) table.set(`key-${at}`, 'x'.repeat(100));
    await network.flush();
    await world.sleep(2_000);
    assert.deepEqual([disk.count('replace'), disk.appended.includes('key-')], [1, false]);
    node.crash();
    assert.equal((await start(world, disk)).table.size, 100);
  });
});

slow('the tombstones that a file must keep are no reason to compact it', async () => {
  await withNode(async ({ world, disk, node, table }) => {
    const before = disk.replacements;
    churn(table, 2_000);
    await world.sleep(2_000);
    // A close would purge the file.
    node.crash();
    await start(world, disk);
    assert.ok(disk.sizeOf(PATH) > SPARE_BYTES);
    assert.equal(disk.replacements, before);
  });
});

test('a start removes a deleted value from a file below 1 MiB, and leaves a larger file alone', async () => {
  for (const rest of ['', LARGE]) {
    await withNode(
      async ({ disk, table }) => {
        assert.deepEqual(
          [table.has('k'), disk.get(PATH)?.includes('secret')],
          [false, rest === LARGE],
        );
      },
      diskWith(entryOf('k', 'secret') + entryOf('k', null, 2) + rest),
    );
  }
});

slow(
  'a start rewrites a large file that is damaged, or has another header or other line endings',
  async () => {
    const whole = logHead('') + LARGE;
    for (const [text, warningCount] of [
      [whole + entryOf('k', 'v').replace('"v"', '"w"'), 1],
      [whole + entryOf('k', 'v').slice(0, 20), 1],
      [whole.replaceAll('\n', '\r\n'), 0],
      [LARGE, 0],
      [`# compact\n${whole}`, 0],
    ] as const) {
      const disk = new Disk();
      disk.set(PATH, text);
      await withNode(async ({ warnings }) => {
        assert.deepEqual([disk.get(PATH) === whole, warnings.length], [true, warningCount]);
      }, disk);
    }
  },
);

test('a file that is emptied before the first write of a process gets all its entries back', async () => {
  await withNode(
    async ({ disk, save }) => {
      assert.equal(disk.replacements, 0);
      disk.set(PATH, '');
      await save('b');
      assert.deepEqual(saved(disk).keys, ['a', 'b']);
    },
    diskWith(entryOf('a', 'v')),
  );
});

test('a start removes the unfinished file of a crashed rewrite, unless another process has the lock', async () => {
  for (const lockedFrom of [Infinity, 0]) {
    const disk = Object.assign(diskWith(entryOf('a', 'v')), { lockedFrom });
    disk.set(`${PATH}.new`, 'unfinished');
    await withNode(
      async () => assert.equal(disk.sizeOf(`${PATH}.new`) > 0, lockedFrom === 0),
      disk,
    );
  }
});

slow(
  'processes of the last release and of today take turns with one file',
  needs(LAST_RELEASE),
  async () => {
    const { create } = await programOf(LAST_RELEASE);
    const values = ['', 'ü', 'Zoë "表" 😀\n'.repeat(30), 'x'.repeat(20_000)];
    await simulate({ seed: 1 }, async (world) => {
      const files = new MemoryFiles();
      const written = new Map<string, string>();
      for (const [turn, createDb] of [create, undefined, undefined, create].entries()) {
        world.createDb = createDb;
        const { network, node, warnings } = await memberOf(
          await world.spawn({ files, config: { tables: { file: PATH } } }),
        );
        const table = network.table('sessions', utf8(), { lifetime: 'network', ttlMs: 3_600_000 });
        for (const [key, value] of written) assert.equal(table.get(key), value);
        for (const [at, value] of values.entries()) {
          table.set(`${turn}-${at}`, value);
          written.set(`${turn}-${at}`, value);
        }
        await world.sleep(1_000);
        await node.close();
        assert.deepEqual(warnings, []);
      }
    });
  },
);
