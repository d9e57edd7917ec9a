// What the tables file costs the disk.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Clock, FileStore } from '../../../../src/runtime/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { atMost } from '../../../support/costs.ts';
import { fill, memberOf } from '../../replication/spread/outboxes/members.ts';

/** A disk that records the texts that are written or appended. */
class RecordingDisk extends MemoryFiles {
  readonly written: string[] = [];

  override store(clock: Clock): FileStore {
    const store = super.store(clock);
    const recorded =
      (method: 'append' | 'write'): FileStore['write'] =>
      (path, text, done) => {
        this.written.push(text);
        store[method](path, text, done);
      };
    return { ...store, append: recorded('append'), write: recorded('write') };
  }
}

// @shows saving-35
test('changes reach the disk in few writes, without the entries that stay the same', async () => {
  await simulate({ seed: 1, nodes: 0 }, async (world) => {
    const files = new RecordingDisk();
    const node = await world.spawn({ files, config: { tables: { file: '/data/tables' } } });
    const { lasting } = await memberOf(node);
    fill(lasting, 100, 'x'.repeat(500));
    await world.sleep(2_000);
    files.written.length = 0;
    for (let at = 0; at < 100; at += 1) {
      lasting.set('counter', `${at}`);
      await world.sleep(20);
    }
    await world.sleep(1_000);
    assert.ok(files.written.length > 0);
    atMost(files.written.length, 10, 'writes');
    atMost(files.written.join('').length, 3_000, 'characters');
  });
});
