// What a restart finds in the tables file: after a burst, a leave, a blind write, or many deletes.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import type { Table } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { LogReader } from '../../../../src/networkdb/tables/file/tables-file-text.ts';
import type { Clock, FileStore } from '../../../../src/runtime/index.ts';
import { TransportError } from '../../../../src/runtime/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';

const PATH = '/data/tables';
const HOUR_MS = 3_600_000;

interface Started {
  readonly node: SimNode;
  readonly table: Table<string>;
  readonly warnings: string[];
}

class Disk extends MemoryFiles {
  fault: 'full' | 'noCopy' | 'hangs' | null = null;

  override store(clock: Clock): FileStore {
    const store = super.store(clock);
    const faulty =
      (method: 'append' | 'write'): FileStore['write'] =>
      (path, text, done) => {
        const isFull = this.fault === 'full' || (this.fault === 'noCopy' && path !== PATH);
        if (isFull) done(new TransportError('ERR_FILE', 'ENOSPC'));
        else if (this.fault === 'hangs')
          clock.schedule(20_000, () => store[method](path, text, done));
        else store[method](path, text, done);
      };
    return { ...store, append: faulty('append'), write: faulty('write') };
  }
}

async function start(world: World, files: MemoryFiles, join = true): Promise<Started> {
  const config = { tables: { file: PATH }, limits: { maxTombstones: 20 } };
  const node = await world.spawn({ files, config, ...(join ? {} : { join }) });
  const warnings: string[] = [];
  node.db.on('warning', ({ code, message }) => {
    if (code !== 'WARN_LIMIT') warnings.push(`${code}: ${message}`);
  });
  const network = await node.db.joinNetwork('prod');
  return { node, warnings, table: network.table('t', utf8(), { lifetime: 'network' }) };
}

async function churn(world: World, table: Table<string>, count: number): Promise<void> {
  for (let at = 0; at < count; at += 1) {
    table.set(`job-${at}`, 'x');
    table.delete(`job-${at}`);
    await world.sleep(5);
  }
}

slow('a burst of 45 MB is saved, and so is a delete after it', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new Disk();
    const { node, table, warnings } = await start(world, files);
    table.set('flag', 'on');
    await world.sleep(1_000);
    for (let at = 0; at < 45; at += 1) table.set(`large-${at}`, 'x'.repeat(1_000_000));
    await world.sleep(5_000);
    table.delete('flag');
    await world.sleep(1_000);
    node.crash();
    assert.deepEqual(warnings, []);
    const next = await start(world, files);
    assert.deepEqual([next.table.size, next.table.has('flag')], [45, false]);
  });
});

for (const end of ['close', 'crash'] as const) {
  for (const downMs of [0, 2 * HOUR_MS]) {
    slow(`forgotten deletes hold after a ${end} and ${downMs} ms without a process`, async () => {
      await simulate({ nodes: 0 }, async (world) => {
        const [newer, older] = [new Disk(), new Disk()];
        const a = await start(world, newer);
        for (const key of ['first', 'kept', 'last']) a.table.set(key, 'x');
        await world.sleep(downMs === 0 ? 1_900_000 : 1_000);
        older.set(PATH, newer.get(PATH) ?? '');
        a.table.delete('first');
        await world.sleep(5);
        await churn(world, a.table, 50);
        a.table.delete('last');
        await world.sleep(1_000);
        await a.node[end]();
        await world.sleep(downMs);
        // This start rewrites the file without the tombstones that no longer fit.
        const between = await start(world, newer);
        await world.sleep(1_000);
        await between.node.close();
        const both = [await start(world, newer), await start(world, older)];
        await world.sleep(60_000);
        for (const { table } of both) assert.deepEqual([...table.keys()], ['kept']);
        assert.deepEqual(
          both.flatMap(({ warnings }) => warnings),
          [],
        );
      });
    });
  }
}

test('the oldest lasting tombstones are the ones that are forgotten', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new Disk();
    const a = await start(world, files);
    await churn(world, a.table, 50);
    await a.node.close();
    await start(world, files);
    await world.sleep(1_000);
    const kept = [...(files.get(PATH) ?? '').matchAll(/job-(\d+)/g)].map(([, at]) => Number(at));
    assert.deepEqual(
      kept,
      Array.from({ length: 20 }, (_, at) => 30 + at),
    );
  });
});

slow('a member that stopped while it was catching up deletes nothing on its return', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const [whole, partial, late] = [new Disk(), new Disk(), new Disk()];
    const apart = await start(world, whole, false);
    apart.table.set('setting', 'x');
    await apart.node.close();
    const source = await start(world, partial);
    await churn(world, source.table, 15);
    await world.sleep(300_000);
    const joiner = await start(world, late);
    await churn(world, joiner.table, 40);
    await world.sleep(1_000);
    for (const { node } of [source, joiner]) node.crash();
    await world.sleep(2 * HOUR_MS);
    const both = [await start(world, late), await start(world, whole)];
    await world.sleep(60_000);
    for (const { table } of both) assert.equal(table.get('setting'), 'x');
  });
});

