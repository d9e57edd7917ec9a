// A start from the tables file of a member that stopped before others.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import type { JoinedCluster, Network } from '../../../../src/index.ts';
import { joinCluster, utf8 } from '../../../../src/index.ts';
import { silentLogger } from '../../../../src/runtime/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { programOf } from '../../../../testkit/released-program.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import { startOn, TABLES } from '../../../support/faulty-disk.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';

const HOSTS = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const SAMPLE = readFileSync('test/golden/tables-file-2-old.txt', 'utf8');

const settingsOf = (network: Network) => network.table('settings', utf8(), { lifetime: 'network' });

/** Starts the replica of a host with `joinCluster()`. `joined` is set once it is ready. */
function start(world: World, at: number, files: MemoryFiles | null, service = 'shop') {
  const pod = { joined: null as JoinedCluster | null, warnings: [] as string[] };
  const logger = { ...silentLogger, warn: (_: unknown, text: string) => pod.warnings.push(text) };
  const host = HOSTS[at] as string;
  const process = world.start(
    `shop-${at}-${world.now}`,
    async ({ runtime }) => {
      pod.joined = await joinCluster(service, {
        ...{ bindAddress: host, seeds: HOSTS, encryption: { keys: ['ab'.repeat(32)] } },
        ...(files !== null && { tables: { file: TABLES } }),
        runtime: { ...runtime, logger },
      });
    },
    { host, ...(files !== null && { files }) },
  );
  const stop = async (): Promise<void> => {
    await pod.joined?.db.stop();
    process.crash();
  };
  const token = () => pod.joined && settingsOf(pod.joined.network).get('token');
  return Object.assign(pod, { process, stop, token });
}

/** Three replicas stop in turn, and the last revokes a token. */
async function stopInTurn(world: World): Promise<[MemoryFiles, MemoryFiles, MemoryFiles]> {
  const disks = HOSTS.map(() => new MemoryFiles());
  const pods = disks.map((files, at) => start(world, at, files));
  await world.until(() => pods.every(({ joined }) => joined !== null));
  for (const pod of pods) {
    const { network } = pod.joined as JoinedCluster;
    settingsOf(network).set('token', pod === pods[2] ? 'revoked' : 'valid');
    await network.flush();
    await pod.stop();
  }
  return disks as [MemoryFiles, MemoryFiles, MemoryFiles];
}

// @shows flush-13
slow(
  'old files wait for the host of a newer one, and so does a member without a file',
  async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const disks = await stopInTurn(world);
      const pods = [start(world, 0, disks[0]), start(world, 1, null)];
      await world.sleep(20_000);
      assert.deepEqual(
        pods.map((it) => it.token()),
        [null, null],
      );
      pods.push(start(world, 2, disks[2]));
      await world.sleep(5_000);
      assert.deepEqual(
        pods.map((it) => it.token()),
        ['revoked', 'revoked', 'revoked'],
      );
      assert.doesNotMatch(pods.flatMap((it) => it.warnings).join(), /is ready on/);
    });
  },
);

slow(
  'an old file starts alone after two minutes with a warning, and is then no longer old',
  async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const [files] = await stopInTurn(world);
      const first = start(world, 0, files);
      await world.sleep(130_000);
      assert.equal(first.token(), 'valid');
      assert.match(first.warnings.join(), /is ready on shop .* stopped before others/);
      first.process.crash();
      const second = start(world, 0, files);
      await world.sleep(5_000);
      assert.deepEqual([second.token(), second.warnings], ['valid', []]);
    });
  },
);

/** Two members of another network also join these, and stop in turn. The second revokes the tokens. */
async function stopWithTenants(world: World, tenants: readonly string[]) {
  const disks = [new MemoryFiles(), new MemoryFiles()] as const;
  const pods = disks.map((files, at) => start(world, at, files));
  await world.until(() => pods.every(({ joined }) => joined !== null));
  const joins = pods.map((pod) => tenants.map((it) => joinOn(pod, it)));
  await Promise.all(joins.flat());
  for (const [at, pod] of pods.entries()) {
    for (const network of await Promise.all(joins[at] ?? [])) {
      settingsOf(network).set('token', at === 1 ? 'revoked' : 'valid');
      await network.flush();
    }
    await pod.stop();
  }
  return disks;
}

