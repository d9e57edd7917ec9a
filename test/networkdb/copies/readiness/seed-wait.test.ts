// How long a member without anybody's tables waits for seeds that do not answer.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';

import { Replica as Supervised } from '../../../../sim/campaign/rollouts/replica.ts';
import { metricsText } from '../../../../src/tools/diagnostics/metrics.ts';
import { always, every } from '../../../../src/coordination/discovery/index.ts';
import type { NetworkDBOptions, Seeds } from '../../../../src/index.ts';
import { joinCluster, NetworkDB } from '../../../../src/index.ts';
import { withVariables } from '../../../../src/networkdb/node/seeds-variable.ts';
import { TransportError } from '../../../../src/runtime/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../../testkit/released.ts';
import { Worker } from '../../../../testkit/shared-host.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';
import { hostOf, reasonOf, startReplica } from './replicas.ts';

const CACHE_MS = 12_000;
const SHORT: NetworkDBOptions = { dns: { cacheMs: CACHE_MS } };
const WAITING: NetworkDBOptions = { ...SHORT, silentSeeds: 'wait' };

type Fate = 'waits' | 'alone' | 'ready';
type Stage = (world: World) => readonly string[] | Seeds;

const failsWith = (code: string): Seeds =>
  every(30_000, () => Promise.reject(Object.assign(new Error(code), { code })));

const retriesByItself: Seeds = async function* (node) {
  for (;;) {
    node.warn('no answer', { error: new TransportError('ERR_STORE_UNREACHABLE', 'no answer') });
    await node.pause(1_000);
    if (node.port === 0) yield [];
  }
};

/** Gives each of these hosts a name of its own. */
function namesOf(world: World, hosts: readonly number[]): string[] {
  for (const at of hosts) world.names.set(`host-${at}`, [hostOf(at)]);
  return hosts.map((at) => `host-${at}`);
}

/** What becomes of the member at host 1 with `ignore`, by default, and with `wait`. Host 2 is off, and hosts 3 and 4 refuse. */
const SITUATIONS: readonly (readonly [string, Stage, readonly [Fate, Fate, Fate]])[] = [
  [
    'the name server fails',
    (world) => (world.names.setFailing(true), ['members']),
    ['alone', 'waits', 'waits'],
  ],
  [
    'lookups time out',
    (world) => (world.names.setDelay(60_000), ['members']),
    ['alone', 'waits', 'waits'],
  ],
  [
    'a lookup fails beside another seed',
    (world) => (world.names.setFailing(true), ['members', hostOf(3)]),
    ['alone', 'waits', 'waits'],
  ],
  ['the server of a source fails', () => failsWith('ESERVFAIL'), ['alone', 'waits', 'waits']],
  ['a source retries without yielding', () => retriesByItself, ['alone', 'waits', 'waits']],
  ['a source throws for another reason', () => failsWith('EMPTY'), ['alone', 'waits', 'waits']],
  [
    'a name lists a silent host',
    (world) => (world.names.set('members', [1, 2].map(hostOf)), ['members']),
    ['alone', 'waits', 'waits'],
  ],
  ['an address is silent', () => [hostOf(2)], ['alone', 'waits', 'waits']],
  ['half of a fixed list is silent', () => [1, 2].map(hostOf), ['alone', 'waits', 'waits']],
  ['less of a fixed list is silent', () => [1, 2, 3].map(hostOf), ['alone', 'alone', 'waits']],
  [
    'one of the machines that a list names is silent',
    (world) => namesOf(world, [1, 2, 4]),
    ['alone', 'alone', 'waits'],
  ],
  [
    'one of three names of other services is silent',
    (world) => namesOf(world, [2, 3, 4]),
    ['alone', 'waits', 'waits'],
  ],
  [
    'one of three hosts from an API is silent',
    () => every(30_000, () => [1, 2, 3].map(hostOf)),
    ['alone', 'waits', 'waits'],
  ],
  ['the name does not exist', () => ['members'], ['alone', 'alone', 'alone']],
  [
    'a host in DNS refuses',
    (world) => (world.names.set('members', [1, 3].map(hostOf)), ['members']),
    ['ready', 'alone', 'alone'],
  ],
  [
    'a host from an API refuses',
    () => every(30_000, () => [1, 3].map(hostOf)),
    ['ready', 'alone', 'alone'],
  ],
  ['a host of a fixed list refuses', () => [hostOf(3)], ['ready', 'ready', 'ready']],
  [
    'a name lists only this member',
    (world) => (world.names.set('members', [hostOf(1)]), ['members']),
    ['ready', 'ready', 'ready'],
  ],
];

