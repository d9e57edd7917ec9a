import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ReadOnlyFiles } from '../../../sim/rotations/rules.ts';
import { Wiretap } from '../../../testkit/peers/wiretap.ts';
import { keyFingerprint, toHex } from '../../../src/codec/index.ts';
import type { Memberlist } from '../../../src/cluster/index.ts';
import { createMemoryRuntime, MemoryFiles } from '../../../src/simulator/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow, smallOr } from '../../support/slow.ts';

/*
 * "Change the key after a leak" in docs/run/keys.md, by each way in which members get their keys. A member that keeps the old key
 * runs throughout.
 */

type Keys = readonly [Uint8Array, ...Uint8Array[]];

const [OLD, NEW, GIVEN] = [1, 2, 3].map((byte) => new Uint8Array(32).fill(byte)) as [
  Uint8Array,
  Uint8Array,
  Uint8Array,
];
const STEPS: readonly [Keys, Keys, Keys] = [[OLD, NEW], [NEW, OLD], [NEW]];
const PATH = '/secrets/keys';
const WAYS = [
  'environment',
  'environment beside a key file',
  'secret',
  'key file',
  'keyring',
] as const;
type Way = (typeof WAYS)[number];

interface Pod {
  node: MemberNode;
  keys: Keys;
  readonly files: MemoryFiles;
}

const textOf = (keys: Keys): string => keys.map((key) => `${toHex(key)}\n`).join('');
const primaryOf = ({ member }: MemberNode): string => member.keyring.list()[0]?.fingerprint ?? '';

class Service {
  readonly cluster: MemberCluster;
  readonly pods: Pod[] = [];
  readonly tap = new Wiretap();
  /** Names of the service's own members that another has declared failed. */
  readonly failed: string[] = [];
  readonly #way: Way;
  readonly #rotateEveryMs: number | false;

  private constructor(way: Way, seed: number, rotateEveryMs: number | false) {
    this.#way = way;
    this.#rotateEveryMs = rotateEveryMs;
    this.cluster = new MemberCluster({ seed, lossRate: 0.02 });
    this.cluster.network.onPacket = (_from, _to, bytes) => this.tap.hear(bytes);
    for (const key of [OLD, NEW]) this.tap.watch(key);
  }

