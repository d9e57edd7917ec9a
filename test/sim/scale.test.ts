import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { EventCost, ScaleOptions } from '../../sim/scale/play.ts';
import { playScale } from '../../sim/scale/play.ts';
import { simulate } from '../../src/simulator/index.ts';
import { quickOr, slow } from '../support/slow.ts';

const REPLACED = 4;

async function costOf(event: ScaleOptions['event'], members: number): Promise<EventCost> {
  return playScale({
    event,
    members,
    instanceEvery: 1,
    replaced: REPLACED,
    restMs: 0,
    idleMs: 5_000,
    seed: 1,
  });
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

slow('members that start all at once come to know each other', async () => {
  assert.ok((await costOf('start', 8)).knownMs < 3_000);
});

/** The bytes of streams in a join of so many seeds, of which none is ready. */
async function joinBytes(nodes: number): Promise<number> {
  const { value } = await simulate({ nodes, trace: { logLevel: 'none' } }, async (world) => {
    const seeds = world.nodes.map(({ host }) => host);
    const { db } = await world.spawn({ join: false });
    const sent = (): number => world.network.counters()['streams.bytes'] ?? 0;
    const before = sent();
    assert.equal(await db.join(seeds), nodes);
    return sent() - before;
  });
  return value;
}

test('while none is ready, a join of twice the seeds costs about twice the bytes', async () => {
  const [small, large] = [await joinBytes(33), await joinBytes(66)];
  assert.ok(large <= 2.3 * small, `${small} bytes among 33, and ${large} among 66`);
});
