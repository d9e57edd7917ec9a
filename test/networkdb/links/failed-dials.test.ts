import assert from 'node:assert/strict';
import { test } from 'node:test';

import { FailedDials } from '../../../src/networkdb/links/failed-dials.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';

test('failed dials are reported after 15 s, counted from when the member was last heard or gone', () => {
  for (const interruption of ['none', 'heard', 'gone']) {
    const clock = new VirtualClock();
    const blamed: string[] = [];
    const roundTrip = (_: string, _ms: number, done: (is: boolean) => void): void => done(true);
    const warn = { noLink: (_: string, member: string) => blamed.push(member) };
    const dials = new FailedDials({ clock, membership: { pings: { roundTrip } }, warn } as never);
    let heardAt = -Infinity;
    const blamedAfter = (ms: number): string[] => {
      clock.runFor(ms);
      dials.note('a', heardAt);
      return blamed.splice(0);
    };
    assert.deepEqual([blamedAfter(0), blamedAfter(14_000)], [[], []]);
    if (interruption === 'heard') heardAt = clock.now();
    if (interruption === 'gone') dials.forget('a');
    if (interruption !== 'none') assert.deepEqual(blamedAfter(1_000), [], interruption);
    assert.deepEqual(blamedAfter(15_000), ['a'], interruption);
  }
});
