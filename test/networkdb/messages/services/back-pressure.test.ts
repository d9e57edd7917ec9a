// A server whose replies cannot leave as fast as its handler makes them.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { GossipError, Service } from '../../../../src/index.ts';
import { bytes } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { talkers } from '../../../support/channels.ts';
import { slow } from '../../../support/slow.ts';

const MIB = 2 ** 20;
const ASK = new Uint8Array(1);
const IMAGE = new Uint8Array(MIB);
const ALBUM = new Uint8Array(8 * MIB);

type Images = Service<Uint8Array, Uint8Array>;

interface Scene {
  readonly world: World;
  /** On n1. */
  readonly caller: Images;
  /** On n2. */
  readonly server: Images;
  /** Each as `member code message`. */
  readonly warnings: readonly string[];
  /** What waits on the server's link to the caller. */
  readonly queuedBytes: () => number;
}

const serviceOf = (world: World, member: string, name = 'images'): Images =>
  world.node(member).db.network('n')!.service(name, bytes);

async function withService(run: (scene: Scene) => Promise<void>): Promise<void> {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    await talkers(world);
    const warnings: string[] = [];
    for (const { db } of world.nodes)
      db.on('warning', ({ code, message }) => warnings.push(`${db.name} ${code} ${message}`));
    const queuedBytes = (): number => {
      const lanes = world.node('n2').db.stats().tables.links['n1']?.lanes ?? [];
      return lanes.reduce((sum, lane) => sum + lane.queuedBytes, 0);
    };
    const [caller, server] = [serviceOf(world, 'n1'), serviceOf(world, 'n2')];
    await run({ world, caller, server, warnings, queuedBytes });
  });
}

/** Makes calls at once. @returns the error of each, or else null */
function burst(caller: Images, count: number, request = ASK): Promise<(GossipError | null)[]> {
  const failure = (error: unknown): GossipError => error as GossipError;
  const call = (): Promise<GossipError | null> =>
    caller.call('n2', request, { timeoutMs: 600_000 }).then(() => null, failure);
  return Promise.all(Array.from({ length: count }, call));
}

const failuresOf = async (calls: ReturnType<typeof burst>): Promise<GossipError[]> =>
  (await calls).filter((it) => it !== null);

slow('calls begin in order, and no faster than their replies leave', async () => {
  await withService(async ({ caller, queuedBytes, server, warnings }) => {
    const [order, queued] = [[] as number[], [] as number[]];
    server.serve(([number]) => {
      order.push(number!);
      queued.push(queuedBytes());
      return ALBUM;
    });
    const numbers = Array.from({ length: 12 }, (_, at) => at);
    await Promise.all(numbers.map((at) => caller.call('n2', Uint8Array.of(at))));
    assert.deepEqual([order, warnings], [numbers, []]);
    assert.ok(Math.max(...queued) < 64 * MIB, `${Math.max(...queued)} bytes were queued`);
  });
});

for (const [count, outcome] of [
  [4, 'sends its replies'],
  [12, 'names the callers whose replies it gives up'],
] as const)
  slow(`a stop on a slow uplink ${outcome}`, async () => {
    await withService(async ({ caller, server, warnings, world }) => {
      server.serve(() => IMAGE);
      world.network.setBandwidth(world.node('n2').host, 300_000);
      const calls = burst(caller, count);
      await world.sleep(500);
      await world.node('n2').db.stop();
      const isLost = (await failuresOf(calls)).length > 0;
      const isNamed = warnings.some((it) => /^n2 WARN_LIMIT .* before all its replies/.test(it));
      assert.deepEqual([isLost, isNamed], [count === 12, count === 12]);
    });
  });

test('a small call passes the large replies of its service', async () => {
  await withService(async ({ caller, server, world }) => {
    world.network.setBandwidth(world.node('n2').host, 5 * MIB);
    server.serve(({ length }) => (length === 1 ? IMAGE : ASK));
    void burst(caller, 40);
    await caller.call('n2', new Uint8Array(2), { timeoutMs: 200 });
  });
});