for (const [situation, stage, fates] of SITUATIONS) {
  slow(
    `if ${situation}, a new member ${fates.join(', ')} with silentSeeds ignore, unset and wait`,
    async () => {
      const seen: Fate[] = [];
      for (const options of [{ ...SHORT, silentSeeds: 'ignore' } as const, SHORT, WAITING]) {
        await simulate({ seed: 1 }, async (world) => {
          for (const at of [3, 4])
            world.start(`idle ${at}`, () => world.sleep(1), { host: hostOf(at) });
          world.network.cut(hostOf(1), hostOf(2));
          const { db, network, warnings } = await startReplica(world, 1, stage(world), options);
          await world.sleep(130_000);
          const isAlone = warnings.includes('WARN_READY_ALONE');
          const waits = network.standing === 'joining';
          seen.push(waits ? 'waits' : isAlone ? 'alone' : 'ready');
          if (waits || !isAlone) assert.equal(warnings.includes('WARN_JOINING'), waits);
          assert.ok(metricsText(db).includes(`\nnetworkdb_ready_alone_total ${Number(isAlone)}\n`));
        });
      }
      assert.deepEqual(seen, fates);
    },
  );
}

test('a member that outlasts a failure of DNS names it, and then fetches the tables over a slow path', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const old = await startReplica(world, 1, []);
    old.settings.set('checkout', 'on');
    world.names.set('members', [1, 2].map(hostOf));
    world.names.setFailing(true);
    const fresh = await startReplica(world, 2, ['members'], SHORT);
    await world.sleep(3 * CACHE_MS);
    assert.match(reasonOf(fresh), /^the lookup of members failed .*name server.*'ignore'/);
    old.process.pause(CACHE_MS / 2);
    world.names.setFailing(false);
    await fresh.network.ready({ timeoutMs: CACHE_MS });
    assert.equal(fresh.settings.get('checkout'), 'on');
  });
});

slow('only a tables file with entries ends the wait for DNS, and none does with wait', async () => {
  for (const [hasEntries, options, standing] of [
    [true, SHORT, 'ready'],
    [false, SHORT, 'joining'],
    [true, WAITING, 'joining'],
  ] as const) {
    await simulate({ seed: 1 }, async (world) => {
      const tables = { file: 'tables' };
      const first = await startReplica(world, 1, [], { tables });
      if (hasEntries) first.settings.set('checkout', 'on');
      await first.db.stop();
      first.process.crash();
      world.names.setFailing(true);
      const { network } = await startReplica(
        world,
        1,
        ['members'],
        { ...options, tables },
        { files: first.process.files },
      );
      await world.sleep(115_000);
      assert.equal(network.standing, 'joining');
      await world.sleep(10_000);
      assert.equal(network.standing, standing);
    });
  }
});

for (const end of ['is no longer listed', 'refuses connections']) {
  slow(
    `a ready member that fell silent before it sent the tables blocks until it ${end}`,
    async () => {
      await simulate({ seed: 1 }, async (world) => {
        const old = await startReplica(world, 1, []);
        world.names.set('members', [1, 2].map(hostOf));
        const fresh = await startReplica(world, 2, ['members'], SHORT);
        world.partition([[hostOf(1)]]);
        await world.sleep(90_000);
        assert.match(reasonOf(fresh), /the seed 10.1.0.1 has not answered.*delete its pod/);
        if (end === 'is no longer listed') world.names.set('members', [hostOf(2)]);
        else {
          old.process.crash();
          world.heal();
        }
        await fresh.network.ready({
          timeoutMs: end === 'is no longer listed' ? 2 * CACHE_MS : 140_000,
        });
      });
    },
  );
}

