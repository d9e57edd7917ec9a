import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { ringKeyOf, toHex } from '../../../src/codec/index.ts';
import { Memberlist } from '../../../src/cluster/index.ts';
import { decodeKeyBody, encodeKeyBody } from '../../../src/cluster/key-state/key-body.ts';
import type { KeyMessage } from '../../../src/cluster/key-state/key-message.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { loadRelease, RELEASES } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

/* The marks of narrow and relisted keys in a key message. */

const keyOf = (byte: number) => ringKeyOf(new Uint8Array(32).fill(byte));
const [OLD, NEW, ROTATED, GIVEN, REVOKED] = [keyOf(1), keyOf(2), keyOf(3), keyOf(4), keyOf(5)];

const SAMPLE = new Uint8Array(
  Buffer.from(readFileSync('test/golden/key-body-2-narrow.txt', 'utf8').replace(/\s/g, ''), 'hex'),
);

const OPERATOR_KEYS = [OLD.fingerprint, NEW.fingerprint];
const INVENTORY = {
  operatorKeys: OPERATOR_KEYS,
  added: [NEW.fingerprint, REVOKED.fingerprint],
  exposedTo: [OLD.fingerprint],
  narrow: [ROTATED.fingerprint, GIVEN.fingerprint],
};
const MESSAGE: KeyMessage = {
  kind: 'tell',
  token: 0,
  state: {
    rotation: 2,
    step: 'removed',
    newKey: ROTATED.fingerprint,
    isByFile: false,
    isRevoking: false,
    isGiven: false,
  },
  primary: ROTATED,
  other: null,
  admitting: [GIVEN],
  inventory: INVENTORY,
  revocations: new Map([[REVOKED.fingerprint, 1]]),
  lineage: ['51c0', '3f1c'],
  members: 3,
  ageMs: 60_000,
};

test('the golden key message with narrow and relisted keys is read and written back', () => {
  assert.deepEqual(decodeKeyBody(SAMPLE, [32]), MESSAGE);
  assert.equal(toHex(encodeKeyBody(MESSAGE)), toHex(SAMPLE));
});

for (const release of RELEASES) {
  slow(
    `members of ${release} get a narrow key, and join with only the second key`,
    needs(release),
    async () => {
      const released = await loadRelease<{ Memberlist: typeof Memberlist }>(
        release,
        'cluster/public.js',
      );
      const cluster = new MemberCluster();
      const members: Memberlist[] = [];
      const start = async (
        kind: typeof Memberlist,
        ...keys: (typeof OLD)[]
      ): Promise<Memberlist> => {
        const seed = members.length + 1;
        const host = `10.2.0.${seed}`;
        const runtime = createMemoryRuntime({ network: cluster.network, host, seed });
        const encryption = { keys: keys.map(({ bytes }) => bytes) };
        const member = await cluster.settle(
          kind.create({ nodeName: `n${seed}`, bindAddress: host, runtime, encryption }),
        );
        members.push(member);
        if (seed > 1) await cluster.settle(member.join([`10.2.0.${seed > 3 ? 3 : 1}`]));
        cluster.runFor(3000);
        return member;
      };
      const inUse = (): Set<string | undefined> =>
        new Set(members.map(({ keyring }) => keyring.list()[0]?.fingerprint));

      const first = await start(Memberlist, OLD);
      await start(released.Memberlist, OLD);
      const { fingerprint, missing } = await cluster.settle(first.rotateKey({ revoke: false }));
      await start(Memberlist, OLD, NEW);
      await start(released.Memberlist, OLD, NEW);
      assert.deepEqual([missing, inUse()], [[], new Set([fingerprint])]);

      await start(released.Memberlist, NEW);
      cluster.runFor(20_000);
      assert.equal(inUse().size, 1);
      assert.deepEqual(
        members.map(({ memberCount }) => memberCount),
        [5, 5, 5, 5, 5],
      );
      for (const member of members) await cluster.settle(member.close());
    },
  );
}
