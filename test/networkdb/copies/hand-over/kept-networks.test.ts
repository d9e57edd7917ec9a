// A network's lasting entries outlast its last member, until somebody forgets them.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';

import { LANE } from '../../../../src/codec/index.ts';
import type { Network, NetworkDBOptions } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { Links } from '../../../../src/networkdb/links/links.ts';
import { TransportError } from '../../../../src/runtime/index.ts';
import { MemoryFiles } from '../../../../src/simulator/files.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { quickOr, seedsUpTo, slow, smallOr } from '../../../support/slow.ts';

/** The deletes of an empty network are then kept for eight minutes at most, instead of a day. */
const SHORT_MEMORY = { reapEntryMs: 10_000 };
const WITH_FILE: NetworkDBOptions = { tables: { file: '/tables' } };
const AT_ONCE = { waitForSync: false } as const;

const policies = (network: Network) => network.table('policies', utf8(), { lifetime: 'network' });
const keptBy = ({ db }: SimNode): number => db.stats().tables.kept.entries;
const ingressAt = async ({ db }: SimNode): Promise<string | undefined> =>
  policies(await db.joinNetwork('tenant', { timeoutMs: 5_000 })).get('ingress');

type Hosts = [SimNode, SimNode, SimNode, ...SimNode[]];

/** Runs a test with hosts of which the first is on the network `tenant`, and has set a policy there. */
async function withTenant(
  run: (world: World, hosts: Hosts, held: Network, warnings: string[]) => Promise<void>,
  configs: readonly NetworkDBOptions[] = [{}, {}, {}],
): Promise<void> {
  await simulate({ seed: 1, checks: true }, async (world) => {
    const warnings: string[] = [];
    for (const config of configs)
      (await world.spawn({ config })).db.on('warning', ({ code }) => warnings.push(code));
    const hosts = [...world.nodes] as Hosts;
    const held = await hosts[0].db.joinNetwork('tenant');
    policies(held).set('ingress', 'deny');
    await world.sleep(3_000);
    await run(world, hosts, held, warnings);
  });
}

/** The same with `tables.copies: 1`, so that no keeper steps in for a holder that is silent or gone. */
async function withOneCopy(
  run: Parameters<typeof withTenant>[0],
  configs: readonly NetworkDBOptions[] = [{}, {}, {}],
): Promise<void> {
  await withTenant(
    run,
    configs.map((it) => ({ ...it, tables: { ...it.tables, copies: 1 } })),
  );
}

// @shows joins-18
slow(
  'the last member keeps the entries for the next, however late that comes, and then drops them',
  async () => {
    for (const pauseMs of [0, quickOr(60_000, 3_600_000)])
      await withOneCopy(async (world, [keeper, next], held, warnings) => {
        held.leave();
        assert.deepEqual(keeper.db.stats().tables.kept, {
          networks: 1,
          entries: 1,
          largest: [{ network: 'tenant', entries: 1 }],
        });
        assert.equal(keeper.db.stats().tables.limits.maxEntries.used, 1);
        await world.sleep(pauseMs);
        const joined = await next.db.joinNetwork('tenant', { existing: true });
        assert.equal(policies(joined).get('ingress'), 'deny');
        await world.sleep(100);
        assert.deepEqual([keptBy(keeper), warnings], [0, []]);
      });
  },
);

test('members that leave together each keep the entries, and the next one gets the last writes of all', async () => {
  await withTenant(async (_, [, second, next], held, warnings) => {
    const other = await second.db.joinNetwork('tenant');
    policies(other).set('egress', 'allow');
    policies(held).delete('ingress');
    policies(held).set('quota', '1');
    for (const network of [held, other]) network.leave();
    const keys = [...policies(await next.db.joinNetwork('tenant')).keys()];
    assert.deepEqual([keys, warnings], [['egress', 'quota'], []]);
  });
});

test('a keeper asks again if the joiner has given their link up with its answer unsent', async (t) => {
  await withTenant(async (world, [keeper, next], held) => {
    const stuck = new Set<Links>();
    const { send } = Links.prototype;
    const sending = t.mock.method(
      Links.prototype,
      'send',
      function (this: Links, ...args: Parameters<Links['send']>) {
        return args[1].kind === LANE.confirmations ? stuck.add(this) : send.apply(this, args);
      },
    );
    held.leave();
    const joined = next.db.joinNetwork('tenant', { timeoutMs: 30_000 });
    // The question has been acknowledged by then, so the keeper has no reason of its own to dial.
    await world.sleep(2_000);
    sending.mock.restore();
    assert.equal(stuck.size, 1);
    for (const links of stuck) links.memberGone(keeper.name, false);
    assert.equal(policies(await joined).get('ingress'), 'deny');
  });
});

