import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MemoryFiles } from '../../../src/simulator/index.ts';
import {
  assertRing,
  countOf,
  KEY_FILE,
  KeyCluster,
  listOf,
  ringOf,
} from '../../support/key-cluster.ts';
import { NEW, OLD, R1, R2 } from '../../support/key-events.ts';
import { slow } from '../../support/slow.ts';

/* Who coordinates a rotation, what that costs, and what happens when a live member does not follow. */

test('a rotation sends each step once to each member, takes no pause, and is logged', async () => {
  const cluster = new KeyCluster();
  const [a] = await cluster.trio([OLD]);
  cluster.runFor(5000);
  const startedAt = cluster.clock.now();
  await cluster.settle(a.member.rotateKey({ revoke: false }));
  assert.ok(cluster.clock.now() - startedAt < 100);
  cluster.runFor(2000);
  assert.equal(cluster.sent({ kind: 'step' }).length, 3 * 2);
  assert.equal(countOf(a.logged, /the cluster keys changed/), 3);
  await cluster.close();
});

test('a finished rotation leaves no timer behind', async () => {
  const cluster = new KeyCluster();
  const { member, runtime } = await cluster.start([OLD]);
  cluster.runFor(1000);
  const before = runtime.held();
  await cluster.settle(member.rotateKey({ revoke: false }));
  cluster.runFor(1000);
  assert.deepEqual(runtime.held(), before);
  await cluster.close();
});

slow(
  'a rotation that waits for a member slows down, keeps its coordinator, and names that member',
  async () => {
    const cluster = new KeyCluster();
    const [a, b, c] = await cluster.trio([OLD]);
    cluster.loses = ({ to }) => to === c.host;
    const rotated = a.member.rotateKey({ timeoutMs: 600_000, revoke: false });
    cluster.runFor(25_000);
    assert.deepEqual(a.warnings, []);
    cluster.runFor(65_000);
    assert.match(a.warnings.join(), /WARN_KEY_ROTATION \(waiting\) .* is waiting for n3: see/);
    const stepsTo = (to: string): number => cluster.sent({ kind: 'step', to }).length;
    assert.ok(stepsTo(c.host) < 80, `${stepsTo(c.host)} steps to the late member`);
    assert.ok(stepsTo(b.host) < 35, `${stepsTo(b.host)} steps to the other`);
    assert.deepEqual(cluster.sent({ kind: 'step', from: b.host }), []);
    cluster.loses = () => false;
    assert.deepEqual((await cluster.settle(rotated)).missing, []);
    await cluster.close();
  },
);

test('a rotation that times out after the switch resolves, names the late member, and still ends', async () => {
  const cluster = new KeyCluster();
  const [a, b, c] = await cluster.trio([OLD]);
  cluster.loses = ({ to }) => to === c.host && ringOf(a)[0] === R1.fingerprint;
  const result = await cluster.settle(
    a.member.rotateKey({ key: R1.bytes, timeoutMs: 500, revoke: false }),
  );
  assert.deepEqual(result, { fingerprint: R1.fingerprint, missing: ['n3'] });
  cluster.runFor(1000);
  for (const node of [a, b]) assertRing(node, R1, OLD);
  cluster.loses = () => false;
  cluster.runFor(8000);
  for (const node of [a, b, c]) assertRing(node, R1);
  await cluster.close();
});

test('a rotation is not repeated if the next one begins before its last step is confirmed', async () => {
  const cluster = new KeyCluster();
  const [a, b, c] = await cluster.trio([OLD]);
  cluster.loses = ({ from, to }) => from === c.host && to === a.host && ringOf(a).length === 1;
  const first = a.member.rotateKey({ key: R1.bytes, revoke: false });
  cluster.runUntil(() => ringOf(b).length > 1, 1000);
  await cluster.settle(b.member.rotateKey({ key: R2.bytes, revoke: false }));
  cluster.loses = () => false;
  await cluster.settle(first);
  assert.ok(cluster.clock.now() < 10_000, 'the call does not wait for its timeout');
  for (const node of [a, b, c]) assertRing(node, R2);
  await cluster.close();
});

slow(
  'members hear of an abort at once, and its coordinator leaves the next rotation to the caller',
  async () => {
    const cluster = new KeyCluster();
    const [a, b, c] = await cluster.trio([OLD]);
    cluster.loses = ({ to }) => to === c.host;
    await assert.rejects(cluster.settle(a.member.rotateKey({ timeoutMs: 100, revoke: false })), {
      code: 'ERR_TIMEOUT',
    });
    cluster.runFor(100);
    assertRing(b, OLD);
    const rotated = b.member.rotateKey({ revoke: false });
    cluster.runFor(100);
    cluster.forgetSent();
    cluster.runFor(500);
    assert.deepEqual(cluster.sent({ kind: 'step', from: a.host }), []);
    cluster.loses = () => false;
    await cluster.settle(rotated);
    await cluster.close();
  },
);

