// The advice about keys and their files, followed to its end.
import assert from 'node:assert/strict';
import { mock } from 'node:test';

import { keyFingerprint, Keyring } from '../../../src/codec/index.ts';
import type { GossipError, NetworkDBOptions } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { Memberlist } from '../../../src/cluster/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { Member } from '../../support/advice.ts';
import {
  assertShared,
  neverWarns,
  restart,
  scenes,
  start,
  startPair,
  staysQuiet,
  warned,
} from '../../support/advice.ts';
import { FaultyDisk } from '../../support/faulty-disk.ts';

const scene = scenes();
const [OLD, NEW, THIRD] = ['ab', 'cd', 'ef'].map((it) => `hex:${it.repeat(32)}`) as [
  string,
  string,
  string,
];
const PATH = '/keys';
const BY_FILE: NetworkDBOptions = { encryption: { keyFile: PATH } };

function keyed(...keys: string[]): NetworkDBOptions {
  return { encryption: { keys } };
}

function assertKeys({ db }: Member, ...keys: string[]): void {
  assert.deepEqual(
    db.keyring.list().map(({ fingerprint }) => fingerprint),
    keys.map((key) => keyFingerprint(key)),
  );
}

async function admits(world: World, seed: Member, ...keys: string[]): Promise<boolean> {
  const { db } = await start(world, keyed(...keys), { seed });
  const isMember = db.members().length > 1;
  await db.stop();
  return isMember;
}

/** Starts a member whose key file has the old key. */
function startByFile(world: World, seed?: Member, files = new MemoryFiles()): Promise<Member> {
  files.set(PATH, OLD);
  return start(world, BY_FILE, { files, ...(seed && { seed }) });
}

function edit({ process }: Member, ...lines: string[]): void {
  process.files.set(PATH, lines.join('\n'));
}

// The keyring

// @follows ERR_KEY_UNKNOWN ERR_KEY_PRIMARY
scene('steps in the wrong order: each error names the one before', async (world) => {
  const member = await start(world, keyed(OLD));
  const { keyring } = member.db;
  assert.throws(() => keyring.remove(OLD), { code: 'ERR_KEY_PRIMARY', message: /another first/ });
  assert.throws(() => keyring.use(NEW), { code: 'ERR_KEY_UNKNOWN', message: /add it first/ });
  keyring.add(NEW);
  keyring.use(NEW);
  keyring.remove(OLD);
  assertKeys(member, NEW);
});

// @follows ERR_KEY_INVALID
scene('an outdated list: the current one passes, and add() and use() go back', async (world) => {
  const [a, b] = await startPair(world, keyed(OLD));
  await a.db.rotateKey({ revoke: true, key: NEW });
  assert.throws(() => a.db.keyring.replaceKeys([OLD], OLD), {
    code: 'ERR_KEY_INVALID',
    message: /pass the current one; to go back to that key, call keyring.add\(\) and use\(\) first/,
  });
  a.db.keyring.replaceKeys([NEW], NEW);
  for (const { db } of [a, b]) db.keyring.add(OLD);
  for (const { db } of [a, b]) db.keyring.use(OLD);
  for (const { db } of [a, b]) db.keyring.replaceKeys([OLD], OLD);
  await assertShared(world, a, b);
  assert.ok(await admits(world, b, OLD));
});

scene('a revoked key that is back: once it is removed, its holders stay out', async (world) => {
  const [a, b] = await startPair(world, keyed(OLD));
  await a.db.rotateKey({ revoke: true, key: NEW });
  a.db.keyring.add(OLD);
  await warned(world, a, /^WARN_KEY_ROTATION.*lets its holders in: remove it/);
  assert.ok(await admits(world, a, OLD));
  a.db.keyring.remove(OLD);
  await world.sleep(5_000);
  assert.deepEqual([await admits(world, a, OLD), await admits(world, b, OLD)], [false, false]);
});

