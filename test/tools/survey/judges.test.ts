import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Latencies } from '../../../src/runtime/index.ts';
import { readCallerReport } from '../../../src/tools/survey/calls/answer.ts';
import { ServiceCalls } from '../../../src/tools/survey/calls/service-calls.ts';
import { slow, smallOr } from '../../support/slow.ts';
import type { Behaviour, Load } from './day.ts';
import { Day } from './day.ts';

const QUIET: Load = { callers: 1, instances: 4, perSecond: 1 };
const BUSY: Load = { callers: 2, instances: 4, perSecond: 20 };
const DEAD: Behaviour = () => ({ ms: 1, fails: true });
const SLOW: Behaviour = (_, draw) => ({ ms: 300 + 50 * draw() });
const HANGS: Behaviour = () => ({ ms: Infinity });
const LONG_POLL: Behaviour = () => ({ ms: 25_000 });
const ALL = [0, 1, 2, 3];

function healthy(failureRate = 0): Behaviour {
  return (_, draw) => ({ ms: 10 + 10 * draw(), fails: draw() < failureRate });
}

/** A service that has been healthy for two minutes, until some instances change. */
function incident(load: Load, sick: readonly number[], fault: Behaviour, usual = healthy()): Day {
  const day = new Day(load, usual);
  assert.deepEqual(day.after(120_000), []);
  day.behaviour = (place, draw) => (sick.includes(place.instance) ? fault : usual)(place, draw);
  return day;
}

/** Everything that is named in a number of looks. */
function namedIn(day: Day, looks: number, everyMs = 1_000): string[] {
  return [...new Set(Array.from({ length: looks }, () => day.after(everyMs)).flat())];
}

for (const load of [QUIET, { callers: 5, instances: 4, perSecond: 1 }, { ...BUSY, perSecond: 5 }]) {
  for (const failureRate of [0.002, 0.02, 0.1]) {
    slow(
      `a healthy service raises no false alarm: ${JSON.stringify({ ...load, failureRate })}`,
      () => {
        // One call in twenty takes a slow route.
        const day = new Day(load, (_, draw) => ({
          ms: draw() < 0.05 ? 500 + 500 * draw() : 5 - 20 * Math.log(1 - draw()),
          fails: draw() < failureRate,
        }));
        const looks = Array.from({ length: 120 * smallOr(1, 24) }, () => day.after(30_000));
        assert.deepEqual(looks.flat(), []);
      },
    );
  }
}

for (const isRetried of [true, false]) {
  slow(
    `at one call a second, a dead instance is named within 80 s and stays named: ${isRetried ? 'GET' : 'POST'}`,
    () => {
      const day = incident({ ...QUIET, isRetried }, [1], DEAD);
      assert.ok(day.secondsUntil(['n1 fails']) <= 80);
      for (let look = 0; look < 30; look += 1) assert.deepEqual(day.after(30_000), ['n1 fails']);
      day.behaviour = healthy();
      assert.ok(day.secondsUntil([]) <= 360);
    },
  );
}

test('callers that each have little evidence add it up', () => {
  const day = incident({ callers: 10, instances: 4, perSecond: 2 }, [1], DEAD, healthy(0.005));
  day.after(480_000);
  for (let look = 0; look < 10; look += 1) assert.deepEqual(day.after(30_000), ['n1 fails']);
});

test('a dead instance is named although every tenth call fails anyway', () => {
  assert.ok(incident(BUSY, [1], DEAD, healthy(0.1)).secondsUntil(['n1 fails']) <= 180);
});

test('an instance that fails half of its calls is named', () => {
  assert.ok(incident(BUSY, [2], healthy(0.5)).secondsUntil(['n2 fails']) <= 60);
});

test('two dead instances do not excuse each other', () => {
  assert.ok(incident(QUIET, [0, 1], DEAD).secondsUntil(['n0 fails', 'n1 fails']) <= 180);
});