test('the time for which join() has waited for a silent seed counts towards the warning', async () => {
  await simulate({ seed: 1 }, async (world) => {
    world.network.cut(hostOf(1), hostOf(2));
    const { warnings } = await startReplica(world, 1, [hostOf(2)]);
    await world.sleep(15_000 - world.now);
    assert.ok(warnings.includes('WARN_JOINING'));
  });
});

test('a dead host beside a ready member delays nothing', async () => {
  await simulate({ seed: 1 }, async (world) => {
    await startReplica(world, 1, []);
    world.names.set('members', [1, 2, 3].map(hostOf));
    world.network.cut(hostOf(2), hostOf(3));
    const { network } = await startReplica(world, 2, ['members'], SHORT);
    await network.ready({ timeoutMs: 1_000 });
  });
});

test('a member does not count its own host among the silent seeds', async () => {
  await simulate({ seed: 1 }, async (world) => {
    await startReplica(world, 1, []);
    world.names.set('members', [1, 2, 3].map(hostOf));
    world.network.cut(hostOf(2), hostOf(3));
    const frozen = await world.spawn({ host: hostOf(2), join: false, config: { bindPort: 8000 } });
    frozen.pause(60_000);
    const { network } = await startReplica(world, 2, ['members', `${hostOf(2)}:8000`], SHORT);
    await network.ready({ timeoutMs: 1_000 });
  });
});

for (const [end, afterMs] of [
  ['the partition heals', 0],
  ['they are no longer listed', 30_000],
] as const) {
  slow(`a member on the smaller side waits for the silent seeds until ${end}`, async () => {
    await simulate({ seed: 1 }, async (world) => {
      for (const at of [1, 2, 3]) await startReplica(world, at, at === 1 ? [] : [hostOf(1)]);
      await world.sleep(2_000);
      world.names.set('members', [1, 2, 3, 4].map(hostOf));
      world.partition([[1, 2].map(hostOf)]);
      await world.sleep(afterMs);
      const fresh = await startReplica(world, 4, ['members'], SHORT);
      await world.sleep(3 * CACHE_MS);
      assert.match(reasonOf(fresh), /^more seeds are silent \(10.1.0.1, 10.1.0.2\) than ready/);
      assert.ok(fresh.warnings.includes('WARN_JOINING'));
      if (end === 'the partition heals') world.heal();
      else world.names.set('members', [3, 4].map(hostOf));
      await fresh.network.ready({ timeoutMs: 2 * CACHE_MS });
    });
  });
}

slow(
  'a member with a revoked key is not ready beside the one that missed the revocation',
  async () => {
    await simulate({ seed: 1 }, async (world) => {
      const keyed = { encryption: { keys: ['ab'.repeat(32)] } };
      const first = await startReplica(world, 1, [], keyed);
      for (const at of [2, 3]) await startReplica(world, at, [hostOf(1)], keyed);
      await world.sleep(2_000);
      world.partition([[hostOf(3)]]);
      await first.db.rotateKey({ revoke: true, key: 'cd'.repeat(32) });
      await world.sleep(20_000);
      world.heal();
      world.names.set('members', [1, 2, 3, 4].map(hostOf));
      const fresh = await startReplica(world, 4, ['members'], { ...SHORT, ...keyed });
      await world.sleep(3 * CACHE_MS);
      assert.match(
        reasonOf(fresh),
        /smaller side of a partition, and the seed .* refuses this member/,
      );
    });
  },
);

test('NETWORKDB_SILENT_SEEDS fills in the option, and a wrong value is refused by name', async (t) => {
  t.after(() => delete process.env['NETWORKDB_SILENT_SEEDS']);
  process.env['NETWORKDB_SILENT_SEEDS'] = 'Wait\r';
  assert.equal(withVariables({}).silentSeeds, 'wait');
  assert.equal(withVariables({ silentSeeds: 'ignore' }).silentSeeds, 'ignore');
  process.env['NETWORKDB_SILENT_SEEDS'] = 'true';
  const refused = NetworkDB.create();
  delete process.env['NETWORKDB_SILENT_SEEDS'];
  await assert.rejects(refused, /NETWORKDB_SILENT_SEEDS.*'wait' or 'ignore'/s);
  await assert.rejects(NetworkDB.create({ silentSeeds: true as never }), /silentSeeds/);
});

