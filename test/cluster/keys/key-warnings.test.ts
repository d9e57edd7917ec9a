import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { countOf, KeyCluster, ringOf } from '../../support/key-cluster.ts';
import { keyOf, NEW, OLD } from '../../support/key-events.ts';
import type { Seeds } from '../../../src/cluster/index.ts';
import { settleFully } from '../../support/command.ts';
import { KEY as SHOP_KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/* When members warn about keys, and when they must keep quiet. */

const FOREIGN = /^WARN_FOREIGN_TRAFFIC/;
const SCHEDULED = { encryption: { rotateEveryMs: 60_000 } };

function sendPacket(from: MemberNode, { member }: MemberNode): void {
  from.member.sendBestEffort(member.localMember, Uint8Array.of(1));
}

slow(
  'a member warns of a wrong key at once, and after a rotation when no request follows in 3 s',
  async () => {
    const cluster = new KeyCluster();
    const node = await cluster.start([OLD]);
    sendPacket(await cluster.start([NEW]), node);
    cluster.runFor(100);
    assert.equal(countOf(node.warnings, FOREIGN), 1);

    await cluster.settle(node.member.rotateKey({ revoke: false }));
    const stranger = await cluster.start([NEW]);
    for (const count of [2, 3]) {
      sendPacket(stranger, node);
      cluster.runFor(2900);
      assert.equal(countOf(node.warnings, FOREIGN), count - 1);
      cluster.runFor(200);
      assert.equal(countOf(node.warnings, FOREIGN), count);
      cluster.runFor(60_000);
    }
    assert.equal(countOf(node.logged, /invalid traffic/), 0, 'the warning is enough');
    await cluster.close();
  },
);

test('a process that fetches the rotated key raises no warning, and shields no later traffic from its host', async () => {
  const cluster = new KeyCluster();
  const seed = await cluster.start([OLD]);
  await cluster.settle(seed.member.rotateKey({ revoke: false }));
  const { host, member } = await cluster.start([OLD], { seed });
  await cluster.settle(member.leave());
  await cluster.settle(member.close());
  cluster.runFor(4000);
  assert.deepEqual(seed.warnings, []);
  sendPacket(await cluster.spawn({ encryption: { keys: [NEW.bytes] } }, { host }), seed);
  cluster.runFor(4000);
  assert.equal(countOf(seed.warnings, FOREIGN), 1);
  await cluster.close();
});

test('a process that fetches the rotated key raises no warning if its streams come from another address', async () => {
  const cluster = new KeyCluster();
  const seed = await cluster.start([OLD]);
  await cluster.settle(seed.member.rotateKey({ revoke: false }));
  const { member, runtime } = await cluster.start([OLD]);
  const otherAddress = (await cluster.spawn()).runtime.transport;
  runtime.transport.dial = (to, handlers) => otherAddress.dial(to, handlers);
  await cluster.settle(member.join([seed.host]));
  cluster.runFor(4000);
  assert.deepEqual(seed.warnings, []);
  await cluster.close();
});

test('after a rotation, a member warns at once of traffic without a key, and logs a damaged packet', async () => {
  const cluster = new KeyCluster();
  const node = await cluster.start([OLD]);
  await cluster.settle(node.member.rotateKey({ revoke: false }));
  const plain = await cluster.spawn();
  sendPacket(plain, node);
  plain.runtime.transport.sendPacket(node.member.localMember, new Uint8Array(0));
  cluster.runFor(100);
  assert.equal(countOf(node.warnings, FOREIGN), 1);
  assert.equal(countOf(node.logged, /invalid traffic was refused/), 1);
  await cluster.close();
});

test('many packets with a wrong key from one host cost one timer', async () => {
  const cluster = new KeyCluster();
  const node = await cluster.start([OLD]);
  await cluster.settle(node.member.rotateKey({ revoke: false }));
  const stranger = await cluster.start([NEW]);
  const timers = [1, 20].map((packets) => {
    for (let sent = 0; sent < packets; sent += 1) sendPacket(stranger, node);
    cluster.runFor(10);
    return node.runtime.held()['timers'];
  });
  assert.ok(timers[1]! <= timers[0]!, timers.join());
  await cluster.close();
});

slow(
  'a member warns once that its first key is revoked, and not about other revoked keys',
  async () => {
    const cluster = new KeyCluster();
    const seed = await cluster.start([NEW, OLD]);
    seed.member.keyring.replaceKeys([OLD.bytes], OLD.bytes);
    const [first, second] = [
      await cluster.start([NEW, OLD], { seed }),
      await cluster.start([OLD, keyOf(8)], { seed }),
    ];
    cluster.runFor(61_000);
    first.member.keyring.add(keyOf(9).bytes);
    const counts = [seed, first, second].map(({ warnings }) =>
      countOf(warnings, /\(revoked\) .* is revoked and not used/),
    );
    assert.deepEqual(counts, [0, 1, 0]);
    await cluster.close();
  },
);

// @follows WARN_KEY_ROTATION
test('a scheduled rotation waits with a warning between keyring.use and keyring.remove, and then comes once a period', async () => {
  const cluster = new KeyCluster();
  const node = await cluster.start([OLD, NEW], SCHEDULED);
  node.member.keyring.use(NEW.bytes);
  cluster.runFor(70_000);
  assert.equal(ringOf(node)[0], NEW.fingerprint);
  assert.equal(
    countOf(node.warnings, /^WARN_KEY_ROTATION \(removal\) the scheduled rotation waits/),
    1,
  );
  node.member.keyring.remove(OLD.bytes);
  cluster.runFor(10_000);
  assert.notEqual(ringOf(node)[0], NEW.fingerprint);
  assert.equal(countOf(node.logged, /the cluster keys changed/), 3);
  cluster.runFor(60_000);
  assert.equal(countOf(node.logged, /the cluster keys changed/), 6);
  await cluster.close();
});

slow(
  'a scheduled rotation is aborted with a warning when a member turns out unable to take part',
  async () => {
    const cluster = new KeyCluster();
    cluster.loses = () => true;
    const seed = await cluster.start([OLD], SCHEDULED);
    await cluster.start([OLD], { seed });
    assert.ok(cluster.runUntil(() => ringOf(seed).length > 1, 65_000));
    cluster.canRotate = false;
    cluster.runFor(100);
    assert.deepEqual(ringOf(seed), [OLD.fingerprint]);
    cluster.runFor(4000);
    assert.equal(countOf(seed.warnings, /^WARN_KEY_ROTATION \(failed\) n2 cannot take part/), 1);
    await cluster.close();
  },
);

test('a member that has changed its key in its key file does not warn of the revoked key in its configuration', async () => {
  const cluster = new KeyCluster();
  const files = new MemoryFiles();
  const { member } = await cluster.start([OLD], { files });
  member.keyring.replaceKeys([NEW.bytes], NEW.bytes);
  await cluster.settle(member.close());
  const restarted = await cluster.start([OLD], { files });
  await cluster.settle(restarted.member.rotateKey({ revoke: false }));
  assert.deepEqual(restarted.warnings, []);
  await cluster.close();
});

slow(
  'a process that restarts in a rotated cluster does not warn of the traffic for its predecessor',
  async () => {
    const shop = await Shop.of(3);
    await shop.settle(shop.node(1).db.rotateKey({ revoke: false }));
    await shop.kill(3);
    const { db } = await shop.spawnDb({ encryption: { keys: [SHOP_KEY] } }, shop.node(3).host);
    const codes: string[] = [];
    db.on('warning', ({ code }) => codes.push(code));
    const slowLookup: Seeds = async function* () {
      await new Promise<void>((resolve) => shop.clock.schedule(2_000, resolve));
      yield [shop.node(1).host];
    };
    await settleFully(shop, db.join(slowLookup));
    await shop.sleep(5_000);
    assert.ok((db.stats().membership.counters['packets.dropped.ERR_KEY_MISMATCH'] ?? 0) > 0);
    assert.ok(!codes.includes('WARN_FOREIGN_TRAFFIC'), codes.join());
  },
);