  static async start(
    way: Way,
    keys: Keys,
    seed = 1,
    rotateEveryMs: number | false = false,
  ): Promise<Service> {
    const service = new Service(way, seed, rotateEveryMs);
    for (let i = 0; i < 3; i += 1) {
      const files = way === 'secret' ? new ReadOnlyFiles() : new MemoryFiles();
      if (way === 'secret' || way === 'key file') files.set(PATH, textOf(keys));
      service.pods.push({ keys, files, node: await service.#spawn(keys, files, service.pods) });
    }
    service.cluster.runFor(3000);
    return service;
  }

  get first(): MemberNode {
    return (this.pods[0] as Pod).node;
  }

  /** Takes one step on each member in turn. @param between - runs after each member */
  async give(keys: Keys, between: (pod: Pod) => unknown = () => undefined): Promise<void> {
    for (const pod of this.pods) {
      const { keyring } = pod.node.member;
      const before = pod.keys;
      pod.keys = keys;
      if (this.#way === 'secret' || this.#way === 'key file') pod.files.set(PATH, textOf(keys));
      else if (this.#way !== 'keyring') await this.restart(pod);
      else if (keys.length > before.length) keyring.add(keys[1] as Uint8Array);
      else if (keys.length < before.length) keyring.remove(before[1] as Uint8Array);
      else keyring.use(keys[0]);
      this.cluster.runFor(3000);
      await between(pod);
    }
  }

  async restart(pod: Pod): Promise<void> {
    await this.stop(pod.node);
    pod.node = await this.#spawn(
      pod.keys,
      pod.files,
      this.pods.filter((other) => other !== pod).slice(0, 1),
    );
  }

  async restartTogether(): Promise<void> {
    for (const { node } of this.pods) await this.stop(node);
    for (const [at, pod] of this.pods.entries())
      pod.node = await this.#spawn(pod.keys, pod.files, this.pods.slice(0, at));
  }

  /** Starts a member that is not the service's. Returns it with the error of its join. */
  async visit(keys: Keys, seed: MemberNode = this.first): Promise<[MemberNode, Error | null]> {
    const node = await this.cluster.spawn({ encryption: { keys } });
    const outcome = node.member.join([seed.host]).then(
      () => null,
      (error: unknown) => error as Error,
    );
    return [node, await this.cluster.settle(outcome)];
  }

  async admits(key: Uint8Array): Promise<boolean> {
    const [node, error] = await this.visit([key]);
    await this.stop(node);
    return error === null;
  }

  /** Checks that the members are together, and that `outsider` has none of their keys and is not among them. */
  assertShutOut(outsider: MemberNode, what: string): void {
    const stolen = outsider.member.keyring.list().map(({ fingerprint }) => fingerprint);
    for (const { node } of this.pods) {
      const names = node.member.members().map(({ name }) => name);
      assert.deepEqual(names.sort(), this.pods.map((pod) => pod.node.member.name).sort(), what);
      assert.ok(
        !node.member.keyring.list().some(({ fingerprint }) => stolen.includes(fingerprint)),
        what,
      );
    }
    assert.deepEqual([this.failed, [...this.tap.leaked]], [[], []], what);
  }

  async #spawn(keys: Keys, files: MemoryFiles, seeds: readonly Pod[]): Promise<MemberNode> {
    const encryption = {
      ...(this.#way !== 'secret' && this.#way !== 'key file' && { keys }),
      ...(this.#way !== 'environment' && this.#way !== 'keyring' && { keyFile: PATH }),
      rotateEveryMs: this.#rotateEveryMs,
    };
    const node = await this.cluster.spawn({ encryption }, { files });
    this.tap.spyOn(node.runtime);
    node.member.on('fail', ({ name }) => {
      if (this.pods.some((pod) => pod.node.member.name === name)) this.failed.push(name);
    });
    if (seeds.length > 0)
      await this.cluster.settle(node.member.join(seeds.map((pod) => pod.node.host)));
    return node;
  }

  async stop({ member }: MemberNode): Promise<void> {
    await this.cluster.settle(member.leave());
    await this.cluster.settle(member.close());
  }
}

/** What else happens: once before the first step, and after each member's step. */
const CIRCUMSTANCES: Record<
  string,
  { before?: object; between?: (service: Service, pod: Pod) => unknown; everyMs?: number }
> = {
  'in a calm cluster': {},
  'after rotateKey': { before: {} },
  'after rotateKey with a given key': { before: { key: GIVEN } },
  'with restarts and no rotation': { between: (service, pod) => service.restart(pod) },
  'with restarts': { before: {}, between: (service, pod) => service.restart(pod) },
  'during rotateKey': {
    between: ({ cluster }, { node }) => {
      node.member.rotateKey({ timeoutMs: 5000, revoke: false }).catch(() => undefined);
      cluster.runFor(30);
    },
  },
  'during scheduled rotation': {
    everyMs: 60_000,
    between: ({ cluster }) => cluster.runFor(22_000),
  },
};

for (const [at, way] of WAYS.entries()) {
  // @shows secrets-3
  slow(`three steps through the ${way} make the old key worthless`, async () => {
    for (const [seed, [what, { before, between, everyMs }]] of Object.entries(
      CIRCUMSTANCES,
    ).entries()) {
      // A small run deals the circumstances out among the ways.
      if (smallOr(seed % WAYS.length !== at, false)) continue;
      const service = await Service.start(way, [OLD], seed, everyMs);
      const { cluster } = service;
      const [outsider] = await service.visit([OLD]);
      cluster.runFor(2000);
      if (before !== undefined)
        await cluster.settle(service.first.member.rotateKey({ revoke: false, ...before }));
      for (const keys of STEPS) await service.give(keys, (pod) => between?.(service, pod));
      cluster.runFor(40_000);
      service.assertShutOut(outsider, what);
      await cluster.settle(service.first.member.rotateKey({ revoke: false }));
      const admitted = [
        await service.admits(OLD),
        await service.admits(GIVEN),
        await service.admits(NEW),
      ];
      assert.deepEqual(admitted, [false, false, true], what);
      await cluster.close();
    }
  });
}

for (const way of ['environment', 'environment beside a key file', 'keyring'] as const) {
  slow(`the first two steps through the ${way} can be rolled back, and taken again`, async () => {
    for (const isRotated of [false, true]) {
      const service = await Service.start(way, [OLD]);
      if (isRotated)
        await service.cluster.settle(service.first.member.rotateKey({ revoke: false }));
      for (const keys of [STEPS[0], STEPS[1], STEPS[0], [OLD] as const]) await service.give(keys);
      service.cluster.runFor(10_000);
      assert.equal(await service.admits(NEW), false);
      const [outsider, error] = await service.visit([OLD]);
      assert.equal(error, null);
      for (const keys of STEPS) await service.give(keys);
      service.cluster.runFor(30_000);
      service.assertShutOut(outsider, `rotated: ${isRotated}`);
      await service.cluster.close();
    }
  });
}

slow(
  'a member that starts with the last step of a secret joins, although the others still wait at the second',
  async () => {
    const service = await Service.start('secret', [OLD]);
    const [outsider] = await service.visit([OLD]);
    for (const keys of STEPS.slice(0, 2)) await service.give(keys);
    assert.equal(primaryOf(service.first), keyFingerprint(OLD));
    for (const pod of service.pods) {
      const files = new ReadOnlyFiles();
      files.set(PATH, textOf([NEW]));
      await service.restart(Object.assign(pod, { files }));
    }
    service.cluster.runFor(30_000);
    service.assertShutOut(outsider, '');
    await service.cluster.close();
  },
);

slow(
  "the steps also work beside a member of the last release, which can read today's key file",
  needs(LAST_RELEASE),
  async () => {
    const released = await loadRelease<{ Memberlist: typeof Memberlist }>(
      LAST_RELEASE,
      'cluster/public.js',
    );
    const service = await Service.start('environment beside a key file', [OLD]);
    const { cluster } = service;
    const startReleased = async (
      host: string,
      keys: Keys,
      files = new MemoryFiles(),
    ): Promise<Memberlist> => {
      const runtime = createMemoryRuntime({
        network: cluster.network,
        host,
        seed: host.length,
        files,
      });
      const options = { bindAddress: host, runtime, encryption: { keys, keyFile: PATH } };
      const member = await cluster.settle(released.Memberlist.create(options));
      await cluster.settle(member.join([service.first.host]));
      return member;
    };
    const outsider = await startReleased('10.3.0.1', [OLD]);
    await cluster.settle(outsider.rotateKey({ revoke: false }));
    for (const keys of STEPS.slice(0, 2)) await service.give(keys);
    const ours = await startReleased('10.3.0.10', [NEW]);
    await service.give([NEW]);
    cluster.runFor(30_000);
    const files = new MemoryFiles();
    files.set(PATH, service.pods[0]?.files.get(PATH) ?? '');
    const rolledBack = await startReleased('10.3.0.100', [NEW], files);
    cluster.runFor(5000);
    for (const member of [service.first.member, ours, rolledBack]) {
      assert.deepEqual(
        [member.memberCount, member.keyring.list().map((key) => key.fingerprint)],
        [5, [keyFingerprint(NEW)]],
      );
    }
    assert.ok(cluster.runUntil(() => outsider.memberCount === 1, 120_000));
  },
);

// @shows secrets-3
slow('a rotated key is given up even if the removed key was never the first', async () => {
  const service = await Service.start('environment', [NEW, OLD]);
  await service.cluster.settle(service.first.member.rotateKey({ revoke: false }));
  const [outsider, error] = await service.visit([OLD]);
  assert.equal(error, null);
  const rotated = primaryOf(outsider);
  await service.give([NEW], (pod) => {
    if (pod !== service.pods.at(-1))
      assert.equal(primaryOf(pod.node), rotated, 'another member still has the old key');
  });
  service.cluster.runFor(20_000);
  service.assertShutOut(outsider, '');
  await service.cluster.close();
});

slow(
  'a key that rotateKey was given, and that is now configured, is changed like any other',
  async () => {
    const service = await Service.start('environment', [OLD]);
    await service.cluster.settle(service.first.member.rotateKey({ key: GIVEN, revoke: false }));
    for (const keys of [[GIVEN], [GIVEN, NEW]] as const) await service.give(keys);
    service.cluster.runFor(10_000);
    const [outsider, error] = await service.visit([GIVEN]);
    assert.equal(error, null);
    for (const keys of [[NEW, GIVEN], [NEW]] as const) await service.give(keys);
    service.cluster.runFor(30_000);
    service.assertShutOut(outsider, '');
    assert.deepEqual([await service.admits(OLD), await service.admits(GIVEN)], [false, false]);
    await service.cluster.close();
  },
);

// @shows keys-8
test('a member that could not read the others is refused, told which key it lacks, and not listed', async () => {
  const service = await Service.start('environment', [OLD, NEW]);
  const lacks = (key: Uint8Array): RegExp =>
    new RegExp(`encrypt with key ${keyFingerprint(key)}, which this node lacks`);
  assert.match(String((await service.visit([NEW]))[1]), lacks(OLD));
  // The seed still encrypts with the old key, but another member does not.
  service.pods[1]?.node.member.keyring.use(NEW);
  service.cluster.runFor(5000);
  assert.match(String((await service.visit([OLD]))[1]), lacks(NEW));
  assert.ok(service.pods.every(({ node }) => node.member.memberCount === 3));
  await service.cluster.close();
});

function warningsOf({ member }: MemberNode): string[] {
  const warnings: string[] = [];
  member.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
  return warnings;
}

test('the last key that admits cannot be removed after a rotation', async () => {
  const service = await Service.start('keyring', [OLD]);
  await service.cluster.settle(service.first.member.rotateKey({ revoke: false }));
  assert.throws(() => service.first.member.keyring.remove(OLD), { code: 'ERR_KEY_PRIMARY' });
  assert.equal(await service.admits(OLD), true);
  await service.cluster.close();
});

slow(
  'a member that was frozen while the others took step 2 and rotated admits the new key',
  async () => {
    const service = await Service.start('secret', [OLD]);
    const frozen = (service.pods[2] as Pod).node;
    frozen.runtime.pause(60_000);
    for (const keys of STEPS.slice(0, 2)) await service.give(keys);
    service.cluster.runFor(15_000);
    await service.cluster.settle(service.first.member.rotateKey({ revoke: false }));
    service.cluster.runFor(60_000);
    assert.equal((await service.visit([NEW], frozen))[1], null);
    assert.notEqual((await service.visit([OLD], frozen))[1], null);
    await service.cluster.close();
  },
);

test('the new key admits while some members encrypt with it and others with a rotated key', async () => {
  const service = await Service.start('keyring', [OLD, NEW]);
  await service.cluster.settle(service.first.member.rotateKey({ revoke: false }));
  service.pods[1]?.node.member.keyring.use(NEW);
  service.cluster.runFor(5000);
  assert.equal(await service.admits(NEW), true);
  await service.cluster.close();
});

test('a member warns if its first key is revoked', async () => {
  const service = await Service.start('keyring', [OLD, NEW]);
  const quiet = warningsOf(service.first);
  for (const { node } of service.pods) node.member.keyring.replaceKeys([OLD], OLD);
  const node = await service.cluster.spawn({ encryption: { keys: [NEW, OLD] } });
  const warnings = warningsOf(node);
  await service.cluster.settle(node.member.join([service.first.host]));
  service.cluster.runFor(5000);
  assert.match(
    warnings.join(),
    new RegExp(`WARN_KEY_ROTATION .*${keyFingerprint(NEW)}, is revoked`),
  );
  assert.doesNotMatch(quiet.join(), /revoked/);
  await service.cluster.close();
});

for (const way of ['keyring', 'secret', 'key file'] as const) {
  slow(`a rollback through the ${way} revokes nothing, and the last step does`, async () => {
    const service = await Service.start(way, [OLD]);
    const { cluster, pods } = service;
    await cluster.settle(service.first.member.rotateKey({ revoke: false }));
    const forth = way === 'keyring' ? [STEPS[0], STEPS[1], STEPS[0]] : [STEPS[0]];
    // This member starts with both keys, and must learn from the others which is the new one.
    for (const keys of forth) await service.give(keys, () => service.restart(pods[0] as Pod));
    await service.give([OLD]);
    cluster.runFor(40_000);
    assert.equal(await service.admits(NEW), false);

    const [early] = await service.visit([OLD, NEW]);
    cluster.runFor(3000);
    early.member.keyring.use(NEW);
    await service.stop(early);
    for (const keys of STEPS) await service.give(keys);
    cluster.runFor(30_000);
    const [late] = await service.visit([NEW, OLD]);
    cluster.runFor(3000);
    assert.throws(() => late.member.keyring.use(OLD), { code: 'ERR_KEY_UNKNOWN' });
    assert.deepEqual(service.failed, []);
    await cluster.close();
  });
}

slow('rotateKey succeeds on every member while only one has called use', async () => {
  for (const isRotated of [false, true]) {
    for (const at of [0, 1]) {
      const service = await Service.start('keyring', [OLD, NEW]);
      const { cluster, first, pods } = service;
      if (isRotated) await cluster.settle(first.member.rotateKey({ revoke: false }));
      first.member.keyring.use(NEW);
      const { member } = (pods[at] as Pod).node;
      const { fingerprint, missing } = await cluster.settle(
        member.rotateKey({ timeoutMs: 5000, revoke: false }),
      );
      const used = pods.map(({ node }) => primaryOf(node));
      assert.deepEqual([missing, used], [[], pods.map(() => fingerprint)]);
      await cluster.close();
    }
  }
});

slow(
  'a member that has called use follows no rotation of a process with only the old key',
  async () => {
    const service = await Service.start('keyring', [OLD, NEW]);
    const [outsider] = await service.visit([OLD]);
    service.cluster.runFor(2000);
    service.first.member.keyring.use(NEW);
    for (const revoke of [true, false]) {
      outsider.member.rotateKey({ key: GIVEN, revoke, timeoutMs: 4000 }).catch(() => undefined);
      service.cluster.runFor(15_000);
      assert.equal(primaryOf(service.first), keyFingerprint(NEW));
    }
    await service.cluster.close();
  },
);

slow('rotations at any moment of steps 2 and 3 in key files end, and split nothing', async () => {
  for (const delayMs of [0, 10, 30]) {
    const service = await Service.start('key file', [OLD]);
    const { cluster, pods } = service;
    for (const keys of [STEPS[0], [OLD] as const, STEPS[0]]) await service.give(keys);
    for (const keys of STEPS.slice(1)) {
      for (const { files, node } of pods) {
        // A rotation makes the member read its file, before it saves the new key there.
        const rotated = (pods[2] as Pod).node.member.rotateKey({
          timeoutMs: 20_000,
          revoke: false,
        });
        cluster.runFor(delayMs);
        files.set(PATH, textOf(keys));
        await cluster.settle(rotated);
        cluster.runFor(10_000);
        await cluster.settle(node.member.rotateKey({ timeoutMs: 5000, revoke: false }));
        assert.equal(await service.admits(NEW), true);
      }
      assert.equal(await service.admits(OLD), false);
    }
    assert.deepEqual(service.failed, []);
    await cluster.close();
  }
});

slow(
  'newly configured keys replace those of the key files once all members have stopped',
  async () => {
    const service = await Service.start('environment beside a key file', [OLD]);
    const { cluster, pods } = service;
    await cluster.settle(service.first.member.rotateKey({ revoke: false }));
    for (const pod of pods) pod.keys = [NEW];
    const [outsider, error] = await service.visit([OLD]);
    assert.equal(error, null);

    await service.restartTogether();
    const warnings = warningsOf(service.first);
    cluster.runFor(60_000);
    service.assertShutOut(outsider, '');
    assert.doesNotMatch(warnings.join(), /WARN_KEY_FILE/);
    assert.deepEqual([await service.admits(OLD), await service.admits(NEW)], [false, true]);
    for (const { files } of pods) assert.ok(!files.get(PATH)?.includes(toHex(OLD)));
    await cluster.close();
  },
);

slow('a rotated key survives starts with mistaken keys, although the member is alone', async () => {
  const cluster = new MemberCluster();
  const files = new MemoryFiles();
  const primaries: unknown[] = [];
  for (const key of [OLD, NEW, new Uint8Array(32).fill(99), OLD]) {
    const node = await cluster.spawn({ encryption: { keys: [key], keyFile: PATH } }, { files });
    cluster.runFor(5000);
    if (primaries.length === 0) await cluster.settle(node.member.rotateKey({ revoke: true }));
    primaries.push(primaryOf(node));
    await cluster.settle(node.member.close());
  }
  assert.deepEqual([primaries[1], primaries[3]], [keyFingerprint(NEW), primaries[0]]);
  await cluster.close();
});

slow(
  'step 2 in a key file prevails over a rotation to another key that begins beside it',
  async () => {
    // Equal numbers are ordered by fingerprint, so try a key on each side of the new one.
    const keys = Array.from({ length: 32 }, (_, at) => new Uint8Array(32).fill(10 + at));
    for (const isHigher of [false, true]) {
      const key = keys.find((one) => keyFingerprint(one) > keyFingerprint(NEW) === isHigher);
      const service = await Service.start('secret', [OLD, NEW]);
      const [edited, other] = service.pods as [Pod, Pod];
      edited.files.set(PATH, textOf([NEW, OLD]));
      service.cluster.runFor(2100);
      const rotated = other.node.member.rotateKey({ key: key!, timeoutMs: 20_000, revoke: false });
      await assert.rejects(service.cluster.settle(rotated), { code: 'ERR_ROTATION_BLOCKED' });
      service.cluster.runFor(20_000);
      assert.deepEqual([await service.admits(OLD), await service.admits(NEW)], [false, true]);
      await service.cluster.close();
    }
  },
);

for (const wire of ['protobuf', 'memberlist'] as const) {
  test(`on the ${wire} wire, a member that rolled step 2 back after a rotation can restart`, async () => {
    const cluster = new MemberCluster({ seed: 1 });
    const files = new MemoryFiles();
    const options = { wire, encryption: { keys: [OLD], keyFile: PATH } };
    const first = await cluster.spawn(options, { files: new MemoryFiles() });
    const second = await cluster.spawn(options, { files });
    await cluster.settle(second.member.join([first.host]));
    for (const { member } of [first, second]) member.keyring.add(NEW);
    for (const { member } of [first, second]) member.keyring.use(NEW);
    await cluster.settle(first.member.rotateKey({ revoke: false }));
    second.member.keyring.use(OLD);
    await cluster.settle(second.member.leave());
    await cluster.settle(second.member.close());
    const encryption = { keys: [OLD, NEW], keyFile: PATH };
    const again = await cluster.spawn({ wire, encryption }, { files });
    assert.equal(await cluster.settle(again.member.join([first.host])), 1);
    cluster.runFor(30_000);
    for (const { member } of [first, again]) assert.equal(member.members().length, 2);
  });
}
