// Which ejections a caller tells operators of.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { seedsUpTo, slow, smallOr } from '../../support/slow.ts';
import type { Behaviour, Load } from './day.ts';
import { Day } from './day.ts';

const MINUTE_MS = 60_000;
const BUSY: Load = { callers: 1, instances: 3, perSecond: 100 };
const QUIET: Load = { ...BUSY, perSecond: 1 };

/** The instances fail these shares of their calls. The last share is also that of all further ones. */
function failing(...shares: number[]): Behaviour {
  return ({ instance }, draw) => ({ ms: 10, fails: draw() < (shares[instance] ?? shares.at(-1)!) });
}

function toldDuring(day: Day, ms: number, behaviour: Behaviour): string[] {
  day.behaviour = behaviour;
  day.callsAfter(ms);
  return day.ejections.splice(0);
}

function warmedUp(load: Load, ms = 2 * MINUTE_MS): Day {
  const day = new Day(load, failing(0));
  day.callsAfter(ms);
  return day;
}

test('a broken instance is told once, and so is its return', () => {
  const day = warmedUp(BUSY, 2_000);
  assert.deepEqual(toldDuring(day, 10_000, failing(1, 0)), ['ejected n0']);
  assert.deepEqual(toldDuring(day, 5_000, failing(0)), ['returned n0']);
});

test('at one call a second, an ejection is told in about a minute, each time', () => {
  for (const isRetried of [false, true]) {
    const day = warmedUp({ ...QUIET, isRetried });
    assert.deepEqual(toldDuring(day, 75_000, failing(1, 0)), ['ejected n0']);
    assert.deepEqual(toldDuring(day, 5 * MINUTE_MS, failing(0)), ['returned n0']);
    assert.deepEqual(toldDuring(day, 75_000, failing(0, 1, 0)), ['ejected n1']);
  }
});

slow('two instances that break together are both told', () => {
  const day = warmedUp({ ...QUIET, instances: 5 });
  const told = toldDuring(day, 2 * MINUTE_MS, failing(1, 1, 0));
  assert.deepEqual(told.sort(), ['ejected n0', 'ejected n1']);
});

slow('an instance that fails half its calls is told, and so is one that hangs', () => {
  const reason = new DOMException('late', 'TimeoutError');
  const hanging: Behaviour = ({ instance }) =>
    instance === 0 ? { ms: Infinity, abort: { ms: 1_000, reason } } : { ms: 10 };
  for (const behaviour of [failing(0.5, 0), hanging])
    assert.deepEqual(toldDuring(warmedUp(BUSY, 2_000), MINUTE_MS, behaviour), ['ejected n0']);
});

slow('a flapping instance gets one more line, and returns when it is calm', () => {
  const day = warmedUp(BUSY, 2_000);
  const told = Array.from({ length: 20 }, () => [
    ...toldDuring(day, 10_000, failing(1, 0.01)),
    ...toldDuring(day, 5_000, failing(0.01)),
  ]);
  assert.deepEqual(told.flat(), ['ejected n0', 'returned n0', 'ejected n0']);
  assert.deepEqual(toldDuring(day, MINUTE_MS, failing(0.01)), ['returned n0']);
});

slow('equal instances are never told, however often they fail', () => {
  for (const seed of seedsUpTo(10)) {
    for (const load of [BUSY, QUIET, { ...BUSY, isRetried: true }]) {
      for (const share of [0.001, 0.005, 0.02, 0.3]) {
        const day = new Day({ ...load, seed }, failing(share));
        const ms = (1_000 * smallOr(5_000, 50_000)) / load.perSecond;
        assert.deepEqual(toldDuring(day, ms, failing(share)), [], `${seed} ${share}`);
      }
    }
  }
});

slow('an outage that all instances share blames none, at its start or its end', () => {
  for (const seed of seedsUpTo(10)) {
    for (const share of [0.2, 0.5, 0.9, 1]) {
      const day = warmedUp({ ...BUSY, seed, isRetried: seed % 2 === 0 }, 20_000);
      const told = [toldDuring(day, 10_000, failing(share)), toldDuring(day, 10_000, failing(0))];
      assert.deepEqual(told.flat(), [], `${seed} ${share}`);
    }
  }
});
