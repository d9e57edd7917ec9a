// Of two writes that know nothing of each other, the later wins: at any rate, and through an upgrade and a rollback.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import type { Table } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import type { SimNode, SpawnOptions, World } from '../../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import type { Release } from '../../../../testkit/released-program.ts';
import { programOf, TODAY } from '../../../../testkit/released-program.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';

const LIFETIMES = ['owner', 'network'] as const;
const BURST = 300;

type Lifetime = (typeof LIFETIMES)[number];

const tableOf = ({ db }: SimNode, lifetime: Lifetime): Table<string> =>
  db.network('shop')!.table(lifetime, utf8(), { lifetime });

/** A cluster whose members may be of either release. */
class Shop {
  readonly world: World;
  readonly warnings: string[] = [];
  readonly #creators: ReadonlyMap<Release, World['createDb']>;
  #races = 0;

  constructor(world: World, creators: ReadonlyMap<Release, World['createDb']>) {
    this.world = world;
    this.#creators = creators;
  }

  async start(release: Release = TODAY, options: SpawnOptions = {}): Promise<SimNode> {
    this.world.createDb = this.#creators.get(release);
    const node = await this.world.spawn(options);
    node.db.on('warning', ({ code }) => this.warnings.push(code));
    await node.db.joinNetwork('shop');
    return node;
  }

  /** `first` writes a key `count` times, and `second` writes it 10 ms later, before it has heard of that. */
  async assertLaterWins(first: SimNode, second: SimNode, count: number): Promise<void> {
    const key = `race-${(this.#races += 1)}`;
    await this.world.sleep(1_000);
    for (const lifetime of LIFETIMES)
      for (let at = 0; at < count; at += 1) tableOf(first, lifetime).set(key, `earlier ${at}`);
    await this.world.sleep(10);
    for (const lifetime of LIFETIMES) {
      assert.ok(!tableOf(second, lifetime).has(key));
      tableOf(second, lifetime).set(key, 'later');
    }
    await this.world.sleep(3_000);
    for (const lifetime of LIFETIMES) this.assertAllHave(lifetime, key, 'later');
  }

  /** Each member in turn replaces a key's value, and flushes. */
  async assertAllCanWrite(): Promise<void> {
    for (const node of this.world.nodes) {
      for (const lifetime of LIFETIMES) tableOf(node, lifetime).set('turn', node.name);
      await node.db.network('shop')!.flush({ timeoutMs: 2_000 });
      for (const lifetime of LIFETIMES) this.assertAllHave(lifetime, 'turn', node.name);
    }
  }

  assertAllHave(lifetime: Lifetime, key: string, value: string | undefined): void {
    for (const node of this.world.nodes)
      assert.equal(tableOf(node, lifetime).get(key), value, `${lifetime} table of ${node.name}`);
  }
}

async function withShop(releases: Release[], run: (shop: Shop) => Promise<void>): Promise<void> {
  const programs = await Promise.all(releases.map(programOf));
  const creators = new Map(programs.map(({ create, release }) => [release, create]));
  await simulate({ seed: 1, nodes: 0, network: { latencyMs: 20 } }, async (world) => {
    const shop = new Shop(world, creators);
    await run(shop);
    assert.ok(!shop.warnings.includes('WARN_HOSTILE_TIME'));
  });
}

// @shows convergence-9
slow('a write beats a busy key of 10 ms before, in both kinds of table', async () => {
  await withShop([], async (shop) => {
    const [one, other] = [await shop.start(), await shop.start()];
    await shop.assertLaterWins(one, other, BURST);
    await shop.assertLaterWins(other, one, BURST);
  });
});