test('a keeper without bystanders serves a joiner that it could not reach at first', async () => {
  await withTenant(
    async (world, [keeper, next], held) => {
      held.leave();
      world.cut(keeper, next, 'both', 'streams');
      const joined = next.db.joinNetwork('tenant', { timeoutMs: 60_000 });
      await world.sleep(15_000);
      world.heal();
      assert.equal(policies(await joined).get('ingress'), 'deny');
    },
    [{}, {}],
  );
});

for (const leaves of [true, false]) {
  test(`a ${leaves ? 'keeper' : 'last member'} that stops hands the entries to a member outside the network`, async () => {
    await withTenant(async (world, [first, second, third], held, warnings) => {
      if (leaves) held.leave();
      for (const host of [first, second]) {
        const since = world.now;
        await host.db.stop();
        assert.ok(world.now - since < 1_000);
      }
      const joined = await third.db.joinNetwork('tenant', { existing: true });
      assert.deepEqual([policies(joined).get('ingress'), warnings], ['deny', []]);
    });
  });
}

slow(
  'a host stops soon, and without a warning, just after it has taken 300 tenants over',
  async () => {
    await simulate({ seed: 1, nodes: 3 }, async (world) => {
      const [first, second] = [world.node('n1'), world.node('n2')];
      const warnings: string[] = [];
      for (const { db } of world.nodes) db.on('warning', ({ code }) => warnings.push(code));
      const joinAll = ({ db }: SimNode): Promise<Network[]> =>
        Promise.all(Array.from({ length: 300 }, (_, at) => db.joinNetwork(`tenant-${at}`)));
      for (const tenant of await joinAll(first)) {
        policies(tenant).set('ingress', 'deny');
        tenant.leave();
      }
      await joinAll(second);
      const since = world.now;
      await second.db.stop();
      assert.ok(world.now - since < 1_000, `${world.now - since} ms`);
      await world.sleep(2_000);
      assert.deepEqual([keptBy(first), keptBy(world.node('n3')), warnings], [300, 300, []]);
    });
  },
);

// @shows joins-18
test('a stopping keeper passes over members that are frozen or nearly full', async () => {
  const full = { limits: { maxEntries: 10 } };
  await withOneCopy(
    async (_, [keeper, frozen, crowded, free], held, warnings) => {
      const own = (await crowded.db.joinNetwork('other')).table('t', utf8());
      for (let at = 0; at < 9; at += 1) own.set(`${at}`, '');
      frozen.pause(900);
      held.leave();
      await keeper.db.stop();
      assert.deepEqual([keptBy(crowded), keptBy(free!)], [0, 1]);
      assert.ok(!warnings.includes('WARN_LASTING_LOST'));
    },
    [{}, {}, full, {}],
  );
});

test("the entries of a stopping member leave half of a bystander's `maxBytes` to its own writes", async () => {
  await withTenant(
    async (_, [keeper, bystander], held, warnings) => {
      for (let at = 0; at < 19; at += 1) policies(held).set(`${at}`, 'x'.repeat(1_000));
      await keeper.db.stop();
      assert.ok(warnings.includes('WARN_LASTING_LOST'));
      const own = policies(await bystander.db.joinNetwork('other'));
      own.set('large', 'x'.repeat(9_900));
      assert.equal(own.size, 1);
    },
    [{}, { limits: { maxBytes: 20_000 } }],
  );
});

slow(
  'a cluster that stops as a whole warns of kept entries, and nobody dials all the others',
  async () => {
    const configs = Array.from({ length: 12 }, () => ({}));
    await withOneCopy(async (world, hosts, held, warnings) => {
      held.leave();
      const dialers: string[] = [];
      world.network.dropDial = (from) => (dialers.push(from), false);
      await Promise.all(hosts.map(({ db }) => db.stop()));
      assert.deepEqual(warnings, ['WARN_LASTING_LOST']);
      const dials = Math.max(
        ...hosts.map(({ host }) => dialers.filter((it) => it === host).length),
      );
      assert.ok(dials <= 6, `${dials} dials`);
    }, configs);
  },
);

test('a keeper that cannot reach the joiner passes the entries through a third member', async () => {
  await withTenant(async (world, [keeper, , next], held) => {
    await next.db.joinNetwork('hosts');
    held.leave();
    await world.sleep(1_000);
    world.cut(keeper, next);
    const joined = await next.db.joinNetwork('tenant', { timeoutMs: 30_000 });
    assert.equal(policies(joined).get('ingress'), 'deny');
  });
});

slow(
  'a last member that stops passes the entries through a third one if it cannot reach the joiner',
  async () => {
    await withTenant(async (world, [last, , next]) => {
      await next.db.joinNetwork('hosts');
      world.cut(last, next);
      const joined = next.db.joinNetwork('tenant');
      await world.sleep(10_000);
      await last.db.stop();
      assert.equal(policies(await joined).get('ingress'), 'deny');
    });
  },
);

