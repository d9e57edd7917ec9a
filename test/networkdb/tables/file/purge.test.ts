// How soon a value that was deleted, replaced or has expired leaves the tables file, and what that costs.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../../src/index.ts';
import { Compaction } from '../../../../src/networkdb/tables/file/compaction.ts';
import { LogFile } from '../../../../src/networkdb/tables/file/log-file.ts';
import { Silence } from '../../../../src/networkdb/tables/file/silence.ts';
import type { Clock } from '../../../../src/runtime/index.ts';
import { slow, slowAfterFirst } from '../../../support/slow.ts';
import type { start } from './disk.ts';
import { Disk, diskWith, PATH, withNode } from './disk.ts';
import { entryOf } from './lines.ts';

type Started = Awaited<ReturnType<typeof start>>;

const TWO_MINUTES_MS = 120_000;
const hasSecret = ({ disk }: Started): boolean => disk.get(PATH)?.includes('secret') === true;

/** Each way to outdate the entry `k`, in a table whose entries last for a minute. */
const ENDS: Readonly<Record<string, (started: Started) => unknown>> = {
  deleted: (started) => tokensOf(started).delete('k'),
  replaced: (started) => tokensOf(started).set('k', 'another'),
  expired: ({ world }) => world.sleep(60_000),
};

function tokensOf({ network }: Started) {
  return network.table('tokens', utf8(), { lifetime: 'network', ttlMs: 60_000 });
}

const variant = slowAfterFirst();
for (const [how, end] of Object.entries(ENDS)) {
  variant(`a value leaves the file within two minutes, and at a stop: ${how}`, async () => {
    for (const isStopped of [false, true]) {
      await withNode(async (started) => {
        await started.save('kept');
        tokensOf(started).set('k', 'secret');
        await started.world.sleep(1_000);
        assert.ok(hasSecret(started));
        await end(started);
        await (isStopped ? started.db.stop() : started.world.sleep(TWO_MINUTES_MS));
        assert.deepEqual([hasSecret(started), started.warnings], [false, []]);
        assert.match(started.disk.get(PATH) ?? '', /"kept"/);
      });
    }
  });
}

slow('a value that is deleted during a purge gets a purge of its own', async () => {
  await withNode(async (started) => {
    const { disk, save, table, world } = started;
    await save('a');
    await save('k', 'secret');
    table.delete('a');
    disk.onReplace = () => table.has('k') && table.delete('k');
    await world.until(() => !table.has('k'), { withinMs: TWO_MINUTES_MS });
    await world.sleep(1_000);
    assert.ok(hasSecret(started));
    await world.sleep(TWO_MINUTES_MS);
    assert.ok(!hasSecret(started));
  });
});

slow('a value that a crash has left in a large file leaves it after the next start', async () => {
  const lines =
    entryOf('k', 'secret') + entryOf('k', null, 2) + entryOf('l', 'x'.repeat(1_100_000));
  await withNode(async (started) => {
    assert.ok(hasSecret(started));
    await started.world.sleep(TWO_MINUTES_MS);
    assert.ok(!hasSecret(started));
  }, diskWith(lines));
});

slow('a purge that fails warns, and is repeated until it works', async () => {
  await withNode(async (started) => {
    const { disk, save, table, warnings, world } = started;
    await save('k', 'secret');
    disk.canReplace = false;
    table.delete('k');
    await world.sleep(300_000);
    assert.equal(warnings.filter((text) => text.includes('still has outdated values')).length, 3);
    disk.canReplace = true;
    await world.sleep(TWO_MINUTES_MS);
    assert.ok(!hasSecret(started));
  });
});

slow('a file that only grows is never rewritten, and a busy one once in 90 s', async () => {
  await withNode(async ({ db, disk, save }) => {
    const before = disk.replacements;
    for (let at = 0; at < 200; at += 1) await save(`new-${at}`);
    assert.equal(disk.replacements, before);
    for (let at = 0; at < 400; at += 1) await save('busy', String(at));
    assert.equal(disk.replacements, before + 4);
    await db.stop();
    assert.equal(disk.replacements, before + 5);
  });
});

test('purges of a large file are a second apart for each megabyte', () => {
  const clock = { now: () => 0 } as Clock;
  const file = new LogFile(new Disk().store(clock), PATH, 'n1', new Silence(clock));
  const compaction = new Compaction(file, clock);
  Object.defineProperty(compaction.needed, 'bytes', { value: 307_200_000 });
  assert.equal(compaction.msToPurge, Infinity);
  compaction.fileRead({ hasOutdatedLines: true, isRegular: true });
  assert.equal(compaction.msToPurge, 90_000);
  compaction.rewriteBegan();
  assert.equal(compaction.msToPurge, 300_000);
});