test('a rotation that times out behind another says so, and blames no member', async () => {
  const cluster = new KeyCluster();
  const [a, b, c] = await cluster.trio([OLD]);
  await cluster.settle(a.member.rotateKey({ revoke: false }));
  cluster.loses = ({ to }) => to === c.host;
  const waiting = b.member.rotateKey({ revoke: false });
  cluster.runFor(50);
  await assert.rejects(
    cluster.settle(a.member.rotateKey({ timeoutMs: 100, revoke: false })),
    /another rotation is under way/,
  );
  cluster.loses = () => false;
  await cluster.settle(waiting);
  await cluster.close();
});

test('a member that cannot rotate prevents a rotation before any step, and aborts one that waits', async () => {
  const cluster = new KeyCluster();
  const [a, , c] = await cluster.trio([OLD]);
  const blocked = { code: 'ERR_ROTATION_BLOCKED' };
  cluster.canRotate = false;
  await assert.rejects(cluster.settle(a.member.rotateKey({ revoke: false })), blocked);
  assert.equal(countOf(a.logged, /the cluster keys changed/), 0);

  cluster.canRotate = true;
  cluster.loses = ({ to }) => to === c.host;
  const waiting = a.member.rotateKey({ revoke: false });
  cluster.runFor(100);
  cluster.canRotate = false;
  await assert.rejects(cluster.settle(waiting), blocked);
  assertRing(a, OLD);
  await cluster.close();
});

test('the line "now" in a key file switches within 13 s, although a live member lacks the key', async () => {
  const cluster = new KeyCluster();
  const files = new MemoryFiles();
  const seed = await cluster.start([OLD], { files });
  const lacking = await cluster.start([OLD], { seed });
  files.set(KEY_FILE, `${listOf(NEW, OLD)}\nnow`);
  cluster.runFor(2100);
  assert.notDeepEqual(cluster.sent({ kind: 'step' }), []);
  assertRing(seed, OLD, NEW);
  cluster.runFor(10_900);
  assertRing(seed, NEW, OLD);
  assertRing(lacking, OLD);
  await cluster.close();
});

slow('members do not all take over at once from a coordinator that has fallen silent', async () => {
  const cluster = new KeyCluster();
  const [coordinator, ...others] = await cluster.spawnJoined(7, {
    encryption: { keys: [OLD.bytes] },
  });
  const { host, member } = coordinator!;
  cluster.loses = ({ to }) => to === host;
  const rotated = member.rotateKey({ revoke: false });
  cluster.runFor(10);
  cluster.loses = ({ from, to }) => [from, to].includes(host);
  cluster.runFor(7000);
  const coordinating = others.filter(
    (each) => cluster.sent({ kind: 'step', from: each.host }).length > 0,
  );
  assert.ok(
    coordinating.length > 0 && coordinating.length < others.length,
    `${coordinating.length} members coordinate`,
  );
  cluster.loses = () => false;
  await cluster.settle(rotated);
  await cluster.close();
});

test('a member finishes the rotation that its crash interrupted', async () => {
  const cluster = new KeyCluster();
  const files = new MemoryFiles();
  const first = await cluster.start([OLD], { files });
  first.member.rotateKey({ key: R1.bytes, revoke: false }).catch(() => undefined);
  cluster.runUntil(() => /^rotation 1 (added|used)/m.test(files.get(KEY_FILE) ?? ''), 1000);
  const interrupted = new MemoryFiles();
  interrupted.set(KEY_FILE, files.get(KEY_FILE)!);
  const second = await cluster.start([OLD], { files: interrupted });
  assert.equal(ringOf(second).length, 2);
  cluster.runFor(8000);
  assertRing(second, R1);
  await cluster.close();
});

test('rotateKey refuses a timeout or a revoke of the wrong kind, and keeps the key', async () => {
  const cluster = new KeyCluster();
  const node = await cluster.start([OLD]);
  for (const wrong of [{ timeoutMs: -1 }, { revoke: 'false' as unknown as boolean }]) {
    const rotated = node.member.rotateKey({ key: NEW.bytes, revoke: false, ...wrong });
    await assert.rejects(cluster.settle(rotated), { code: 'ERR_ARGUMENT_INVALID' });
  }
  assertRing(node, OLD);
  await cluster.close();
});