slow(
  'a stopping keeper passes over a member that falls silent after its first answer',
  async () => {
    for (const afterMs of [6, 7, 8, 9])
      await withTenant(async (world, [keeper, first, second], held, warnings) => {
        held.leave();
        const stopped = keeper.db.stop();
        await world.sleep(afterMs);
        world.cut(keeper, first);
        await stopped;
        assert.deepEqual([keptBy(first) + keptBy(second) > 0, warnings], [true, []]);
      });
  },
);

/** Stops the first host while the second can hear its packets, but take nothing from it. */
async function stopWithoutHeir(world: World, [last, next]: Hosts): Promise<void> {
  await next.db.joinNetwork('hosts');
  world.network.cut(last.host, next.host, 'both', 'streams');
  await last.db.stop();
  world.heal();
}

for (const isNew of [false, true]) {
  slow(
    `${isNew ? 'a later' : 'a'} member waits for the file of one that has stopped and reached no heir`,
    async () => {
      await withOneCopy(
        async (world, hosts) => {
          await stopWithoutHeir(world, hosts);
          const { db } = isNew ? await world.spawn({ join: [hosts[1].host] }) : hosts[1];
          db.on('warning', () => undefined);
          const joined = db.joinNetwork('tenant');
          await world.sleep(60_000);
          await world.restart(hosts[0], { join: [hosts[1].host] });
          assert.equal(policies(await joined).get('ingress'), 'deny');
        },
        [WITH_FILE, {}],
      );
    },
  );
}

for (const [config, waitMs] of [
  [WITH_FILE, 120_000],
  [{}, 0],
] as const) {
  test(`if that member stays away, a joiner warns after ${waitMs} ms`, async () => {
    await withOneCopy(
      async (world, hosts, _, warnings) => {
        await stopWithoutHeir(world, hosts);
        // Its machine goes too, so that no closed port shows its end.
        world.partition([[hosts[0]]]);
        const since = world.now;
        await hosts[1].db.joinNetwork('tenant');
        assert.ok(world.now - since >= waitMs && world.now - since < waitMs + 3_000);
        assert.equal(warnings.at(-1), 'WARN_READY_ALONE');
      },
      [config, {}],
    );
  });
}

slow(
  'a join waits for that file although a member that was full has some of the entries',
  async () => {
    await withOneCopy(
      async (world, [last, full], held) => {
        for (let at = 0; at < 30; at += 1) policies(held).set(`${at}`, 'v');
        await last.db.stop();
        const { db } = await world.spawn({ join: [full.host] });
        const joined = db.on('warning', () => undefined).joinNetwork('tenant');
        const size = joined.then((network) => policies(network).size);
        await world.sleep(5_000);
        await world.restart(last, { join: [full.host] });
        assert.equal(await size, 31);
      },
      [WITH_FILE, { limits: { maxEntries: 20 } }],
    );
  },
);

for (const isJoiner of [false, true]) {
  slow(
    `${isJoiner ? 'a stranger at' : 'beside a stranger at'} the address of a crashed holder, a join waits for its file`,
    async () => {
      await withOneCopy(
        async (world, [holder, next]) => {
          holder.crash();
          await world.sleep(10_000);
          const stranger = await world.spawn({ host: holder.host, join: [next.host] });
          const { db } = isJoiner ? stranger : next;
          const network = await db.on('warning', () => undefined).joinNetwork('tenant', AT_ONCE);
          await world.sleep(115_000);
          assert.equal(network.standing, 'joining');
          await network.ready({ timeoutMs: 10_000 });
        },
        [WITH_FILE, {}],
      );
    },
  );
}

slow('a successor with that file and a new name ends the wait at once', async () => {
  await withTenant(
    async (world, [holder, next], _, warnings) => {
      holder.crash();
      await world.sleep(10_000);
      await world.restart(holder, { name: 'successor', join: [next.host] });
      assert.deepEqual([await ingressAt(next), warnings], ['deny', []]);
    },
    [WITH_FILE, {}],
  );
});

for (const [pausedMs, ingress] of [
  [60_000, 'allow'],
  [600_000, 'deny'],
] as const) {
  slow(
    `a member with an old file serves ${ingress} beside a holder that is frozen for ${pausedMs} ms`,
    async () => {
      await withOneCopy(
        async (world, [former, holder, third]) => {
          await former.db.stop();
          policies(await holder.db.joinNetwork('tenant')).set('ingress', 'allow');
          await third.db.joinNetwork('hosts');
          await world.sleep(2_000);
          holder.pause(pausedMs);
          await world.sleep(15_000);
          const { db } = await world.restart(former, { join: [third.host] });
          const codes: string[] = [];
          await db.on('warning', ({ code }) => codes.push(code)).joinNetwork('hosts');
          const network = await db.joinNetwork('tenant', { timeoutMs: 125_000 });
          assert.equal(policies(network).get('ingress'), ingress);
          assert.equal(codes.includes('WARN_READY_ALONE'), ingress === 'deny');
        },
        [WITH_FILE, {}, {}],
      );
    },
  );
}

