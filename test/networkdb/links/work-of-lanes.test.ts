import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LANE, laneId } from '../../../src/codec/index.ts';
import { workOf } from '../../support/work.ts';
import { Wires } from './wires.ts';

test('a stopping node sends its preferred lanes first, and does no more work for each among many', async () => {
  const works: number[] = [];
  for (const count of [100, 1_000]) {
    const wires = new Wires();
    const [{ links }, { received }] = [wires.add('a'), wires.add('b')];
    const work = await workOf(() => {
      for (let at = 1; at <= count; at += 1)
        links.send('b', laneId(LANE.writes, `tenant-${at}`, at < count ? 'any' : 'urgent'), [
          Uint8Array.of(1),
        ]);
      links.prefer(({ id }) => id.name === 'urgent');
      return wires.run(100);
    });
    assert.deepEqual([received.length, received[0]?.lane.name], [count, 'urgent']);
    works.push(work / count);
  }
  assert.ok(works[1]! < 1.35 * works[0]!, `the work for each grew: ${works.join(', ')}`);
});
