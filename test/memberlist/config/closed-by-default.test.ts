// What the three ways to start a member do with keys, and without one.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { inspect } from 'node:util';

import { joinCluster, NetworkDB } from '../../../src/index.ts';
import type { MemberlistOptions } from '../../../src/memberlist/index.ts';
import { Memberlist } from '../../../src/cluster/index.ts';
import type { LooseOptions } from '../../../src/runtime/index.ts';
import { silentLogger } from '../../../src/runtime/index.ts';
import type { SimProcess, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { MemoryTransport } from '../../../src/simulator/network/transport.ts';
import { withEnvironment } from '../../../testkit/shared-host.ts';
import { slow } from '../../support/slow.ts';

type Options = LooseOptions<MemberlistOptions>;
type Start = (options: Options) => Promise<Memberlist | NetworkDB>;

const ENTRANCES: Readonly<Record<string, Start>> = {
  'joinCluster()': async (options) => (await joinCluster('shop', options)).db,
  'NetworkDB.create()': (options) => NetworkDB.create(options),
  'Memberlist.create()': (options) => Memberlist.create(options),
};
const digest = (text: string, hash = 'sha256'): Buffer => createHash(hash).update(text).digest();
const KEY = digest('a secret').toString('base64');
const LOCAL = { bindAddress: '127.0.0.1', bindPort: 0, logger: silentLogger };
const NEEDS_KEY = { code: 'ERR_CONFIG_INVALID', message: /CLUSTER_KEYS.*allowUnencrypted/ };

/** Starts a member on a simulated machine whose network passes for a real one. */
function startOn(
  world: World,
  start: Start,
  options: (host: string) => Options,
  place = {},
): ReturnType<Start> {
  return new Promise((resolve, reject) => {
    const main = async ({ host, runtime }: SimProcess): Promise<void> => {
      Object.assign(runtime.transport, { isSimulated: false });
      await start({ ...options(host), runtime }).then(resolve, reject);
    };
    world.start(`process ${world.processes.length}`, main, place);
  });
}

/** Starts a member with no option. A simulated machine has one address, so this one has only loopback. */
function startPlainly(world: World, start: Start): ReturnType<Start> {
  return startOn(world, start, () => ({}), { host: '127.0.0.1' });
}

for (const [name, start] of Object.entries(ENTRANCES)) {
  // @shows traffic-5
  test(`without a key, a member stays on loopback and joins no other host: ${name}`, async (t) => {
    await simulate({ seed: 1, nodes: 1 }, async (world) => {
      const other = world.node('n1');
      const listen = t.mock.method(MemoryTransport.prototype, 'listen');
      const member = await startPlainly(world, start);
      assert.deepEqual(
        listen.mock.calls.map(({ arguments: [at] }) => at.bindAddress),
        ['127.0.0.1'],
      );
      const askedAt = world.now;
      await assert.rejects(member.join([other.host]), NEEDS_KEY);
      assert.ok(world.now - askedAt < 1_000);
      await world.sleep(30_000);
      assert.equal(other.db.members().length, 1);
    });
  });

  // @shows traffic-5
  test(`an address beyond loopback needs a key or allowUnencrypted: ${name}`, async () => {
    await simulate({ seed: 1, nodes: 0 }, async (world) => {
      for (const address of [
        () => ({ bindAddress: '0.0.0.0' }),
        (host: string) => ({ bindAddress: host }),
        (host: string) => ({ advertiseAddress: host }),
      ]) {
        await assert.rejects(startOn(world, start, address), NEEDS_KEY);
        for (const leave of [{ allowUnencrypted: true }, { encryption: { keys: [KEY] } }]) {
          const member = await startOn(world, start, (host) => ({ ...address(host), ...leave }));
          assert.match(member.localMember.host, /^10\./);
        }
      }
    });
  });

  slow(
    `a member takes the keys of the environment, unless it has or declines some: ${name}`,
    async () => {
      const CLUSTER_KEYS = `${KEY},${'ab'.repeat(32)}`;
      const startWith: Start = (options) =>
        withEnvironment({ CLUSTER_KEYS }, () => start({ ...LOCAL, ...options }));
      for (const [options, count] of [
        [{}, 2],
        [{ allowUnencrypted: true }, 2],
        [{ encryption: { keys: ['cd'.repeat(32)] } }, 1],
        [{ encryption: false }, 0],
      ] as const) {
        await using member = await startWith(options);
        assert.equal(member.keyring.list().length, count);
      }
      await assert.rejects(
        startWith({ encryption: { keys: [] }, allowUnencrypted: true }),
        /one key or more/,
      );
    },
  );

  test(`a wrong or empty key variable is refused by its name: ${name}`, async () => {
    for (const CLUSTER_KEYS of ['', KEY.slice(0, -4), digest('undefined').toString('hex')]) {
      const started = withEnvironment({ CLUSTER_KEYS }, () => start(LOCAL));
      const error: unknown = await started.then(
        (member) => member.close(),
        (thrown: unknown) => thrown,
      );
      assert.match(String(error), /CLUSTER_KEYS: must be/);
      assert.ok(!inspect(error).includes(KEY.slice(0, 12)));
    }
  });
}

test('a member that stays on loopback for want of a key says so once', async () => {
  for (const start of Object.values(ENTRANCES)) {
    await simulate({ seed: 1, nodes: 0 }, async (world) => {
      await startPlainly(world, start);
      await world.sleep(1_000);
      const told = world.trace
        .lines()
        .filter(({ text }) => text.includes('CLUSTER_KEYS is not set'));
      assert.equal(told.length, 1);
    });
  }
});

test('a simulation takes no key from the environment', async () => {
  await simulate({ seed: 1, nodes: 0 }, async (world) => {
    const startWithKey: Start = (options) =>
      withEnvironment({ CLUSTER_KEYS: KEY }, () => NetworkDB.create(options));
    assert.deepEqual((await startPlainly(world, startWithKey)).keyring.list(), []);
  });
});

// @shows secrets-10
test('a key that was made from an unset variable is refused, at a start and later', async () => {
  const guessable = [
    ...['', 'undefined', 'null', '\n'].map((text) => digest(text)),
    digest('undefined', 'sha512').subarray(0, 32),
    Buffer.from(digest('', 'md5').toString('hex')),
    Buffer.from(digest('undefined').toString('base64').slice(0, 32)),
    Buffer.from('shop-undefined'.padEnd(32)),
    Buffer.from('null'.padStart(32, '0')),
    Buffer.alloc(32),
  ];
  await simulate({ nodes: 1, config: { encryption: { keys: [KEY] } } }, async (world) => {
    const { db } = world.node('n1');
    for (const key of guessable) {
      await assert.rejects(Memberlist.create({ ...LOCAL, encryption: { keys: [key] } }), /unset/);
      await assert.rejects(db.rotateKey({ revoke: true, key }), /unset/);
      assert.throws(() => db.keyring.add(key), /unset/);
      assert.throws(() => db.keyring.replaceKeys([key], key), /unset/);
    }
  });
});

// @shows secrets-9
test('a key is refused as a label, a name, a file or a seed, and is not shown', async () => {
  const hex = digest('a secret').toString('hex');
  const isRefused = (error: unknown): boolean => {
    const text = inspect(error, { depth: 8 });
    return (
      /\bkey\b/.test(text) && !text.includes(hex.slice(0, 12)) && !text.includes(KEY.slice(0, 12))
    );
  };
  for (const text of [hex, KEY]) {
    for (const options of [
      { label: text },
      { nodeName: `shop CLUSTER_KEYS=${text}` },
      { tables: { file: text } },
      { encryption: { keys: [KEY], keyFile: text } },
      { rejoin: { peersFile: text } },
    ]) {
      const started = NetworkDB.create({ ...LOCAL, encryption: { keys: [KEY] }, ...options });
      await assert.rejects(
        started.then((db) => db.close()),
        isRefused,
      );
    }
    await simulate({ nodes: 1 }, async (world) => {
      for (const seeds of [[text], text])
        await assert.rejects(world.node('n1').db.join(seeds as string[]), isRefused);
    });
  }
});