for (const [advice, cure] of [
  ['add that key on all your members', (_: Member, b: Member) => b.db.keyring.add(NEW)],
  ['put the previous key first again', (a: Member) => a.db.keyring.use(OLD)],
] as const)
  scene(`a key that is used too early: "${advice}" ends the split`, async (world) => {
    const [a, b] = await startPair(world, keyed(OLD));
    a.db.keyring.add(NEW);
    a.db.keyring.use(NEW);
    await warned(world, a, new RegExp(`^WARN_FOREIGN_TRAFFIC.*${advice}`));
    cure(a, b);
    await assertShared(world, a, b);
    await staysQuiet(world, a, /^WARN_FOREIGN_TRAFFIC/);
  });

scene(
  'a first key beside members: the three restarts of the manual split nothing',
  async (world) => {
    const [hasty] = await startPair(world);
    hasty.db.keyring.add(OLD);
    await warned(
      world,
      hasty,
      /^WARN_USAGE.*restart the members as in docs\/run\/keys.md#turn-on-enc/,
    );
    let [a, b] = await startPair(world);
    a.settings.set('vat', '19');
    const keys = [OLD];
    for (const encryption of [
      { keys, verifyIncoming: false, verifyOutgoing: false },
      { keys, verifyIncoming: false },
      { keys },
    ])
      for (let left = 2; left > 0; left -= 1) {
        [a, b] = [b, await restart(world, a, { encryption }, { seed: b })];
        await assertShared(world, a, b);
      }
    assert.equal(a.settings.get('vat'), '19');
    assert.equal((await start(world, {}, { seed: a })).db.members().length, 1);
  },
);

// Rotations

// @follows ERR_ROTATION_BLOCKED
scene('a rotation without a key: with one, it works', async (world) => {
  const plain = await start(world);
  await assert.rejects(plain.db.rotateKey({ revoke: false }), {
    code: 'ERR_ROTATION_BLOCKED',
    message: /set CLUSTER_KEYS or the option encryption.keys/,
  });
  const member = await restart(world, plain, keyed(OLD));
  await member.db.rotateKey({ revoke: false, key: NEW });
  assertKeys(member, NEW);
});

for (const advice of ['mend the network', 'run networkdb forget'])
  scene(`a revocation without a majority: "${advice}" lets it pass`, async (world) => {
    const [a, b] = await startPair(world, keyed(OLD));
    await world.sleep(120_000);
    world.cut(a.process, b.process);
    await world.sleep(30_000);
    const rotate = (): Promise<unknown> => a.db.rotateKey({ revoke: true, key: NEW });
    await assert.rejects(rotate(), ({ code, message }: GossipError) => {
      assert.match(message, new RegExp(`${b.db.name} cannot be reached: .*${advice}`));
      return code === 'ERR_ROTATION_BLOCKED';
    });
    assertKeys(a, OLD);
    if (advice === 'mend the network') world.heal();
    else await a.db.forget(b.db.name);
    await world.sleep(60_000);
    await rotate();
    assert.deepEqual([await admits(world, a, OLD), await admits(world, a, NEW)], [false, true]);
  });

for (const [advice, key] of [
  ['finish', NEW],
  ['undo', OLD],
] as const)
  scene(`a second change of key: it passes once you ${advice} the first`, async (world) => {
    const pair = await startPair(world, keyed(OLD));
    for (const { db } of pair) db.keyring.add(NEW);
    const rotate = (): Promise<unknown> => pair[0].db.rotateKey({ revoke: true, key: THIRD });
    await assert.rejects(rotate(), /is under way: finish or undo that one first/);
    for (const { db } of pair) db.keyring.use(key);
    for (const { db } of pair) db.keyring.remove(key === NEW ? OLD : NEW);
    await world.sleep(10_000);
    await rotate();
    for (const member of pair) assertKeys(member, THIRD);
  });

