// With `existingNetworks`, a hand-over makes its heir ready if it is whole, and only then.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network, NetworkDBOptions, Table } from '../../../../src/index.ts';
import { NetworkDB, utf8 } from '../../../../src/index.ts';
import type { SimProcess, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../../testkit/released.ts';
import { needs } from '../../../support/releases.ts';
import { seedsUpTo, slow } from '../../../support/slow.ts';

const EXISTING: NetworkDBOptions = { existingNetworks: ['prod'] };
/** Longer than every wait that has a limit. */
const LONG_MS = 60_000;

interface Node {
  readonly process: SimProcess;
  readonly db: NetworkDB;
}

interface Member extends Node {
  readonly network: Network;
  readonly settings: Table<string>;
}

async function start(
  world: World,
  options: NetworkDBOptions,
  seed?: Node,
  Class = NetworkDB,
): Promise<Node> {
  const nodeName = `m${world.processes.length}`;
  const process = await new Promise<SimProcess>((started) => world.start(nodeName, started));
  const { host: bindAddress, runtime } = process;
  const db = await Class.create({ nodeName, bindAddress, runtime, compression: false, ...options });
  db.on('warning', () => undefined);
  if (seed !== undefined) await db.join([seed.process.host]);
  return { process, db };
}

async function enter(node: Node): Promise<Member> {
  const network = await node.db.joinNetwork('prod', { waitForSync: false });
  return { ...node, network, settings: network.table('settings', utf8(), { lifetime: 'network' }) };
}

async function startHolder(world: World, count: number, Class = NetworkDB): Promise<Member> {
  const holder = await enter(await start(world, {}, undefined, Class));
  await holder.network.ready();
  for (let at = 0; at < count; at += 1) holder.settings.set(`key ${at}`, 'x'.repeat(500));
  await world.sleep(2_000);
  return holder;
}

/** @returns a function that tells how many settings it had when it became ready, or null while it is joining */
function sizeWhenReady({ network, settings }: Member): () => number | null {
  let size: number | null = null;
  network.ready().then(
    () => (size = settings.size),
    () => undefined,
  );
  return () => size;
}

function sent({ db }: Member): number {
  return db.stats().tables.counters['tables.sync.bytes'] ?? 0;
}

const DEPARTURES = {
  stops: async ({ db }: Member) => db.stop(),
  leaves: ({ network }: Member) => network.leave(),
};

for (const release of [null, LAST_RELEASE] as const) {
  const options = release === null ? {} : needs(release);
  const load = async () => (release === null ? NetworkDB : (await loadRelease(release)).NetworkDB);
  const of = release === null ? '' : `, with holders of ${release}`;

  slow(`a hand-over that another member has ended is no copy${of}`, options, async () => {
    const Class = await load();
    await simulate({}, async (world) => {
      const first = await startHolder(world, 1_500, Class);
      const second = await enter(await start(world, {}, first, Class));
      await second.network.ready();
      for (const { process } of [first, second]) world.network.setBandwidth(process.host, 300_000);
      const before = [first, second].map(sent);
      const fresh = await enter(await start(world, EXISTING, first));
      const size = sizeWhenReady(fresh);
      await world.until(() => fresh.settings.size > 0);
      const isFirstSource = sent(first) - before[0]! > sent(second) - before[1]!;
      const [source, other] = isFirstSource ? [first, second] : [second, first];
      await other.db.stop();
      source.process.crash();
      await world.sleep(LONG_MS);
      assert.ok(fresh.settings.size < 1_500);
      assert.equal(size(), null);
    });
  });

  for (const [how, depart] of Object.entries(DEPARTURES)) {
    slow(
      `an heir is ready with everything if each of two holders ${how} during its join${of}`,
      options,
      async () => {
        const Class = await load();
        for (const seed of seedsUpTo(18)) {
          await simulate({ seed, network: { latencyMs: 20 } }, async (world) => {
            const first = await startHolder(world, 200, Class);
            const second = await enter(await start(world, {}, first, Class));
            await second.network.ready();
            const fresh = await enter(await start(world, EXISTING, first));
            const size = sizeWhenReady(fresh);
            await world.until(() => [first, second].every((it) => it.network.peers().length === 3));
            const gone = depart(first);
            await world.sleep((seed % 6) * 25);
            await Promise.all([gone, depart(second)]);
            await world.sleep(LONG_MS);
            assert.equal(size(), 200, `seed ${seed}`);
          });
        }
      },
    );
  }
}

slow(
  "an heir of the last release is ready after today's hand-over",
  needs(LAST_RELEASE),
  async () => {
    const old = (await loadRelease(LAST_RELEASE)).NetworkDB;
    for (const depart of Object.values(DEPARTURES)) {
      await simulate({ network: { latencyMs: 20 } }, async (world) => {
        const holder = await startHolder(world, 200);
        const heir = await enter(await start(world, EXISTING, holder, old));
        const warnings: string[] = [];
        heir.db.on('warning', ({ code }) => warnings.push(code));
        await world.until(() => holder.network.peers().length > 1);
        await depart(holder);
        await heir.network.ready({ timeoutMs: 5_000 });
        assert.deepEqual([heir.settings.size, warnings], [200, []]);
      });
    }
  },
);

// @shows joins-8
slow('a hand-over for which the last holder has run out of time is no copy', async () => {
  await simulate({}, async (world) => {
    const holder = await startHolder(world, 1_500);
    world.network.setBandwidth(holder.process.host, 100_000);
    const node = await start(world, EXISTING, holder);
    const fresh = await enter(node);
    const size = sizeWhenReady(fresh);
    await world.until(() => holder.network.peers().length > 1);
    holder.network.leave();
    await world.until(() => fresh.settings.size > 0);
    await holder.db.leave({ timeoutMs: 1_000 }).catch(() => undefined);
    await world.sleep(500);
    await holder.db.close();
    await world.sleep(LONG_MS);
    assert.ok(fresh.settings.size < 1_500);
    assert.equal(size(), null);
  });
});

for (const [how, depart] of Object.entries(DEPARTURES)) {
  test(`an heir with entries of its own is ready once the holder that ${how} says that it has all`, async () => {
    await simulate({ network: { latencyMs: 20 } }, async (world) => {
      const holder = await startHolder(world, 20);
      const node = await start(world, EXISTING, holder);
      // The heir cannot ask for the tables, so only the hand-over can bring them.
      world.network.dropDial = (from) => from === node.process.host && 'refuse';
      const fresh = await enter(node);
      const size = sizeWhenReady(fresh);
      await world.until(() => holder.network.peers().length > 1);
      const gone = depart(holder);
      fresh.settings.set('own', 'x'.repeat(5_000));
      await gone;
      await world.sleep(5_000);
      assert.equal(size(), 21);
    });
  });
}

slow(
  'a member that joins around the stop of the last holder is ready exactly if it has every entry',
  async () => {
    const outcomes = new Set<number | null>();
    for (const leavesFirst of [false, true]) {
      for (let leadMs = -12; leadMs <= 24; leadMs += 3) {
        await simulate({ network: { latencyMs: 5 } }, async (world) => {
          const holder = await startHolder(world, 20);
          const node = await start(world, EXISTING, holder);
          const stopped = world.sleep(20 + leadMs).then(async () => {
            if (leavesFirst) holder.network.leave();
            await holder.db.stop();
          });
          await world.sleep(20);
          const fresh = await enter(node);
          const size = sizeWhenReady(fresh);
          await stopped;
          await world.sleep(LONG_MS);
          assert.equal(
            size(),
            fresh.settings.size === 20 ? 20 : null,
            `${leadMs} ms, ${leavesFirst}`,
          );
          outcomes.add(size());
        });
      }
    }
    assert.deepEqual([...outcomes], [20]);
  },
);

test('a worker takes an existing network back, although it left just before the last holder', async () => {
  await simulate({}, async (world) => {
    const founder = await startHolder(world, 3);
    const worker = await enter(await start(world, EXISTING, founder));
    const last = await enter(await start(world, EXISTING, founder));
    await Promise.all([worker, last].map(({ network }) => network.ready()));
    worker.network.leave();
    await world.sleep(500);
    founder.process.pause(2 * LONG_MS);
    last.network.leave();
    await world.sleep(200);
    const size = sizeWhenReady(await enter(worker));
    await world.until(() => size() !== null, { withinMs: LONG_MS });
    assert.equal(size(), 3);
  });
});
