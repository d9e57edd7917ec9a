import assert from 'node:assert/strict';
import { test } from 'node:test';

import { RoundTrips } from '../../../src/memberlist/health/round-trips.ts';

test('one slow answer does not make a host distant, but two do', () => {
  const trips = new RoundTrips();
  const estimates = [2, 400, 3, 300, 320].map((ms) => {
    trips.note('10.0.0.1', ms);
    return trips.msTo('10.0.0.1');
  });
  assert.deepEqual(estimates, [2, 2, 3, 3, 300]);
  assert.equal(trips.msTo('10.0.0.2'), undefined);
});

test('the hosts that were measured longest ago are forgotten', () => {
  const trips = new RoundTrips();
  for (let at = 0; at < 1_000; at += 1) {
    trips.note(`host-${at}`, 1);
    trips.note('often', 2);
  }
  const known = ['host-0', 'host-999', 'often'].map((host) => trips.msTo(host));
  assert.deepEqual(known, [undefined, 1, 2]);
});