scene('a rotation that times out: a second call with the same key ends it', async (world) => {
  const [a, b] = await startPair(world, keyed(OLD));
  let stored = [OLD];
  const rotate = (saveMs: number): Promise<unknown> =>
    a.db.rotateKey({
      revoke: true,
      key: NEW,
      timeoutMs: 2_000,
      save: (keys) => world.sleep(saveMs).then(() => (stored = keys)),
    });
  await assert.rejects(rotate(3_000), /the old key stays in use, so call again with the same key/);
  await world.sleep(10_000);
  await rotate(1);
  assert.deepEqual([stored, await admits(world, b, ...stored)], [[NEW], true]);
});

// @follows ERR_STORE_FAILED
scene('a save that fails: the old key stays, and a second call ends the change', async (world) => {
  const [a, b] = await startPair(world, keyed(OLD));
  const rotate = (save: (keys: string[]) => unknown): Promise<unknown> =>
    a.db.rotateKey({ revoke: true, key: NEW, save });
  await assert.rejects(
    rotate(() => assert.fail('down')),
    { code: 'ERR_STORE_FAILED', message: /the old key stays in use, so call again with the same/ },
  );
  assert.ok(await admits(world, b, OLD));
  let stored = [OLD];
  await rotate((keys) => (stored = keys));
  assert.deepEqual([stored, await admits(world, b, OLD)], [[NEW], false]);
});

scene('a save by an only replica: it passes with its own address as its seed', async (world) => {
  const lone = await start(world, keyed(OLD));
  let stored = [OLD];
  const rotate = (): Promise<unknown> =>
    lone.db.rotateKey({ revoke: true, key: NEW, save: (keys) => (stored = keys) });
  await assert.rejects(rotate(), /the only replica, its own address as its only seed/);
  assert.deepEqual(stored, [OLD]);
  await lone.db.join([lone.process.host]);
  await rotate();
  assert.deepEqual(stored, [NEW]);
});

scene('a save beside a process with another key: with the stored key, it passes', async (world) => {
  const lone = await start(world, keyed(OLD));
  const service = await start(world, keyed(NEW), { seed: lone });
  let stored = [NEW];
  const rotate = ({ db }: Member): Promise<unknown> =>
    db.rotateKey({ revoke: true, key: THIRD, save: (keys) => (stored = keys) });
  await assert.rejects(rotate(lone), /could overwrite: restart this process with the stored key/);
  assert.deepEqual(stored, [NEW]);
  const member = await restart(world, lone, keyed(...stored), { seed: service });
  await rotate(member);
  assert.deepEqual(stored, [THIRD]);
  await assertShared(world, service, member);
});

scene('a change that waits for a member: the line "now" goes on without it', async (world) => {
  const a = await startByFile(world);
  const b = await startByFile(world, a);
  await startByFile(world, a);
  for (const member of [a, b]) edit(member, NEW);
  await world.sleep(60_000);
  const waiting = a.warnings.length > 0 ? a : b;
  await warned(world, waiting, /^WARN_KEY_ROTATION.*to go on without them, add the line "now" to/);
  edit(waiting, NEW, 'now');
  await world.sleep(60_000);
  for (const member of [a, b]) assertKeys(member, NEW);
  assert.equal(a.db.members().length, 2);
  await assertShared(world, a, b);
});

// @follows WARN_KEY_WORN
scene('a worn key: a rotation ends the warning', async (world) => {
  const counts = mock.method(Keyring.prototype, 'countSealed');
  const [a, b] = await startPair(world, { ...keyed(OLD), wire: 'memberlist' });
  const keyrings = new Set(counts.mock.calls.map((call) => call.this as Keyring));
  counts.mock.restore();
  for (const keyring of keyrings) keyring.countSealed(keyring.primary, 2 ** 31);
  const [worn] = await warned(world, a, /^WARN_KEY_WORN.* with key (\w+),.*the key \(rotateKey\)/);
  assert.notEqual((await a.db.rotateKey({ revoke: false })).fingerprint, worn);
  await assertShared(world, a, b);
  await staysQuiet(world, a, /^WARN_KEY_WORN/);
});

// Key files