test('an only replica does not warn that it is alone while DNS still lists its predecessor', async () => {
  await simulate({ seed: 1 }, async (world) => {
    world.names.set('members', [hostOf(1)]);
    world.network.cut(hostOf(1), hostOf(2));
    const { network, warnings } = await startReplica(
      world,
      2,
      every(1_000, () => ['members']),
    );
    await world.sleep(35_000 - world.now);
    world.names.set('members', [hostOf(2)]);
    await network.ready({ timeoutMs: 20_000 });
    await world.sleep(5_000);
    assert.ok(!warnings.includes('WARN_ALONE'));
  });
});

// @shows joins-10
slow('what a member saved while it waited does not limit its next wait', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const options = { tables: { file: 'tables' } };
    world.names.setFailing(true);
    const first = await startReplica(world, 1, ['members'], options);
    first.settings.set('started', 'yes');
    await first.db.stop();
    first.process.crash();
    const again = await startReplica(world, 1, ['members'], options, {
      files: first.process.files,
    });
    await world.sleep(130_000);
    assert.deepEqual([again.network.standing, again.settings.size], ['joining', 1]);
  });
});

slow('three of five listed machines start for the first time, one after the other', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const seeds = [1, 2, 3, 4, 5].map(hostOf);
    const replicas = await Promise.all(
      [1, 2, 3].map(async (at) => {
        world.start(`idle ${at}`, () => undefined, { host: hostOf(at) });
        await world.sleep(3_000 * at);
        return startReplica(world, at, seeds, SHORT);
      }),
    );
    for (const { network } of replicas) await network.ready({ timeoutMs: 2 * CACHE_MS });
  });
});

slow(
  'a holder on a later port is found when a firewall opens, although the first is closed',
  async () => {
    for (const opensMs of [21_000, 25_000, 150_000]) {
      await simulate({ seed: 1 }, async (world) => {
        const old = await startReplica(world, 1, [], { bindPort: 7949 });
        old.settings.set('vat', '19');
        world.network.dropDial = (from, to) => from !== to.host;
        const bindPorts = { from: 7946, to: 7949 };
        const fresh = await startReplica(world, 2, [hostOf(1)], { bindPorts });
        await world.sleep(opensMs);
        world.network.dropDial = null;
        await fresh.network.ready({ timeoutMs: 40_000 });
        assert.equal(fresh.settings.get('vat'), '19');
      });
    }
  },
);

slow('a closed port does not speak for a silent one when a partition heals', async () => {
  for (let healsMs = 20_000; healsMs < 32_000; healsMs += 1_500) {
    await simulate({ seed: 1 }, async (world) => {
      const options = { bindPorts: { from: 7946, to: 7957 } };
      (await startReplica(world, 1, [], options)).settings.set('vat', '19');
      world.network.dropDial = (from, to) => from !== to.host;
      const fresh = await startReplica(world, 2, [hostOf(1)], options);
      await world.sleep(healsMs - world.now);
      world.network.dropDial = null;
      await fresh.network.ready({ timeoutMs: 40_000 });
      assert.equal(fresh.settings.get('vat'), '19', `healed after ${healsMs} ms`);
    });
  }
});

test('machines that a list names are ready as soon as all have answered', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const seeds = namesOf(world, [1, 2, 3]);
    const all = await Promise.all([1, 2, 3].map((at) => startReplica(world, at, seeds)));
    await Promise.all(all.map(({ network }) => network.ready({ timeoutMs: 2_000 })));
    assert.ok(all.every(({ warnings }) => !warnings.includes('WARN_READY_ALONE')));
  });
});

