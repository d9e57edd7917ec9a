import assert from 'node:assert/strict';

import { Wiretap } from '../../../testkit/peers/wiretap.ts';
import { keyFingerprint, toHex } from '../../../src/codec/index.ts';
import { NetworkDB, utf8 } from '../../../src/networkdb/index.ts';
import { createMemoryRuntime, MemoryFiles } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow, smallOr } from '../../support/slow.ts';

/*
 * A change of key after a leak. A process with the leaked key is a member before, during and after the procedure.
 * It keeps joining, and in some runs keeps rotating the cluster to keys of its own.
 */

const LEAKED = new Uint8Array(32).fill(1);
const NEXT = new Uint8Array(32).fill(2);
const PATH = '/secrets/keys';

interface Pod {
  readonly db: NetworkDB;
  readonly files: MemoryFiles;
}

/** Each step is taken on every member before the next. */
const PROCEDURES: Record<string, readonly ((pod: Pod) => void)[]> = {
  'key files': [
    ({ files }) => files.set(PATH, `${toHex(NEXT)}\n`),
    ({ files }) => files.set(PATH, `${toHex(NEXT)}\nnow\n`),
  ],
  keyring: [
    ({ db }) => db.keyring.add(NEXT),
    ({ db }) => {
      db.keyring.add(NEXT);
      db.keyring.use(NEXT);
    },
    ({ db }) => db.keyring.replaceKeys([NEXT], NEXT),
  ],
};

async function play(
  steps: readonly ((pod: Pod) => void)[],
  Outsider: typeof NetworkDB,
  seed: number,
): Promise<void> {
  const cluster = new DbCluster({ seed });
  const tap = new Wiretap();
  cluster.network.onPacket = (_from, _to, bytes) => tap.hear(bytes);
  tap.watch(LEAKED);
  tap.watch(NEXT);
  const start = async (Class: typeof NetworkDB, place: number) => {
    const [host, files] = [`10.2.0.${place}`, new MemoryFiles()];
    const runtime = createMemoryRuntime({
      network: cluster.network,
      host,
      seed: seed * 10 + place,
      files,
    });
    tap.spyOn(runtime);
    const encryption = { keys: [LEAKED], keyFile: PATH };
    const db = await cluster.settle(
      Class.create({ nodeName: `n${place}`, bindAddress: host, encryption, runtime }),
    );
    if (place > 1) await cluster.settle(db.join(['10.2.0.1']));
    const network = await cluster.settle(db.joinNetwork('prod'));
    return { db, files, host, table: network.table('secrets', utf8()) };
  };
  const pods = [
    await start(NetworkDB, 1),
    await start(NetworkDB, 2),
    await start(NetworkDB, 3),
  ] as const;
  const outsider = await start(Outsider, 4);
  const warnings: string[] = [];
  for (const { db } of pods) db.on('warning', ({ message }) => warnings.push(message));
  let turns = 0;
  const pass = async (seconds: number): Promise<void> => {
    for (let i = 0; i < seconds; i += 3) {
      outsider.db.join(pods.map(({ host }) => host)).catch(() => undefined);
      const key = new Uint8Array(32).fill(10 + (turns += 1));
      tap.learn(key);
      const options = { key, revoke: turns % 3 === 0, timeoutMs: 2000 };
      if (seed > 1 && turns % (seed - 1) === 0)
        outsider.db.rotateKey(options).catch(() => undefined);
      await cluster.settle(new Promise<void>((resolve) => cluster.clock.schedule(3000, resolve)));
    }
  };
  pods[0].table.set('before', 'read');
  await pass(6);
  assert.equal(outsider.table.get('before'), 'read');

  for (const step of steps) {
    for (const pod of pods) {
      step(pod);
      await pass(3);
    }
  }
  await pass(30);
  const keysOf = ({ db }: Pod): string =>
    db.keyring
      .list()
      .map(({ fingerprint }) => fingerprint)
      .join();
  // While only one member has the new key, the outsider has a majority for a retirement to the leaked one. If it begins
  // that in time, it splits the members, and denies them a majority until it is forgotten, as their warning advises.
  if (warnings.some((text) => /needs a majority.*run networkdb forget/.test(text))) {
    for (const { db } of pods) await cluster.settle(db.forget('n4'));
    await pass(60);
  }
  assert.deepEqual(
    pods.map(keysOf),
    pods.map(() => keyFingerprint(NEXT)),
  );
  pods[0].table.set('after', 'secret');
  await pass(30);
  // A later rotation sends its key, so no key that the outsider has may still fetch it.
  const { fingerprint } = await cluster.settle(pods[1].db.rotateKey({ revoke: false }));
  pods[2].table.set('later', 'secret');
  await pass(45);

  for (const pod of pods) {
    assert.deepEqual([pod.table.get('after'), pod.table.get('later')], ['secret', 'secret']);
    assert.equal(keysOf(pod), fingerprint);
    assert.equal(pod.db.members().length, 3);
  }
  assert.deepEqual([outsider.table.has('after'), outsider.table.has('later')], [false, false]);
  assert.ok(tap.opened > 0 && !tap.leaked.has(keyFingerprint(NEXT)));
  for (const { db } of [...pods, outsider]) await cluster.settle(db.close());
}

// With seed 1, the outsider only joins. With the others, it also rotates.
for (const [name, steps] of Object.entries(PROCEDURES)) {
  // @shows secrets-2
  slow(`after a leak, an active holder of the old key reads nothing: ${name}`, async () => {
    for (const seed of smallOr([1, 2], [1, 2, 3])) await play(steps, NetworkDB, seed);
  });

  slow(
    `after a leak, a holder that runs the last release reads nothing: ${name}`,
    needs(LAST_RELEASE),
    async () => {
      const released = await loadRelease(LAST_RELEASE);
      for (const seed of smallOr([2], [1, 2])) await play(steps, released.NetworkDB, seed);
    },
  );
}