// @follows WARN_KEY_FILE
scene('a key file that is invalid: the keys stay, and a corrected file starts', async (world) => {
  const member = await startByFile(world);
  edit(member, 'oops');
  await warned(world, member, /^WARN_KEY_FILE.*stay as they are, but correct the file before the/);
  assertKeys(member, OLD);
  edit(member, OLD);
  await staysQuiet(world, member, /^WARN_KEY_FILE/);
  assertKeys(await restart(world, member, BY_FILE), OLD);
});

scene('a key file that cannot be written: a writable folder gets the new key', async (world) => {
  const disk = new FaultyDisk();
  const member = await startByFile(world, undefined, disk);
  disk.fault = 'full';
  await member.db.rotateKey({ revoke: true, key: NEW });
  await warned(world, member, /would restart with the old ones: make its folder writable/);
  disk.fault = null;
  await world.sleep(5_000);
  assertKeys(await restart(world, member, BY_FILE), NEW);
});

scene('a configured key that the file overrides: an edit of the file takes it', async (world) => {
  const files = new MemoryFiles();
  files.set(PATH, OLD);
  const options = { encryption: { keys: [NEW], keyFile: PATH } };
  const member = await start(world, options, { files });
  await warned(world, member, /^WARN_KEY_FILE.*is not used.*change the key in that file/);
  assertKeys(member, OLD);
  edit(member, NEW);
  await world.sleep(30_000);
  assertKeys(member, NEW);
  await neverWarns(world, await restart(world, member, options), /^WARN_KEY/);
});

for (const lines of [[OLD], [NEW, OLD]])
  scene(
    `a revoked key in line ${lines.length}: it stays out, and a correction ends it`,
    async (world) => {
      const member = await startByFile(world);
      edit(member, NEW);
      await world.sleep(30_000);
      edit(member, ...lines);
      await warned(world, member, /^WARN_KEY_FILE.*revoked.*correct whatever wrote the file/);
      assert.equal(await admits(world, member, OLD), false);
      edit(member, NEW);
      await world.sleep(10_000);
      const next = await restart(world, member, BY_FILE);
      assertKeys(next, NEW);
      await neverWarns(world, next, /^WARN_KEY/);
    },
  );

scene('a key that is added during a change: a fresh one stays afterwards', async (world) => {
  const a = await startByFile(world);
  const b = await startByFile(world, a);
  edit(a, NEW);
  await world.sleep(10_000);
  edit(a, NEW, THIRD);
  await warned(world, a, /^WARN_KEY_FILE.*remove it, and add a fresh key when the change is done/);
  for (const member of [a, b]) edit(member, NEW);
  await world.sleep(30_000);
  const fresh = `hex:${'12'.repeat(32)}`;
  for (const member of [a, b]) edit(member, NEW, fresh);
  await staysQuiet(world, a, /^WARN_KEY/);
  for (const member of [a, b]) assertKeys(member, NEW, fresh);
});

// @follows WARN_KEY_LOG
scene(
  'a key log that cannot be written: all works, and without it nothing warns',
  async (world) => {
    const files = new FaultyDisk();
    files.fault = 'full';
    const seed = await start(world, keyed(OLD));
    const options = { encryption: { keys: [OLD], keyLogFile: '/log' } };
    const member = await start(world, options, { files, seed });
    await warned(
      world,
      member,
      /^WARN_KEY_LOG.*Only the decoding of captures needs it.*leave it out/,
    );
    await assertShared(world, seed, member);
    await neverWarns(world, await restart(world, member, keyed(OLD), { seed }), /^WARN_KEY_LOG/);
  },
);

scene('a revoked key as the first of a file: a fresh one is taken', async (world) => {
  const member = await startByFile(world);
  for (const lines of [[OLD, NEW], [NEW, OLD], [NEW], [OLD]]) {
    edit(member, ...lines);
    await world.sleep(60_000);
  }
  await warned(world, member, /^WARN_KEY_FILE.*is revoked.*(choose a fresh key|whatever wrote)/);
  assertKeys(member, NEW);
  edit(member, THIRD);
  await world.sleep(60_000);
  await staysQuiet(world, member, /^WARN_KEY_FILE/);
  assertKeys(member, THIRD);
});

