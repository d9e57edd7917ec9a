import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { EventCost, ScaleOptions } from '../../sim/scale/play.ts';
import { playScale } from '../../sim/scale/play.ts';
import { quickOr, slow } from '../support/slow.ts';

const REPLACED = 4;

async function costOf(event: ScaleOptions['event'], members: number): Promise<EventCost> {
  const instanceEvery = event === 'start' ? members : 1;
  return playScale({ event, members, instanceEvery, replaced: REPLACED, seed: 1 });
}

test('a replacement opens at most 25 connections, in a small cluster and in a larger one', async () => {
  for (const members of quickOr([6, 24], [6, 24, 48])) {
    const { dials } = await costOf('deploy', members);
    assert.ok(dials <= 25 * REPLACED, `${dials / REPLACED} connections among ${members}`);
  }
});

test('a heal opens a few connections for each member, whatever their number', async () => {
  for (const members of quickOr([8, 16], [16, 48])) {
    const { dials, knownMs } = await costOf('heal', members);
    assert.ok(dials <= 10 * members, `${dials} connections among ${members}`);
    assert.ok(knownMs < 1_500, `${members} members were whole after ${knownMs} ms`);
  }
});

slow('a start of all at once costs each of twice the members about twice the bytes', async () => {
  const small = (await costOf('start', 40)).bytes / 40;
  const large = (await costOf('start', 80)).bytes / 80;
  assert.ok(large <= 2.2 * small, `${small} bytes among 40, and ${large} among 80`);
});
