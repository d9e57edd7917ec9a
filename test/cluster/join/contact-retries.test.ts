import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Profile } from '../../../src/memberlist/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';

async function pair(profile: Profile) {
  const cluster = new MemberCluster({ tellsStalls: true, latencyMs: 1 });
  const [seed, joiner] = [await cluster.spawn({ profile }), await cluster.spawn({ profile })];
  return { cluster, seed, joiner };
}

function retriesOf({ member }: MemberNode): number {
  return member.stats().counters['joins.retried'] ?? 0;
}

test('a joiner that stalls for longer than the stream timeout tries again, and joins', async () => {
  for (const [profile, stallMs] of [
    ['local', 2_000],
    ['lan', 15_000],
  ] as const) {
    const { cluster, seed, joiner } = await pair(profile);
    const joining = joiner.member.join([seed.host]);
    joiner.runtime.pause(stallMs);
    assert.equal(await cluster.settle(joining), 1);
    assert.equal(retriesOf(joiner), 1);
    await cluster.close();
  }
});

test('on an overloaded machine, where the seed is slow too, a short stall is enough for another try', async () => {
  const { cluster, seed, joiner } = await pair('local');
  seed.runtime.pause(1_300);
  const joining = joiner.member.join([seed.host]);
  joiner.runtime.pause(300);
  assert.equal(await cluster.settle(joining), 1);
  await cluster.close();
});

test('a frozen seed costs one timeout, also if the joiner stalls briefly, and is not blamed for its label', async () => {
  for (const [profile, stallMs] of [
    ['local', 0],
    ['lan', 3_000],
  ] as const) {
    const { cluster, seed, joiner } = await pair(profile);
    seed.runtime.pause(60_000);
    const joining = joiner.member.join([seed.host]);
    cluster.runFor(20);
    if (stallMs > 0) joiner.runtime.pause(stallMs);
    await assert.rejects(cluster.settle(joining), /the exchange with \S+ timed out$/m);
    assert.equal(retriesOf(joiner), 0);
    await cluster.close();
  }
});

test('a joiner that stalls in every attempt gives up, and names its own stall', async () => {
  const { cluster, seed, joiner } = await pair('local');
  const { transport } = joiner.runtime;
  const dial = transport.dial.bind(transport);
  transport.dial = (...args) => {
    joiner.runtime.pause(2_000);
    return dial(...args);
  };
  seed.runtime.pause(60_000);
  await assert.rejects(cluster.settle(joiner.member.join([seed.host])), /this process stalled for/);
  assert.equal(retriesOf(joiner), 4);
  await cluster.close();
});

test('a stall does not use up the second that the other seeds have to answer', async () => {
  const { cluster, seed, joiner } = await pair('lan');
  const far = await cluster.spawn();
  cluster.network.setLink(joiner.host, far.host, { latencyMs: 100 });
  const joining = joiner.member.join([seed.host, far.host]);
  cluster.runFor(20);
  far.runtime.pause(1_700);
  joiner.runtime.pause(1_500);
  assert.equal(await cluster.settle(joining), 2);
  await cluster.close();
});