slow('a stopping keeper finds the one member that answers among many that are frozen', async () => {
  await withOneCopy(
    async (_world, [last, ...others], _, warnings) => {
      for (const other of others.slice(0, -1)) other.pause(15_000);
      await last.db.stop();
      assert.deepEqual([keptBy(others.at(-1)!), warnings], [1, []]);
    },
    Array.from({ length: 9 }, () => ({})),
  );
});

slow('the deletes that a silent member lacks outlast the stop of their keeper', async () => {
  await withTenant(async (world, [silent, remover, next], held, warnings) => {
    const network = await remover.db.joinNetwork('tenant');
    await world.sleep(1_000);
    world.partition([[silent]]);
    await world.sleep(15_000);
    policies(network).delete('ingress');
    network.leave({ forget: true });
    await remover.db.stop();
    await world.sleep(60_000);
    assert.equal(await ingressAt(next), undefined);
    world.heal();
    await world.until(() => policies(held).size === 0, { withinMs: 60_000 });
    assert.ok(!warnings.includes('WARN_LASTING_LOST'));
  });
});

slow(
  'nobody waits for the file of a member that has reached an heir, not even after a removal',
  async () => {
    await withTenant(
      async (world, [last, ...others], _, warnings) => {
        await last.db.stop();
        for (const [at, { db }] of others.entries()) {
          const network = await db.joinNetwork('tenant', { timeoutMs: 3_000 });
          assert.equal(policies(network).delete('ingress'), at === 0);
          network.leave({ forget: true });
          await world.sleep(1_000);
        }
        assert.deepEqual(warnings, []);
      },
      [WITH_FILE, ...Array.from({ length: 7 }, () => ({}))],
    );
  },
);

test('a joiner warns if the holder that it has waited for stops and reaches no heir', async () => {
  await withOneCopy(
    async (world, [holder, next], _, warnings) => {
      world.partition([[holder]]);
      await world.sleep(10_000);
      const joined = next.db.joinNetwork('tenant');
      await world.sleep(5_000);
      world.heal();
      await holder.db.stop();
      assert.equal(policies(await joined).size, 0);
      assert.deepEqual(warnings, ['WARN_JOINING', 'WARN_LASTING_LOST', 'WARN_READY_ALONE']);
    },
    [{}, {}],
  );
});

test('a joiner warns if the keeper has crashed without a tables file', async () => {
  await withOneCopy(async (world, [keeper, next], held, warnings) => {
    held.leave();
    keeper.crash();
    await world.sleep(10_000);
    assert.deepEqual([await ingressAt(next), warnings], [undefined, ['WARN_READY_ALONE']]);
  });
});

for (const isHeir of [true, false]) {
  slow(`${isHeir ? 'the heir' : 'a joiner'} warns if it starts from half a hand-over`, async () => {
    await withOneCopy(async (world, [last, ...others], held, warnings) => {
      for (let at = 0; at < 2_000; at += 1) policies(held).set(`${at}`, 'x'.repeat(500));
      world.network.setBandwidth(last.host, 100_000);
      last.db.stop().catch(() => undefined);
      await world.until(() => others.some((it) => keptBy(it) > 0));
      last.crash();
      const next = others.find((it) => keptBy(it) > 0 === isHeir)!;
      const { size } = policies(await next.db.joinNetwork('tenant'));
      assert.ok(size > 0 && size < 2_000, `${size} entries`);
      assert.ok(warnings.includes('WARN_READY_ALONE'));
    });
  });
}

slow('a member that joins during a slow hand-over to an heir gets a whole copy', async () => {
  await withTenant(async (world, [last, ...others], held, warnings) => {
    // Values that do not compress leave a queue, behind which the notice of completion must wait.
    const valueOf = (at: number): string =>
      createHash('shake256', { outputLength: 750 }).update(`${at}`).digest('base64');
    for (let at = 0; at < 800; at += 1) policies(held).set(`${at}`, valueOf(at));
    await world.sleep(2_000);
    world.network.setBandwidth(last.host, 12_500);
    const stopped = last.db.stop();
    await world.sleep(15_000);
    const next = others[1];
    const joined = await next.db.joinNetwork('tenant', { existing: true, timeoutMs: 200_000 });
    assert.equal(policies(joined).size, 801);
    await stopped;
    assert.ok(!warnings.includes('WARN_READY_ALONE'));
  });
});

slow('a former member waits for a silent holder, although its file has an older copy', async () => {
  await withTenant(
    async (world, [former, holder], held) => {
      held.leave();
      policies(await holder.db.joinNetwork('tenant')).set('egress', 'deny');
      await world.sleep(1_000);
      world.partition([[holder]]);
      await world.sleep(15_000);
      const seen = former.db.joinNetwork('tenant').then((it) => policies(it).get('egress'));
      await world.sleep(10_000);
      world.heal();
      assert.equal(await seen, 'deny');
    },
    [WITH_FILE, {}, {}],
  );
});