for (const load of [QUIET, BUSY]) {
  test(`when all instances fail, none is blamed, neither then nor afterwards: ${load.perSecond} a second`, () => {
    const day = incident(load, [0, 1, 2, 3], DEAD);
    const during = Array.from({ length: 90 }, () => day.after(1_000));
    assert.deepEqual(during[15], ['calls fail']);
    day.behaviour = healthy();
    const afterwards = Array.from({ length: 90 }, () => day.after(1_000));
    assert.deepEqual([...new Set([...during, ...afterwards].flat())], ['calls fail']);
    assert.deepEqual(afterwards.at(-1), []);
  });
}

test('the failures of one small caller are not lost among the calls of the others', () => {
  const day = incident({ callers: 10, instances: 2, perSecond: 20 }, [0, 1], (place, draw) =>
    (place.caller === 3 ? DEAD : healthy())(place, draw),
  );
  assert.deepEqual(day.after(30_000), ['calls fail']);
});

test('a slow instance is named while the balancer avoids it, until it recovers', () => {
  const day = incident(BUSY, [3], SLOW);
  assert.ok(day.secondsUntil(['n3 is slow']) <= 30);
  assert.deepEqual(day.after(120_000), ['n3 is slow']);
  day.behaviour = healthy();
  assert.ok(day.secondsUntil([]) <= 60);
});

test('an instance that never answers is named', () => {
  assert.ok(incident(QUIET, [1], HANGS).secondsUntil(['n1 is slow']) <= 120);
});

for (const timeoutMs of [Infinity, 30_000, 60_000]) {
  test(`when all instances hang, that is one problem of the service for as long as it lasts: timeout ${timeoutMs}`, () => {
    const abort = { ms: timeoutMs, reason: new DOMException('late', 'TimeoutError') };
    const fault: Behaviour = timeoutMs === Infinity ? HANGS : () => ({ ms: Infinity, abort });
    const day = incident({ ...QUIET, perSecond: 3 }, ALL, fault);
    assert.deepEqual(namedIn(day, 12), ['calls fail']);
    for (let look = 0; look < 90; look += 1)
      assert.deepEqual(day.after(look < 70 ? 1_000 : 40_000), ['calls fail']);
    day.behaviour = healthy();
    assert.ok(day.secondsUntil([]) <= 130);
  });
}

test('a caller that has never had an answer reports a hang after two minutes', () => {
  const day = new Day(QUIET, HANGS);
  assert.deepEqual([day.after(110_000), day.after(20_000)], [[], ['calls fail']]);
});

test('long polls that start together are no hang', () => {
  for (const instances of [1, 3]) {
    const day = new Day({ callers: 1, instances, perSecond: 3 }, healthy());
    day.after(5_000);
    day.burst(8, LONG_POLL);
    assert.deepEqual(namedIn(day, 24), []);
  }
});

slow('failures in a row add up over callers', () => {
  for (const seed of [1, 2, 3]) {
    const day = incident({ callers: 6, instances: 3, perSecond: 3, seed }, [1], DEAD);
    assert.ok(day.secondsUntil(['n1 fails']) <= 10);
    for (let look = 0; look < 20; look += 1) assert.deepEqual(day.after(10_000), ['n1 fails']);
  }
});

test('failures of two callers are not in a row if an answer came between them', () => {
  const day = new Day({ callers: 2, instances: 3, perSecond: 1 }, healthy());
  day.after(120_000);
  const tries = [0, 0];
  day.behaviour = ({ caller, instance }) => ({
    ms: 10,
    fails: instance === 1 && (tries[caller]! += 1) === 1 + 4 * caller,
  });
  assert.deepEqual(namedIn(day, 120), []);
});

test('a slow instance is named although each caller uses only the instance of its zone', () => {
  const day = incident({ callers: 3, instances: 3, perSecond: 9, isZoned: true }, [2], SLOW);
  assert.ok(day.secondsUntil(['n2 is slow']) <= 70);
  for (let look = 0; look < 20; look += 1) assert.deepEqual(day.after(10_000), ['n2 is slow']);
});