test('another service that has given up on a silent host does not end the wait for it', async () => {
  await simulate({ seed: 1 }, async (world) => {
    (await startReplica(world, 1, [])).settings.set('vat', '19');
    const billing = await world.spawn({ host: hostOf(3), join: false });
    await billing.db.joinNetwork('billing');
    world.partition([[hostOf(1)]]);
    world.names.set('members', [1, 2, 3].map(hostOf));
    const fresh = await startReplica(world, 2, ['members']);
    await world.sleep(15_000);
    assert.match(reasonOf(fresh), /10.1.0.1 has not answered/);
    world.heal();
    await fresh.network.ready({ timeoutMs: 20_000 });
    assert.equal(fresh.settings.get('vat'), '19');
  });
});

test('a member whose key is rejected says so, also without joinCluster()', async () => {
  await simulate({ seed: 1 }, async (world) => {
    await startReplica(world, 1, [], { encryption: { keys: ['a'.repeat(64)] } });
    const fresh = await startReplica(world, 2, [hostOf(1)], {
      encryption: { keys: ['b'.repeat(64)] },
    });
    await world.sleep(12_000);
    assert.ok(fresh.warnings.includes('WARN_JOINING'));
  });
});

test('a function that lags, and lists nobody or only this member, is asked again', async () => {
  for (const first of [[], [hostOf(2)]]) {
    await simulate({ seed: 1 }, async (world) => {
      (await startReplica(world, 1, [])).settings.set('vat', '19');
      const seeds = every(30_000, () => (world.now < 2_000 ? first : [1, 2].map(hostOf)));
      const fresh = await startReplica(world, 2, seeds);
      await fresh.network.ready({ timeoutMs: 10_000 });
      assert.equal(fresh.settings.get('vat'), '19');
    });
  }
});

slow(
  'the timeout of an earlier contact does not pass for that of a search which is under way',
  async () => {
    // About now, the repeated join overlaps a search of the hosts' ports.
    for (let healsMs = 165_000; healsMs < 190_000; healsMs += 5_000)
      await simulate({ seed: 1 }, async (world) => {
        const start = (at: number, seeds: string[]) =>
          new Supervised(world, hostOf(at), joinCluster, {
            seeds,
            encryption: { keys: ['11'.repeat(32)] },
            bindPorts: { from: 7946, to: 7948 },
          });
        const old = start(1, [hostOf(1)]);
        await world.until(() => old.joined !== null);
        old.settings.set('vat', '19');
        const fresh = start(2, [hostOf(1), hostOf(2)]);
        world.partition([[hostOf(1)]]);
        await world.sleep(healsMs - world.now);
        world.heal();
        await world.until(() => fresh.joined !== null);
        assert.deepEqual(fresh.keysWhenReady, ['vat'], `healed after ${healsMs} ms`);
      });
  },
);

slow('a crash loop does not make the healthy seeds count as silent', async () => {
  await simulate({ seed: 1, network: { latencyMs: 20 } }, async (world) => {
    const seeds = [1, 2, 3].map(hostOf);
    const [first, , frozen] = await Promise.all(
      [1, 2, 3].map((at) => startReplica(world, at, seeds)),
    );
    await world.sleep(5_000);
    first!.settings.set('vat', '19');
    frozen!.process.pause(600_000);
    const crashLoop = async (): Promise<void> => {
      for (let count = 0; ; count += 1) {
        const { process } = await startReplica(world, 4, [hostOf(1)], {
          nodeName: `loop-${count}`,
        });
        await world.sleep(100);
        process.crash();
        await world.sleep(300);
      }
    };
    crashLoop().catch(() => undefined);
    // So the newcomer needs longer to fetch the tables than the loop to fail again.
    for (let at = 0; at < 200; at += 1)
      first!.settings.set(`${at}`, createHash('sha512').update(`${at}`).digest('hex'));
    await world.sleep(3_000);
    for (const at of [1, 2]) world.network.setBandwidth(hostOf(at), 20_000);
    const fresh = await startReplica(world, 5, seeds);
    await fresh.network.ready({ timeoutMs: 15_000 });
    assert.equal(fresh.settings.get('vat'), '19');
  });
});

