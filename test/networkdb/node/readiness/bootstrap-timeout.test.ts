// How long a member without anybody's tables waits for seeds that do not answer.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { metricsText } from '../../../../src/tools/diagnostics/metrics.ts';
import { every } from '../../../../src/coordination/discovery/index.ts';
import type { NetworkDBOptions, Seeds } from '../../../../src/index.ts';
import { NetworkDB } from '../../../../src/index.ts';
import { withVariables } from '../../../../src/networkdb/node/seeds/seeds-variable.ts';
import { TransportError } from '../../../../src/runtime/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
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

/** What becomes of the member at host 1 with `ignore`, by default, and with `wait`. Host 2 is off, and host 3 refuses. */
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
    ['alone', 'alone', 'waits'],
  ],
  ['the server of a source fails', () => failsWith('ESERVFAIL'), ['alone', 'waits', 'waits']],
  ['a source retries without yielding', () => retriesByItself, ['alone', 'waits', 'waits']],
  ['a source throws for another reason', () => failsWith('EMPTY'), ['alone', 'alone', 'waits']],
  [
    'a name lists a silent host',
    (world) => (world.names.set('members', [1, 2].map(hostOf)), ['members']),
    ['alone', 'alone', 'waits'],
  ],
  ['an address is silent', () => [hostOf(2)], ['alone', 'alone', 'waits']],
  ['the name does not exist', () => ['members'], ['alone', 'alone', 'alone']],
  [
    'every other host refuses',
    (world) => (world.names.set('members', [1, 3].map(hostOf)), ['members']),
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
          world.start('idle', () => world.sleep(1), { host: hostOf(3) });
          world.network.cut(hostOf(1), hostOf(2));
          const { db, network, warnings } = await startReplica(world, 1, stage(world), options);
          await world.sleep(3 * CACHE_MS);
          const isAlone = warnings.includes('WARN_READY_ALONE');
          const waits = network.standing === 'joining';
          seen.push(waits ? 'waits' : isAlone ? 'alone' : 'ready');
          assert.equal(warnings.includes('WARN_JOINING'), waits);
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
      await world.sleep(2 * CACHE_MS);
      assert.equal(network.standing, standing);
    });
  }
});

for (const end of ['is no longer listed', 'refuses connections']) {
  slow(
    `with wait, a ready member that fell silent before it sent the tables blocks until it ${end}`,
    async () => {
      await simulate({ seed: 1 }, async (world) => {
        const old = await startReplica(world, 1, []);
        world.names.set('members', [1, 2].map(hostOf));
        const fresh = await startReplica(world, 2, ['members'], WAITING);
        world.partition([[hostOf(1)]]);
        await world.sleep(90_000);
        assert.match(reasonOf(fresh), /the seed 10.1.0.1 has not answered.*delete its pod/);
        if (end === 'is no longer listed') world.names.set('members', [hostOf(2)]);
        else {
          old.process.crash();
          world.heal();
        }
        await fresh.network.ready({ timeoutMs: 3 * CACHE_MS });
      });
    },
  );
}

test('with wait, a dead host beside a ready member delays nothing', async () => {
  await simulate({ seed: 1 }, async (world) => {
    await startReplica(world, 1, []);
    world.names.set('members', [1, 2, 3].map(hostOf));
    world.network.cut(hostOf(2), hostOf(3));
    const { network } = await startReplica(world, 2, ['members'], WAITING);
    await network.ready({ timeoutMs: 1_000 });
  });
});

test('with wait, a member does not count its own host among the silent seeds', async () => {
  await simulate({ seed: 1 }, async (world) => {
    await startReplica(world, 1, []);
    world.names.set('members', [1, 2, 3].map(hostOf));
    world.network.cut(hostOf(2), hostOf(3));
    const frozen = await world.spawn({ host: hostOf(2), join: false, config: { bindPort: 8000 } });
    frozen.pause(60_000);
    const { network } = await startReplica(world, 2, ['members', `${hostOf(2)}:8000`], WAITING);
    await network.ready({ timeoutMs: 1_000 });
  });
});

for (const [end, afterMs] of [
  ['the partition heals', 0],
  ['they are no longer listed', 30_000],
] as const) {
  slow(
    `with wait, a member on the smaller side waits for the silent seeds until ${end}`,
    async () => {
      await simulate({ seed: 1 }, async (world) => {
        for (const at of [1, 2, 3]) await startReplica(world, at, at === 1 ? [] : [hostOf(1)]);
        await world.sleep(2_000);
        world.names.set('members', [1, 2, 3, 4].map(hostOf));
        world.partition([[1, 2].map(hostOf)]);
        await world.sleep(afterMs);
        const fresh = await startReplica(world, 4, ['members'], WAITING);
        await world.sleep(3 * CACHE_MS);
        assert.match(reasonOf(fresh), /^more seeds are silent \(10.1.0.1, 10.1.0.2\) than ready/);
        assert.ok(fresh.warnings.includes('WARN_JOINING'));
        if (end === 'the partition heals') world.heal();
        else world.names.set('members', [3, 4].map(hostOf));
        await fresh.network.ready({ timeoutMs: 2 * CACHE_MS });
      });
    },
  );
}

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
      { silentSeeds: 'wait' },
    );
    await world.sleep(35_000 - world.now);
    world.names.set('members', [hostOf(2)]);
    await world.sleep(10_000);
    assert.equal(network.standing, 'ready');
    assert.ok(!warnings.includes('WARN_ALONE'));
  });
});