test('a write beats a delete of 10 ms before that followed a burst in another table', async () => {
  await withShop([], async (shop) => {
    const [one, other] = [await shop.start(), await shop.start()];
    tableOf(one, 'owner').set('job', 'first');
    await shop.world.sleep(1_000);
    const cache = one.db.network('shop')!.table('cache', utf8());
    for (let at = 0; at < BURST; at += 1) cache.set(`page-${at}`, 'text');
    tableOf(one, 'owner').delete('job');
    await shop.world.sleep(10);
    tableOf(other, 'owner').set('job', 'second');
    await shop.world.sleep(3_000);
    shop.assertAllHave('owner', 'job', 'second');
  });
});

// @shows convergence-9
test('the first repeat of each value is a write, also without a flush', async () => {
  await withShop([], async (shop) => {
    const [one, other] = [await shop.start(), await shop.start()];
    for (const value of ['on', 'auto']) {
      tableOf(one, 'network').set('checkout', value);
      await shop.world.sleep(5_000);
      tableOf(other, 'network').set('checkout', 'off');
      await shop.world.sleep(10);
      tableOf(one, 'network').set('checkout', value);
      await shop.world.sleep(5_000);
      shop.assertAllHave('network', 'checkout', value);
    }
  });
});

slow(
  'a joiner that writes before it is ready beats an earlier write that it has not seen',
  async () => {
    await withShop([], async (shop) => {
      const [one] = [await shop.start(), await shop.start()];
      tableOf(one, 'network').set('theme', 'light');
      await shop.start();
      await shop.world.sleep(1_000);
      const joiner = await shop.world.spawn();
      await joiner.db.joinNetwork('shop', { waitForSync: false });
      assert.ok(!tableOf(joiner, 'network').has('theme'));
      tableOf(joiner, 'network').set('theme', 'dark');
      await shop.world.sleep(3_000);
      shop.assertAllHave('network', 'theme', 'dark');
    });
  },
);

test('writes from before a member has met anybody keep their place in the order', async () => {
  await withShop([], async (shop) => {
    const { world } = shop;
    const one = await shop.start();
    const write = (node: SimNode, key: string, value: string): void => {
      for (const lifetime of LIFETIMES) tableOf(node, lifetime).set(key, value);
    };
    for (const key of ['replaced', 'deleted']) write(one, key, 'earlier');
    const cutOff = await world.spawn({ join: false });
    world.partition([[cutOff]]);
    const joined = cutOff.db.join([one.host]);
    const network = await cutOff.db.joinNetwork('shop', { waitForSync: false });
    await world.sleep(1_000);
    for (const key of ['replaced', 'deleted', 'kept']) write(cutOff, key, 'early');
    for (const lifetime of LIFETIMES) tableOf(cutOff, lifetime).delete('deleted');
    assert.equal(network.standing, 'joining');
    await world.sleep(10);
    write(one, 'kept', 'later');
    world.heal();
    await joined;
    await world.sleep(10_000);
    for (const lifetime of LIFETIMES) {
      shop.assertAllHave(lifetime, 'replaced', 'early');
      shop.assertAllHave(lifetime, 'deleted', undefined);
      shop.assertAllHave(lifetime, 'kept', 'later');
    }
    assert.ok(shop.warnings.includes('WARN_BLIND_OVERWRITE'));
  });
});

slow(
  'the later write wins beside the last release, also after a burst',
  needs(LAST_RELEASE),
  async () => {
    await withShop([LAST_RELEASE], async (shop) => {
      const old = await shop.start(LAST_RELEASE);
      await shop.assertAllCanWrite();
      const one = await shop.start();
      await shop.assertLaterWins(one, old, BURST);
      await shop.assertLaterWins(old, one, BURST);
      await shop.assertAllCanWrite();
    });
  },
);

