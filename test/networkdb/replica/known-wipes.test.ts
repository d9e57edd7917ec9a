import assert from 'node:assert/strict';
import { test } from 'node:test';

import { KnownWipes } from '../../../src/networkdb/replica/known-wipes.ts';
import { TableClock } from '../../../src/networkdb/store/table-clock.ts';

const DAY_MS = 86_400_000;

function start() {
  const clock = { now: Date.UTC(2027, 0), wallTime: () => clock.now };
  const tableClock = new TableClock(clock);
  const wipe = (network: string) => ({ network, upTo: tableClock.increment(), isUndone: false });
  return { clock, wipe, wipes: new KnownWipes(clock, tableClock, DAY_MS) };
}

test('a node remembers the latest 1,024 wipes, each for a day', () => {
  const { clock, wipe, wipes } = start();
  for (let at = 0; at <= 1_024; at += 1) wipes.note(wipe(`tenant-${at}`));
  assert.deepEqual([wipes.all().length, wipes.of('tenant-0')], [1_024, undefined]);
  clock.now += DAY_MS + 1_000;
  wipes.note(wipe('tenant-0'));
  assert.deepEqual([wipes.all().length, wipes.of('tenant-1')], [1, undefined]);
});

test('a wipe that is undone stays so, until a later one', () => {
  const { wipe, wipes } = start();
  const [first, second] = [wipe('tenant'), wipe('tenant')];
  for (const it of [{ ...first, isUndone: true }, first]) wipes.note(it);
  assert.equal(wipes.upTo('tenant'), undefined);
  for (const it of [second, { ...first, isUndone: true }]) wipes.note(it);
  assert.equal(wipes.upTo('tenant'), second.upTo);
});