const joinOn = ({ joined }: ReturnType<typeof start>, network: string): Promise<Network> =>
  (joined as JoinedCluster).db.joinNetwork(network);

slow('a marked network that is joined second waits for the host of a newer file', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const disks = await stopWithTenants(world, ['acme']);
    const pod = start(world, 0, disks[0]);
    await world.until(() => pod.joined !== null);
    const token = joinOn(pod, 'acme').then((it) => settingsOf(it).get('token'));
    await world.sleep(20_000);
    start(world, 1, disks[1]);
    assert.equal(await token, 'revoked');
  });
});

slow('marked networks that are joined in turn wait two minutes in all', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const tenants = ['acme', 'bolt', 'cork'];
    const pod = start(world, 0, (await stopWithTenants(world, tenants))[0]);
    const since = world.now;
    await world.until(() => pod.joined !== null);
    for (const tenant of tenants) await joinOn(pod, tenant);
    const tookMs = world.now - since;
    assert.ok(tookMs > 110_000 && tookMs < 124_000, `${tookMs} ms`);
    assert.match(pod.warnings.join(), /is ready on cork .* stopped before others/);
  });
});

for (const ending of ['stop', 'crash'])
  slow(`the file of an earlier crash does not end the wait after a ${ending}`, async () => {
    await simulate({ nodes: 0 }, async (world) => {
      const disks = HOSTS.map(() => new MemoryFiles());
      const pods = disks.map((files, at) => start(world, at, files));
      await world.until(() => pods.every(({ joined }) => joined !== null));
      for (const [at, pod] of pods.entries()) {
        const { network } = pod.joined as JoinedCluster;
        settingsOf(network).set('token', at === 2 ? 'revoked' : 'valid');
        await network.flush();
        await world.sleep(2_000);
        if (at > 0 && ending === 'stop') await pod.stop();
        else pod.process.crash();
        await world.sleep(10_000);
      }
      const again = [0, 1].map((at) => start(world, at, disks[at] ?? null));
      await world.sleep(20_000);
      assert.deepEqual(
        again.map((it) => it.token()),
        [null, null],
      );
      start(world, 2, disks[2] ?? null);
      await world.sleep(5_000);
      assert.deepEqual(
        again.map((it) => it.token()),
        ['revoked', 'revoked'],
      );
    });
  });

slow('the file that stopped last starts at once', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const last = start(world, 2, (await stopInTurn(world))[2]);
    await world.sleep(5_000);
    assert.deepEqual([last.token(), last.warnings], ['revoked', []]);
  });
});

slow('a joiner warns if its copy is from a keeper with an old file', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const [files] = await stopInTurn(world);
    start(world, 0, files, 'other');
    await world.sleep(10_000);
    const joiner = start(world, 1, null);
    await world.sleep(130_000);
    assert.equal(joiner.token(), 'valid');
    assert.match(
      joiner.warnings.join(),
      /is ready on shop .* (stopped before others|newer entries)/,
    );
  });
});

test('the sample of a marked file opens, and only its marked network warns', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const files = new MemoryFiles();
    files.set(TABLES, SAMPLE);
    const { node, settings, warnings } = await startOn(world, files);
    const jobs = settingsOf(await node.db.joinNetwork('jobs'));
    await world.sleep(1_000);
    assert.deepEqual([settings.get('vat'), jobs.get('workers')], ['19', '4']);
    assert.match(warnings.join('\n'), /^WARN_READY_ALONE: this member is ready on shop .*$/);
  });
});

slow('the last release opens a marked file without a warning', needs(LAST_RELEASE), async () => {
  const { create } = await programOf(LAST_RELEASE);
  await simulate({ nodes: 0 }, async (world) => {
    const files = new MemoryFiles();
    files.set(TABLES, SAMPLE);
    world.createDb = create;
    const { db } = await world.spawn({ files, config: { tables: { file: TABLES } } });
    const settings = (await db.joinNetwork('shop')).table('settings', utf8(), {
      lifetime: 'network',
    });
    await world.sleep(1_000);
    assert.equal(settings.size, 1);
    assert.doesNotMatch(Object.keys(db.stats().membership.counters).join(), /_FILE/);
  });
});