slow('some callers are singled out only if the others clearly do not fail', () => {
  const load = { callers: 4, instances: 3, perSecond: 8 };
  const day = incident(load, ALL, healthy(0.25));
  const found = Array.from({ length: 40 }, () => day.callsAfter(15_000).failing ?? []).flat();
  assert.ok(found.length > 30);
  assert.ok(found.every(({ callers, sparesOthers }) => callers.length === 4 && !sparesOthers));
  for (const fault of [DEAD, HANGS]) {
    const { failing } = incident(load, ALL, (place, draw) =>
      (place.caller === 3 ? fault : healthy())(place, draw),
    ).callsAfter(30_000);
    assert.deepEqual([failing?.callers, failing?.sparesOthers], [['caller-3'], true]);
  }
});

test('clients that leave long polls fail no call, unless the service answers nothing', () => {
  const left: Behaviour = () => ({ ms: Infinity, abort: { ms: 3_000, reason: new Error('left') } });
  const day = new Day({ callers: 1, instances: 2, perSecond: 3 }, (place, draw) =>
    (draw() < 0.35 ? left : healthy())(place, draw),
  );
  assert.deepEqual(namedIn(day, 120, 5_000), []);
  day.behaviour = left;
  assert.ok(day.secondsUntil(['calls fail']) <= 30);
});

test('an instance that fails at once does not make the other one look slow', () => {
  const day = incident({ ...BUSY, instances: 2 }, [0], DEAD, SLOW);
  assert.deepEqual(day.after(90_000), ['n0 fails']);
});

test('two zones do not name each other', () => {
  const day = new Day({ ...BUSY, instances: 2 }, ({ caller, instance }, draw) => ({
    ms: (caller === instance ? 2 : 80) + draw(),
  }));
  assert.deepEqual(day.after(120_000), []);
});

test('beside frequent errors, a dead instance of a quiet service stays unnamed for long', () => {
  assert.deepEqual(namedIn(incident(QUIET, [1], DEAD, healthy(0.1)), 6, 30_000), []);
});

slow('a slow instance whose callers each make few calls is named only on and off', () => {
  const day = incident({ ...QUIET, callers: 20 }, [1], SLOW);
  day.secondsUntil(['n1 is slow']);
  const looks = Array.from({ length: 40 }, () => day.after(30_000).join());
  assert.deepEqual([...new Set(looks)].sort(), ['', 'n1 is slow']);
});

test('an instance that has answered a burst of long polls is named as slow', () => {
  const day = new Day({ callers: 1, instances: 3, perSecond: 3, seed: 3 }, healthy());
  day.after(5_000);
  const rounds = Array.from({ length: 8 }, () => {
    day.burst(8, LONG_POLL);
    return namedIn(day, 25);
  });
  assert.match(rounds.flat().join(), /^n\d is slow/);
});

test('a malformed answer gives consistent figures, and invents no instance', () => {
  const junk = [null, -5, 1e300, '7', 'x'.repeat(1e5), '999:1 3:-1 4:1e9 :', [], {}, true];
  const fields =
    'calls failures latencies errorLatencies latest windowMs waiting unanswered silentMs slowestMs failedAgoMs';
  for (const value of junk) {
    const line = Object.fromEntries(fields.split(' ').map((name) => [name, value]));
    const tries = { ...line, kind: 'tries', isListed: true, longTermFailures: value };
    const lines = [
      { ...line, kind: 'calls', calls: 3 },
      ...['a', 'a', 'b', '__proto__'].map((member) => ({ ...tries, member })),
    ];
    const report = readCallerReport(lines, new Set(['a', 'b']));
    assert.deepEqual(
      report.instances.map(({ member }) => member),
      ['a', 'b'],
    );
    const calls = new ServiceCalls();
    calls.add('caller', report);
    const { count, failures, p99Ms, perSecond } = calls.traffic.calls;
    assert.ok(count === 3 && failures <= 3 && failures >= 0 && perSecond <= 3 && p99Ms === null);
    assert.deepEqual([calls.failing, calls.outliers], [null, []]);
  }
  assert.equal(Latencies.parse('3:2 201:1 x 4:1').toString(), '3:2 4:1');
});