scene('the only key that admits: it can go once another is added', async (world) => {
  const member = await start(world, keyed(OLD));
  const { keyring } = member.db;
  await member.db.rotateKey({ revoke: false });
  assert.throws(() => keyring.remove(OLD), /with which a process can join: add another first/);
  keyring.add(NEW);
  keyring.remove(OLD);
  await world.sleep(60_000);
  assert.deepEqual(
    [await admits(world, member, NEW), await admits(world, member, OLD)],
    [true, false],
  );
});

// Beside Go

scene('a rotation beside another program: the three steps change the key', async (world) => {
  const options = { ...keyed(OLD), wire: 'memberlist' } as const;
  const seed = await start(world, options);
  // Without the metadata of the tables, a bare member looks like one of Go's.
  const { host, runtime } = world.start('other program', () => undefined);
  const other = await Memberlist.create({ ...options, bindAddress: host, runtime });
  await other.join([seed.process.host]);
  await assert.rejects(seed.db.rotateKey({ revoke: true, key: NEW }), {
    code: 'ERR_ROTATION_BLOCKED',
    message: /such as Go's memberlist\), so the old key stays: change the key in the three steps/,
  });
  assertKeys(seed, OLD);
  for (const [step, key] of [
    ['add', NEW],
    ['use', NEW],
    ['remove', OLD],
  ] as const) {
    for (const { keyring } of [seed.db, other]) keyring[step](key);
    await world.sleep(10_000);
  }
  await neverWarns(world, seed, /^WARN_FOREIGN_TRAFFIC/);
  assertKeys(seed, NEW);
  assert.equal(seed.db.members().length, 2);
  await other.close();
});

const FURTHER_KEYS = ['01', '02', '03', '04', '05'].map((it) => `hex:${it.repeat(32)}`).concat(NEW);

for (const [advice, wrong, right] of [
  ['use a comma', [`${OLD}; ${NEW}`], [`${OLD}, ${NEW}`]],
  ['keep the newest ones', [OLD, ...FURTHER_KEYS], [OLD, NEW]],
  ['restore the line or remove it', [OLD, NEW, 'revoked oops'], [OLD, NEW]],
  ['remove the line to treat the keys as hand-written', ['rotation oops', OLD, NEW], [OLD, NEW]],
  ['expected version 1 or 2', ['networkdb-keys 9', OLD, NEW], ['networkdb-keys 2', OLD, NEW]],
  ['is not a key: it must be', [OLD, NEW.slice(0, -2)], [OLD, NEW]],
] as const)
  scene(`a key file that fails with "${advice}": corrected, it starts`, async (world) => {
    const files = new MemoryFiles();
    files.set(PATH, wrong.join('\n'));
    await assert.rejects(start(world, BY_FILE, { files }), new RegExp(`line \\d .*${advice}`));
    files.set(PATH, right.join('\n'));
    const member = await start(world, BY_FILE, { files });
    assertKeys(member, OLD, NEW);
    await neverWarns(world, member, /^WARN_KEY_FILE/);
  });

scene(
  'a rotation by a member that is shut out: one with the current key does it',
  async (world) => {
    const [a, b] = await startPair(world, keyed(OLD));
    const out = await start(world, keyed(OLD), { seed: a });
    await world.sleep(5_000);
    for (const { process } of [a, b]) world.cut(process, out.process);
    await world.sleep(30_000);
    await a.db.rotateKey({ revoke: true, key: NEW });
    world.heal();
    await world.sleep(90_000);
    await assert.rejects(out.db.rotateKey({ revoke: true, key: THIRD }), {
      code: 'ERR_ROTATION_BLOCKED',
      message: /call a member that has the current key/,
    });
    assertKeys(out, OLD);
    await b.db.rotateKey({ revoke: true, key: THIRD });
    for (const member of [a, b]) assertKeys(member, THIRD);
  },
);