slow(
  'a member of the last release that is cut off keeps its place while all others are replaced',
  needs(LAST_RELEASE),
  async () => {
    await withShop([LAST_RELEASE], async (shop) => {
      const { world } = shop;
      const cutOff = await shop.start(LAST_RELEASE);
      const side = [await shop.start(LAST_RELEASE), await shop.start(LAST_RELEASE)];
      await shop.assertAllCanWrite();
      world.partition([[cutOff]]);
      await world.sleep(30_000);
      for (let replaced = 0; replaced < 4; replaced += 1) {
        side.push(await shop.start(TODAY, { join: [...side] }));
        await side.shift()!.stop();
      }
      tableOf(side[0]!, 'network').set('theme', 'light');
      await world.sleep(1_000);
      tableOf(cutOff, 'network').set('theme', 'dark');
      world.heal();
      await cutOff.db.join([side[0]!.host]);
      await world.sleep(30_000);
      shop.assertAllHave('network', 'theme', 'dark');
    });
  },
);

slow(
  'a member that has failed does not keep a joiner of the last release from ordering bursts',
  needs(LAST_RELEASE),
  async () => {
    await withShop([LAST_RELEASE], async (shop) => {
      const [first, lost] = [await shop.start(), await shop.start()];
      await shop.start();
      shop.world.partition([[lost]]);
      await shop.world.sleep(30_000);
      shop.world.createDb = (await programOf(LAST_RELEASE)).create;
      const joiner = await shop.world.spawn({ join: [first] });
      await joiner.db.joinNetwork('other');
      const table = joiner.db.network('other')!.table('jobs', utf8());
      table.set('job', 'queued');
      assert.ok(table.get('job', { detail: true })!.time > 2 ** 44);
    });
  },
);

for (const meets of ['the cluster', 'each other'])
  slow(
    `a rollback whose members meet ${meets} first loses nothing`,
    needs(LAST_RELEASE),
    async () => {
      await withShop([LAST_RELEASE], async (shop) => {
        const today = [await shop.start(), await shop.start()];
        tableOf(today[0]!, 'network').set('theme', 'dark');
        await shop.assertAllCanWrite();
        const first = await shop.start(LAST_RELEASE, meets === 'each other' ? { join: [] } : {});
        await shop.start(LAST_RELEASE, { join: [first] });
        await shop.world.sleep(2_000);
        await first.db.join([today[0]!.host]);
        await shop.world.sleep(10_000);
        await shop.assertAllCanWrite();
        for (const node of today) await node.stop();
        await shop.start(LAST_RELEASE);
        await shop.assertAllCanWrite();
        shop.assertAllHave('network', 'theme', 'dark');
      });
    },
  );

slow(
  'members of the last release take the writes of one that became ready apart',
  needs(LAST_RELEASE),
  async () => {
    await withShop([LAST_RELEASE], async (shop) => {
      const [old] = [await shop.start(LAST_RELEASE), await shop.start(LAST_RELEASE)];
      await shop.start();
      await shop.assertAllCanWrite();
      const apart = await shop.start(TODAY, { join: [] });
      tableOf(apart, 'network').set('theme', 'dark');
      await apart.db.join([old.host]);
      await shop.world.sleep(10_000);
      shop.assertAllHave('network', 'theme', 'dark');
      await shop.assertAllCanWrite();
    });
  },
);

const opensSample = (release: Release) => async (): Promise<void> => {
  await withShop([release], async (shop) => {
    const files = new MemoryFiles();
    files.set('/tables', readFileSync('test/golden/tables-file-2-microseconds.txt', 'utf8'));
    const node = await shop.start(release, { files, config: { tables: { file: '/tables' } } });
    await shop.start(release);
    for (const each of shop.world.nodes)
      assert.deepEqual(Object.fromEntries(tableOf(each, 'network')), {
        old: 'of 2.0',
        replaced: 'of 3.0',
      });
    tableOf(node, 'network').delete('replaced');
    await shop.assertAllCanWrite();
    shop.assertAllHave('network', 'replaced', undefined);
  });
};

test('the kept sample of a file with times in microseconds opens', opensSample(TODAY));

slow('the last release opens that sample too', needs(LAST_RELEASE), opensSample(LAST_RELEASE));