slow(
  'a member that forgets a network warns of no loss if the other one leaves and keeps it',
  async () => {
    await withTenant(async (world, [, second], held, warnings) => {
      const other = await second.db.joinNetwork('tenant');
      await world.sleep(1_000);
      other.leave({ forget: true });
      held.leave();
      await world.sleep(1_000);
      assert.deepEqual(warnings, ['WARN_NOT_WIPED']);
    });
  },
);

test('a keeper that closes without a stop warns', async () => {
  await withOneCopy(async (_, [keeper], held, warnings) => {
    held.leave();
    await keeper.db.close();
    assert.deepEqual(warnings, ['WARN_LASTING_LOST']);
  });
});

for (const leaves of [true, false]) {
  test(`a restart serves the entries of its tables file, of a network that it ${leaves ? 'had left' : 'was on'}`, async () => {
    await withTenant(
      async (world, [keeper, next], held) => {
        if (leaves) held.leave();
        await world.sleep(1_000);
        keeper.crash();
        await world.restart(keeper);
        assert.equal(await ingressAt(next), 'deny');
      },
      [WITH_FILE, {}, {}],
    );
  });
}

// @shows joins-18
slow(
  'a join that waits for a silent keeper gets the entries from its file, once it has restarted',
  async () => {
    await withTenant(
      async (world, [keeper, next], held) => {
        held.leave();
        await world.sleep(1_000);
        world.partition([[keeper]]);
        keeper.crash();
        await world.sleep(20_000);
        const joined = next.db.joinNetwork('tenant');
        await world.sleep(20_000);
        const { db } = await world.restart(keeper, { join: false });
        world.heal();
        await db.join([next.host]);
        assert.equal(policies(await joined).get('ingress'), 'deny');
      },
      [WITH_FILE, {}, {}],
    );
  },
);

slow('a restart also serves the deletes in its tables file', async () => {
  await withTenant(
    async (world, [stale, deleter, next]) => {
      const other = await deleter.db.joinNetwork('tenant');
      await world.sleep(1_000);
      stale.crash();
      policies(other).delete('ingress');
      await world.sleep(1_000);
      for (const node of [deleter, stale]) await world.restart(node, { join: [next] });
      await world.sleep(10_000);
      const joined = await next.db.joinNetwork('tenant');
      await world.sleep(1_000);
      assert.equal(policies(joined).size, 0);
    },
    [WITH_FILE, WITH_FILE, {}],
  );
});

slow('a leaver drops the entries from its file only once another file has them', async () => {
  for (const [config, isDropped] of [
    [WITH_FILE, true],
    [{}, false],
  ] as const)
    await withOneCopy(
      async (world, [leaver, next], held) => {
        held.leave();
        await ingressAt(next);
        await world.sleep(35_000);
        const isSaved = leaver.files.get('/tables')?.includes('ingress');
        assert.deepEqual([keptBy(leaver), isSaved], isDropped ? [0, false] : [1, true]);
      },
      [WITH_FILE, config, {}],
    );
});

slow('a leaver keeps the entries in its file if their recipient dies at once', async () => {
  await withOneCopy(
    async (world, [leaver, next], held, warnings) => {
      held.leave();
      await ingressAt(next);
      next.crash();
      await world.sleep(60_000);
      assert.equal(policies(await leaver.db.joinNetwork('tenant')).get('ingress'), 'deny');
      assert.deepEqual(warnings, []);
    },
    [WITH_FILE, WITH_FILE, {}],
  );
});

for (const fate of ['crashes without a file', 'restarts before it has saved them'] as const)
  slow(`a leaver serves the entries from its file if their recipient ${fate}`, async () => {
    const restarts = fate !== 'crashes without a file';
    await withTenant(
      async (world, [, next, last], held) => {
        held.leave();
        await ingressAt(next);
        if (restarts) await world.restart(next);
        else await world.sleep(60_000).then(() => next.crash());
        await world.sleep(60_000);
        assert.equal(await ingressAt(last), 'deny');
      },
      [WITH_FILE, restarts ? WITH_FILE : {}, {}],
    );
  });

slow(
  'a leaver keeps the entries in its file if their recipient cannot write its own',
  async (t) => {
    const broken = new Set<unknown>();
    const store = MemoryFiles.prototype.store;
    t.mock.method(
      MemoryFiles.prototype,
      'store',
      function (this: MemoryFiles, clock: Parameters<typeof store>[0]) {
        const files = store.call(this, clock);
        const failing =
          (name: 'append' | 'write'): typeof files.write =>
          (path, text, done) => {
            if (!broken.has(this)) return files[name](path, text, done);
            clock.schedule(0, () => done(new TransportError('ERR_FILE', 'EIO')));
          };
        return { ...files, append: failing('append'), write: failing('write') };
      },
    );
    await withOneCopy(
      async (world, [leaver, next], held, warnings) => {
        broken.add(next.files);
        held.leave();
        await ingressAt(next);
        await world.sleep(110_000);
        assert.deepEqual(warnings, ['WARN_TABLES_FILE', 'WARN_TABLES_FILE']);
        assert.doesNotMatch(next.files.get('/tables') ?? '', /ingress/);
        assert.match(leaver.files.get('/tables') ?? '', /ingress/);
        assert.equal(keptBy(leaver), 1);
      },
      [WITH_FILE, WITH_FILE, {}],
    );
  },
);