test('the golden tables file with a cutoff and a blind write is parsed correctly', () => {
  const reader = new LogReader('');
  const lines = readFileSync('test/golden/tables-file-1-cutoff.txt', 'utf8').split('\n');
  const [blind] = lines.flatMap((line) => reader.read(line) ?? []);
  assert.deepEqual(
    [blind?.version.history.seenBefore, blind?.version.history.blindSince],
    [1, 2_000_000_001],
  );
  assert.deepEqual([...reader.end()], [['prod\0', 1_400_000]]);
  assert.deepEqual([...reader.cutoffs], [['prod\0', { forgotten: 1_600_000, sure: 1_500_000 }]]);
});

test('the golden tables file with serial numbers is parsed, but proves no delete if it is damaged', () => {
  const text = readFileSync('test/golden/tables-file-2-seen.txt', 'utf8');
  const read = (from: string): unknown => {
    const reader = new LogReader('');
    const entries = from.split('\n').flatMap((line) => reader.read(line) ?? []);
    return { serials: entries.map(({ version }) => version.serial), vectors: reader.vectors(0) };
  };
  const flags = { keyspace: 'prod\0', table: 'flags', cutoff: 2_000_000_002, date: 0 };
  const deny = { keyspace: 'prod\0\0', table: 'deny', cutoff: 0, date: 1_800_000_000_000 };
  assert.deepEqual(read(text), {
    serials: [8_850, 4_000_000_000_000_001],
    vectors: [
      { ...flags, seen: [[8_801, 8_850]] },
      { ...deny, seen: [[4_000_000_000_000_000, 4_000_000_000_000_001]] },
    ],
  });
  assert.deepEqual(read(text.replace('dark-mode', 'dark-mod')), {
    serials: [4_000_000_000_000_001],
    vectors: [flags, deny].map((table) => ({ ...table, seen: [] })),
  });
});

test('a file whose lines end in a carriage return alone opens whole', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new Disk();
    const { node, table } = await start(world, files);
    table.set('k', 'a\rb');
    await node.close();
    files.set(PATH, (files.get(PATH) ?? '').replaceAll('\n', '\r'));
    assert.equal((await start(world, files)).table.get('k'), 'a\rb');
  });
});

// @shows joins-14
test('when leave() resolves, the file holds the last writes', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new Disk();
    const { node, table, warnings } = await start(world, files);
    await world.sleep(1_000);
    table.set('k', 'v');
    await node.db.leave();
    node.crash();
    assert.deepEqual(warnings, []);
    assert.equal((await start(world, files)).table.get('k'), 'v');
  });
});

test('leave() warns if the file is in use, or the disk is full or hangs', async () => {
  const cases = [
    [null, 'another process'],
    ['full', 'ENOSPC'],
    ['hangs', 'the write'],
  ] as const;
  for (const [fault, reason] of cases) {
    await simulate({ nodes: 0 }, async (world) => {
      const files = new Disk();
      if (fault === null) await start(world, files, false);
      const { node, table, warnings } = await start(world, files, false);
      await world.sleep(1_000);
      files.fault = fault;
      table.set('k', 'v');
      await node.db.leave();
      assert.match(warnings.at(-1) ?? '', new RegExp(`latest changes are not in .*: ${reason}`));
      await world.sleep(30_000);
    });
  }
});

test('a blind write is still reported after a restart from the file', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const a = await start(world, new Disk());
    a.table.set('k', 'real');
    await world.sleep(1_000);
    const files = new Disk();
    const alone = await start(world, files, false);
    alone.table.set('k', 'default');
    await alone.node.close();
    const back = await start(world, files);
    await world.until(() => a.table.get('k') === 'default');
    assert.match([...a.warnings, ...back.warnings].join(), /WARN_BLIND_OVERWRITE/);
  });
});

test('the warning of a damaged file names no copy that could not be written', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new Disk();
    files.set(PATH, 'networkdb-tables 1\nhalf a li\n');
    files.fault = 'noCopy';
    const { warnings } = await start(world, files);
    await world.sleep(20_000);
    assert.doesNotMatch(warnings.join(), /What could not be read is in/);
    assert.match(warnings.join(), /line 2 is damaged/);
  });
});

slow(
  'a node whose file has forgotten deletes warns of an unknown older entry in its first sync',
  async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const [older, newer] = [new Disk(), new Disk()];
      const apart = await start(world, older);
      apart.table.set('setting', 'x');
      await apart.node.close();
      await world.sleep(1_000);
      const first = await start(world, newer, false);
      await churn(world, first.table, 30);
      await first.node.close();
      await start(world, older, false);
      const { table, warnings } = await start(world, newer);
      assert.equal(table.get('setting'), 'x');
      assert.match(warnings.join(), /setting/);
    });
  },
);

test('a start saves the date by which it has ended entries, in case that date is wrong', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new Disk();
    const savedDate = (): number => {
      const reader = new LogReader('');
      for (const line of (files.get(PATH) ?? '').split('\n')) reader.read(line);
      return Math.max(...reader.vectors(0).map(({ date }) => date));
    };
    const { node } = await start(world, files);
    const network = await node.db.joinNetwork('shop');
    const carts = network.table('carts', utf8(), { lifetime: 'network', ttlMs: 10_000 });
    await world.sleep(6_000);
    carts.set('cart', 'x');
    await node.close();
    const before = savedDate();
    await world.sleep(HOUR_MS);
    await start(world, files, false);
    await world.sleep(100);
    assert.ok(before > 0 && savedDate() >= before + HOUR_MS);
  });
});