slow('100 replies of 1 MiB arrive, however they come about', async () => {
  for (const delayMs of [null, 50])
    await withService(async ({ caller, server, warnings, world }) => {
      server.serve(() => (delayMs === null ? IMAGE : world.sleep(delayMs).then(() => IMAGE)));
      assert.deepEqual([await failuresOf(burst(caller, 100)), warnings], [[], []]);
    });
});

slow('100 requests of 1 MiB arrive, and so do 25,000 small replies', async () => {
  await withService(async ({ caller, server }) => {
    server.serve(() => IMAGE.subarray(0, 4_000));
    assert.deepEqual(await failuresOf(burst(caller, 100, IMAGE)), []);
    assert.deepEqual(await failuresOf(burst(caller, 25_000)), []);
  });
});

slow('requests that have waited do not all begin at once', async () => {
  await withService(async ({ caller, queuedBytes, server, world }) => {
    world.network.setBandwidth(world.node('n2').host, 20 * MIB);
    let most = 0;
    server.serve(async () => {
      await world.sleep(50);
      most = Math.max(most, queuedBytes());
      return IMAGE;
    });
    const first = burst(caller, 70);
    await world.sleep(100);
    assert.deepEqual([await failuresOf(burst(caller, 150)), await failuresOf(first)], [[], []]);
    assert.ok(most < 90 * MIB, `${most} bytes were queued`);
  });
});

slow('a backlog delays no other service, and a stop refuses the calls that wait', async () => {
  await withService(async ({ caller, server, world }) => {
    world.network.setBandwidth(world.node('n2').host, 64 * MIB);
    let begun = 0;
    server.serve(() => ((begun += 1), IMAGE));
    serviceOf(world, 'n2', 'prices').serve(() => ASK);
    const calls = burst(caller, 120);
    await world.sleep(100);
    await serviceOf(world, 'n1', 'prices').call('n2', ASK, { timeoutMs: 500 });
    await world.node('n2').db.stop();
    const failures = await failuresOf(calls);
    assert.ok(begun < 100 && failures.length === 120 - begun, `${begun}, ${failures.length}`);
    for (const { code, fields } of failures)
      assert.deepEqual([code, fields['mayHaveRun']], ['ERR_CALL_REFUSED', false]);
  });
});

slow('handlers that never answer hold up no waiting request for long', async () => {
  await withService(async ({ caller, server, world }) => {
    server.serve(({ length }) => (length === 1 ? IMAGE : new Promise<never>(() => undefined)));
    void burst(caller, 70);
    void burst(caller, 100, new Uint8Array(2));
    const startedAt = world.now;
    await caller.call('n2', ASK);
    assert.ok(world.now - startedAt < 2_500);
  });
});

slow('beyond 512 MiB a reply is dropped, and both sides hear why', async () => {
  await withService(async ({ caller, server, warnings, world }) => {
    const film = new Uint8Array(60 * MIB);
    server.serve(({ length }) => world.sleep(50).then(() => (length === 1 ? film : IMAGE)));
    const giveUp = new AbortController();
    const calls = Array.from({ length: 10 }, () =>
      caller.call('n2', ASK, { signal: giveUp.signal }),
    );
    const error = (await Promise.race(calls).catch((it: unknown) => it)) as GossipError;
    giveUp.abort();
    await Promise.allSettled(calls);
    assert.deepEqual([error.code, error.fields['mayHaveRun']], ['ERR_CALL_FAILED', true]);
    assert.match(error.message, /reply was dropped, because the limit of 512 MiB/);
    assert.match(warnings.join('\n'), /^n2 WARN_LIMIT a reply of the service images to n1 was/);
    assert.equal(world.node('n2').db.stats().tables.counters['services.dropped'], 1);
    assert.equal((await caller.call('n2', new Uint8Array(2))).length, MIB);
  });
});