slow("a copy from another node's file does not end the wait for a silent holder", async () => {
  await withOneCopy(
    async (world, [first, holder, joiner], held) => {
      held.leave();
      policies(await holder.db.joinNetwork('tenant')).set('egress', 'deny');
      await world.sleep(1_000);
      world.partition([[holder]]);
      await world.sleep(20_000);
      await world.restart(first, { join: [joiner] });
      await assert.rejects(ingressAt(joiner), { code: 'ERR_TIMEOUT' });
      world.heal();
      const network = joiner.db.network('tenant') as Network;
      await network.ready();
      assert.deepEqual([...policies(network).keys()], ['egress', 'ingress']);
    },
    [WITH_FILE, WITH_FILE, {}],
  );
});

// @shows joins-20
test('a joiner waits for the hand-over of a keeper that has returned, also with an older copy', async () => {
  for (const config of [WITH_FILE, {}])
    await withTenant(
      async (world, [, keeper, joiner, neighbour], held) => {
        await joiner.db.joinNetwork('hosts');
        held.leave();
        const kept = await keeper.db.joinNetwork('tenant');
        policies(kept).set('egress', 'deny');
        kept.leave();
        await world.sleep(1_000);
        world.partition([[keeper, neighbour!]]);
        const keys = joiner.db.joinNetwork('tenant').then((it) => [...policies(it).keys()]);
        await world.sleep(20_000);
        // Its hand-over is slower than the news of its return, as when a failed dial backs off.
        world.network.dropDial = (from, { host }) => from === keeper.host && host === joiner.host;
        world.heal();
        await world.sleep(10_000);
        world.network.dropDial = null;
        assert.deepEqual(await keys, ['egress', 'ingress']);
      },
      [config, WITH_FILE, {}, {}],
    );
});

slow('an older copy does not end the wait for a silent holder by changing hands', async () => {
  await withOneCopy(
    async (world, [first, holder, visitor, joiner], held) => {
      held.leave();
      policies(await holder.db.joinNetwork('tenant')).set('egress', 'deny');
      await world.sleep(1_000);
      world.partition([[holder]]);
      await world.sleep(20_000);
      await world.restart(first, { join: [visitor] });
      await assert.rejects(ingressAt(visitor), { code: 'ERR_TIMEOUT' });
      visitor.db.network('tenant')?.leave();
      await assert.rejects(ingressAt(visitor), { code: 'ERR_TIMEOUT' });
      visitor.db.network('tenant')?.leave();
      await assert.rejects(ingressAt(joiner!), { code: 'ERR_TIMEOUT' });
    },
    [WITH_FILE, {}, {}, {}],
  );
});

test('a network whose last entry was just deleted still exists for the next member', async () => {
  await withTenant(async (_, [, next], held, warnings) => {
    policies(held).delete('ingress');
    held.leave();
    const joined = await next.db.joinNetwork('tenant', { existing: true, timeoutMs: 5_000 });
    assert.deepEqual([policies(joined).size, warnings], [0, []]);
  });
});

// @shows limit-3
test('after a power cut, a network can start before its only file is back, whose entries then merge', async () => {
  await withOneCopy(
    async (world, [late, early], held) => {
      policies(held).set('egress', 'deny');
      await world.sleep(2_000);
      for (const node of [late, early]) node.crash();
      const join = [late.host, early.host];
      const { db } = await world.restart(early, { join: false });
      const codes: string[] = [];
      db.on('warning', ({ code }) => codes.push(code));
      await db.join(join).catch(() => undefined);
      const table = policies(await db.joinNetwork('tenant'));
      assert.equal(table.size, 0);
      table.set('ingress', 'allow');
      await world.restart(late, { join });
      await world.sleep(5_000);
      assert.deepEqual([table.get('egress'), table.get('ingress')], ['deny', 'allow']);
      assert.ok(codes.includes('WARN_BLIND_OVERWRITE'));
    },
    [WITH_FILE, WITH_FILE],
  );
});

test("a removed tenant's entries stay deleted if a former host with a file joins at once", async () => {
  await withTenant(
    async (world, [former, remover], held) => {
      held.leave();
      await world.sleep(1_000);
      const network = await remover.db.joinNetwork('tenant');
      policies(network).delete('ingress');
      network.leave({ forget: true });
      assert.equal(await ingressAt(former), undefined);
    },
    [WITH_FILE, WITH_FILE, {}],
  );
});