test('a start does not dial its own address once other seeds have answered', async () => {
  await simulate({ seed: 1 }, async (world) => {
    for (const at of [1, 2, 3]) await (await startReplica(world, at, [hostOf(1)])).network.ready();
    world.names.set('members', [1, 2, 3, 4].map(hostOf));
    const dialled = new Set<string>();
    world.network.dropDial = (from, to) => (from === hostOf(4) && dialled.add(to.host), false);
    const fresh = new Supervised(world, hostOf(4), joinCluster, {
      seeds: ['members'],
      allowUnencrypted: true,
      bindPort: 7946,
    });
    await world.until(() => fresh.joined !== null);
    assert.deepEqual([...dialled].sort(), [1, 2, 3].map(hostOf));
  });
});

// @shows joins-9
slow('a member asks all of a long list before it starts a network', async () => {
  await simulate({ seed: 1 }, async (world) => {
    const old = await startReplica(world, 1, [], { bindPort: 9000 });
    old.settings.set('vat', '19');
    const seeds = Array.from({ length: 500 }, (_, at) => `${hostOf(1)}:${9000 + at}`);
    const fresh = await startReplica(world, 2, always(seeds));
    assert.equal(fresh.db.members().length, 1, 'the first few seeds should lack the holder');
    await fresh.network.ready({ timeoutMs: 5_000 });
    assert.equal(fresh.settings.get('vat'), '19');
  });
});

test('a polled source is asked again just before the wait for a lagging name ends', async () => {
  await simulate({ seed: 1 }, async (world) => {
    (await startReplica(world, 1, [])).settings.set('vat', '19');
    const listedAt = world.now + 36_500;
    const seeds = every(60_000, () => (world.now < listedAt ? ['unknown'] : [hostOf(1)]));
    const fresh = await startReplica(world, 2, seeds);
    await fresh.network.ready({ timeoutMs: 45_000 });
    assert.equal(fresh.settings.get('vat'), '19');
  });
});

slow('a member that waits for long looks its seeds up a few times a minute', async () => {
  await simulate({ seed: 1 }, async (world) => {
    world.names.set('members', [1, 2].map(hostOf));
    world.network.cut(hostOf(1), hostOf(2));
    await startReplica(world, 1, ['members']);
    const lookups = (): number => world.names.counters()['lookups.asked'] ?? 0;
    await world.sleep(100_000);
    const before = lookups();
    await world.sleep(60_000);
    const count = lookups() - before;
    assert.ok(count >= 5 && count <= 10, `${count} lookups`);
  });
});

slow(
  'a member that restarts behind an old answer is ready only with the tables, also beside members of the last release',
  needs(LAST_RELEASE),
  async () => {
    const { joinCluster } = await loadRelease(LAST_RELEASE);
    for (const [others, pauseMs, nodeName] of [
      [1, 500, undefined],
      [1, 15_000, 'same'],
      [4, 500, 'same'],
      [4, 15_000, undefined],
    ] as const) {
      await simulate({ seed: 1 }, async (world) => {
        const hosts = Array.from({ length: 1 + others }, (_, at) => hostOf(at + 1));
        const options = { seeds: ['members'], bindPort: 7946 };
        const launch = { host: hostOf(1), options: { ...options, ...(nodeName && { nodeName }) } };
        world.names.set('members', [hostOf(1)]);
        const first = new Worker(world, 'shop', launch);
        await first.ready;
        first.setFlag('on');
        for (const host of hosts.slice(1))
          await new Worker(world, 'shop', { host, options, joinCluster }).ready;
        void world.sleep(30_000).then(() => world.names.set('members', hosts));
        await world.sleep(1_000);
        first.process.crash();
        await world.sleep(pauseMs);
        const again = new Worker(world, 'shop', launch);
        await world.until(() => again.joined !== null, { withinMs: 45_000 });
        assert.equal(again.flagWhenReady, 'on', `${others} others, after ${pauseMs} ms`);
      });
    }
  },
);