// @shows limit-9
test('a network that began during a partition starts on the other side too', async () => {
  await withTenant(async (world, [first, , apart]) => {
    await apart.db.joinNetwork('hosts');
    world.partition([[apart]]);
    await world.sleep(30_000);
    policies(await first.db.joinNetwork('new')).set('ingress', 'deny');
    assert.equal(policies(await apart.db.joinNetwork('new')).size, 0);
  });
});

slow("a bystander's file loses a network once a member with a file has it", async () => {
  await withOneCopy(
    async (world, [last, bystander, next]) => {
      await last.db.stop();
      await world.sleep(1_000);
      assert.match(bystander.files.get('/tables') ?? '', /ingress/);
      assert.equal(await ingressAt(next), 'deny');
      await world.sleep(15_000);
      assert.doesNotMatch(bystander.files.get('/tables') ?? '', /ingress/);
    },
    [{}, WITH_FILE, WITH_FILE],
  );
});

slow('a tables file loses a left network whose entries were all deleted', async () => {
  await withTenant(
    async (world, [leaver], held) => {
      policies(held).delete('ingress');
      held.leave();
      await world.sleep(600_000);
      assert.equal(leaver.db.stats().tables.entries, 0);
      assert.doesNotMatch(leaver.files.get('/tables') ?? '', /tenant/);
    },
    [{ tables: { file: '/tables', ...SHORT_MEMORY } }],
  );
});

// @shows joins-19
test('a wipe removes the copy in the file of a former member too', async () => {
  await withTenant(
    async (world, [former, last], held) => {
      held.leave();
      (await last.db.joinNetwork('tenant')).leave({ forget: true });
      await world.sleep(2_000);
      former.crash();
      assert.equal(await ingressAt(await world.restart(former)), undefined);
    },
    [WITH_FILE, {}, {}],
  );
});

test('old news of a forget does not wipe the file of a keeper that has just restarted', async () => {
  await withTenant(
    async (world, [keeper, visitor, behind], held) => {
      const visited = await visitor.db.joinNetwork('tenant');
      await world.sleep(1_000);
      world.partition([[behind]]);
      visited.leave({ forget: true });
      await world.sleep(100);
      held.leave();
      await world.sleep(2_000);
      keeper.crash();
      world.heal();
      world.cut(visitor, behind);
      const restarted = await world.restart(keeper, { join: [behind] });
      await restarted.db.join([visitor.host]);
      assert.equal(await ingressAt(restarted), 'deny');
    },
    [WITH_FILE, {}, {}],
  );
});

slow('a member that forgets a network of which it has nothing wipes no file', async () => {
  await withTenant(
    async (world, [former, crashed, visitor], held) => {
      held.leave();
      await ingressAt(crashed);
      crashed.crash();
      await world.sleep(10_000);
      (await visitor.db.joinNetwork('tenant')).leave({ forget: true });
      await world.sleep(2_000);
      assert.equal(await ingressAt(former), 'deny');
    },
    [WITH_FILE, {}, {}],
  );
});

slow('kept entries expire, and then nothing is left of their network', async () => {
  await withTenant(
    async (world, [keeper, next], held) => {
      await next.db.joinNetwork('hosts');
      policies(held).delete('ingress');
      held.table('tokens', utf8(), { lifetime: 'network', ttlMs: 10_000 }).set('a', 'v');
      held.leave();
      assert.equal(keptBy(keeper), 1);
      await world.sleep(30_000);
      assert.equal(keptBy(keeper), 0);
      await world.sleep(600_000);
      assert.equal(keeper.db.stats().tables.entries, 0);
      world.partition([[keeper]]);
      await world.sleep(20_000);
      assert.equal(await ingressAt(next), undefined);
    },
    [{ tables: SHORT_MEMORY }, { tables: SHORT_MEMORY }, { tables: SHORT_MEMORY }],
  );
});

slow(
  'a joiner without room for the kept entries does not wait for good, and their keeper goes on keeping them',
  async () => {
    await withTenant(
      async (world, [keeper, small], held, warnings) => {
        for (let at = 0; at < 20; at += 1) policies(held).set(`${at}`, 'v');
        held.leave();
        await ingressAt(small);
        await world.sleep(60_000);
        assert.equal(keptBy(keeper), 21);
        assert.ok(warnings.includes('WARN_LIMIT'));
      },
      [{}, { limits: { maxEntries: 5 } }, {}],
    );
  },
);

slow(
  'a join in a large cluster gets the entries of a keeper whose leave it has missed',
  async () => {
    await simulate({ seed: 1, nodes: 36 }, async (world) => {
      const [keeper, next] = world.nodes as Hosts;
      world.network.dropPacket = () => true;
      const held = await keeper.db.joinNetwork('tenant', AT_ONCE);
      policies(held).set('ingress', 'deny');
      held.leave();
      await world.sleep(400);
      world.network.dropPacket = () => false;
      assert.equal(await ingressAt(next), 'deny');
    });
  },
);

slow('networks that came and went leave nothing behind, but for kept entries', async () => {
  const count = smallOr(300, 10_000);
  await simulate({ seed: 1, nodes: 2, trace: { maxLines: 10 } }, async (world) => {
    const [host, other] = world.nodes as Hosts;
    for (let at = 0; at < count; at += 1) {
      const network = await host.db.joinNetwork(`tenant-${at}`);
      network.table('endpoints', utf8()).set('web', 'v');
      if (at % 2 === 0) policies(network).set('ingress', 'deny');
      network.leave();
    }
    await world.sleep(3_600_000);
    assert.equal(host.db.stats().tables.entries, count / 2);
    await host.db.stop();
    assert.deepEqual([other.db.stats().tables.entries, keptBy(other)], [count / 2, count / 2]);
  });
});

slow('no cut at any moment of a move lets a joiner start without the entries', async () => {
  for (const seed of seedsUpTo(6))
    for (const victim of [0, 1])
      for (const cutMs of [0, 4, 9, 14, 19, 24, 29, 34, 39, 49]) {
        const network = { latencyMs: 3, jitterMs: 3 };
        await simulate({ seed, nodes: 3, network }, async (world) => {
          const [first, ...joiners] = world.nodes as Hosts;
          const held = await first.db.joinNetwork('tenant');
          policies(held).set('ingress', 'deny');
          await world.sleep(1_000);
          held.leave();
          const early = joiners[0].db.joinNetwork('tenant');
          await world.sleep(cutMs);
          world.partition([[world.nodes[victim]!]]);
          const seen = [early, joiners[1].db.joinNetwork('tenant')].map(async (joined) =>
            policies(await joined).get('ingress'),
          );
          await world.sleep(cutMs % 2 === 0 ? 2_000 : 15_000);
          world.heal();
          assert.deepEqual(await Promise.all(seen), ['deny', 'deny'], `${victim}, ${cutMs} ms`);
        });
      }
});

slow('a tenant that is emptied and forgotten while a member is cut off stays empty', async () => {
  await withTenant(async (world, [away, remover, next], held) => {
    const removed = await remover.db.joinNetwork('tenant');
    world.partition([[away]]);
    await world.sleep(20_000);
    policies(removed).delete('ingress');
    removed.leave({ forget: true });
    await world.sleep(smallOr(10_000, 3_600_000));
    world.heal();
    await world.until(() => !policies(held).has('ingress'), { withinMs: 120_000 });
    assert.equal(await ingressAt(next), undefined);
  });
});

slow('a keeper of deletes alone offers them from its tables file after a restart', async () => {
  await withTenant(
    async (world, [away, keeper, next]) => {
      const emptied = await keeper.db.joinNetwork('tenant');
      await away.db.stop();
      policies(emptied).delete('ingress');
      emptied.leave();
      await world.sleep(3_000);
      keeper.crash();
      for (const host of [keeper, away]) await world.restart(host);
      await world.sleep(3_000);
      const joined = await next.db.joinNetwork('tenant');
      assert.equal(policies(joined).get('ingress'), undefined);
    },
    [WITH_FILE, WITH_FILE, {}],
  );
});

slow(
  'a keeper delivers the deletes whose tombstones it has evicted, and passes on its record of them',
  async () => {
    const config = { limits: { maxTombstones: 3 } };
    for (const isPassedOn of [false, true])
      await simulate({ seed: 1, nodes: 3, config }, async (world) => {
        const [away, keeper, next] = [...world.nodes] as Hosts;
        const stale = await away.db.joinNetwork('tenant');
        const held = await keeper.db.joinNetwork('tenant');
        const keys = Array.from({ length: 10 }, (_, at) => `grant-${at}`);
        for (const key of ['ingress', ...keys]) policies(held).set(key, 'allow');
        await held.flush();
        world.partition([[away]]);
        await world.sleep(15_000);
        for (const key of keys) policies(held).delete(key);
        held.leave();
        if (isPassedOn) await next.db.joinNetwork('tenant');
        await world.sleep(1_000);
        world.heal();
        await world.until(() => policies(stale).size === 1, { withinMs: 120_000 });
      });
  },
);

// @shows limit-4
test('the file of a node that was stopped during a removal brings the tenant back, once that is forgotten', async () => {
  const tables = SHORT_MEMORY;
  await withTenant(
    async (world, [stopped, remover, next]) => {
      const removed = await remover.db.joinNetwork('tenant');
      await stopped.db.stop();
      policies(removed).delete('ingress');
      removed.leave({ forget: true });
      await world.sleep(600_000);
      await world.restart(stopped);
      await world.sleep(1_000);
      assert.equal(await ingressAt(next), 'deny');
    },
    [{ tables: { ...tables, file: '/tables' } }, { tables }, { tables }],
  );
});
