import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { fileText, GossipError } from '../../../src/runtime/index.ts';
import type { Clock, FileStore } from '../../../src/runtime/index.ts';
import { parseKeyFile } from '../../../src/cluster/keys/key-file-text.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

/*
 * Key files, both edited by hand and written by the cluster.
 */

const PATH = '/etc/keys';
const A = 'a1'.repeat(32);
const B = 'b2'.repeat(32);
const C = 'c3'.repeat(32);
const base64 = (hex: string): string => Buffer.from(hex, 'hex').toString('base64');
const RULES = { label: '', lengths: [32] };

function keysOf(text: string | Uint8Array): string[] {
  const read = fileText(typeof text === 'string' ? new TextEncoder().encode(text) : text);
  return parseKeyFile(read, RULES).ring.map((key) => Buffer.from(key.bytes).toString('hex'));
}

/** Returns the fingerprints of a member's keys, primary first. */
function memberlistsOf({ member }: MemberNode): string {
  const names = member.keyring.list().map(({ fingerprint }) => fingerprint);
  return names.join();
}

test('a key file accepts common encodings, line endings, comments and separators', () => {
  const utf16 = new Uint8Array(Buffer.from(`\ufeff${A}\r\n`, 'utf16le'));
  const cases: readonly (readonly [string | Uint8Array, readonly string[]])[] = [
    [A, [A]],
    [`${A.toUpperCase()}\n`, [A]],
    [`\ufeff${base64(A)}\r\n`, [A]],
    [utf16, [A]],
    [
      `# the new one\r\n\r\n  hex:${B}   # from Ann\r\n; the old one\r\nbase64:${base64(A)}\r\n`,
      [B, A],
    ],
    [`${A}, ${B}\n`, [A, B]],
    [`"${A}"\n'${B}'`, [A, B]],
    [`hex: ${A}`, [A]],
    [`[\n  "${base64(A)}",\n  "${base64(B)}"\n]\n`, [A, B]],
    [`${A}\r${B}\r`, [A, B]],
  ];
  for (const [text, keys] of cases) assert.deepEqual(keysOf(text), keys);
});

// @shows secrets-7
test('a key file error names the line and reveals no key', () => {
  const rule = 'is not a key: it must be 32 bytes: text of 64 hex digits or 44 base64 characters';
  const cases: readonly (readonly [string, string])[] = [
    [`# keys\n${A.slice(1)}`, `line 2 ${rule}`],
    [`${A}\n\nCLUSTER_KEY=${B}`, `line 3 ${rule}`],
    ['\n# nothing yet\n', 'it holds no key'],
    [`networkdb-keys 3\n${A}`, 'line 1 has an unsupported version: expected version 1 or 2'],
    [
      `cluster "prod"\n${A}`,
      'line 1 says that these are the keys of another cluster: this member has no label',
    ],
    [
      `rotation many\n${A}`,
      'line 1 is not a valid rotation: remove the line to treat the keys as hand-written',
    ],
    [[A, B, C, A, B, C].join('\n'), 'line 6 exceeds the limit of 5 keys; keep the newest ones'],
  ];
  for (const [text, message] of cases) {
    assert.throws(() => parseKeyFile(text, RULES), { name: 'SyntaxError', message });
  }
});

test('the golden version 1 key file is parsed correctly', () => {
  const text = readFileSync('test/golden/key-file-1.txt', 'utf8');
  const { admitting, ring, sendable, state, usedAt } = parseKeyFile(text, {
    ...RULES,
    label: 'prod',
  });
  assert.deepEqual(
    [ring, admitting].map((keys) => keys.map((key) => Buffer.from(key.bytes).toString('hex'))),
    [[B, C], [A]],
  );
  const newKey = ring[0]?.fingerprint;
  assert.deepEqual(state, {
    rotation: 7,
    step: 'used',
    newKey,
    isByFile: false,
    isRevoking: true,
    isGiven: false,
  });
  assert.deepEqual(sendable, [newKey]);
  assert.equal(usedAt, 1_766_293_200_000);
});

slow('every member saves a rotation to its key file and loads it after a restart', async () => {
  const cluster = new MemberCluster();
  const disks = [new MemoryFiles(), new MemoryFiles(), new MemoryFiles()];
  const encryption = { keys: [A], keyFile: PATH };
  const nodes: MemberNode[] = [];
  for (const files of disks) nodes.push(await cluster.spawn({ encryption }, { files }));
  const [first, ...others] = nodes as [MemberNode, ...MemberNode[]];
  for (const { member } of others) await cluster.settle(member.join([first.host]));
  cluster.runFor(1000);
  await cluster.settle(first.member.rotateKey({ revoke: false }));
  cluster.runFor(1000);
  const rotated = memberlistsOf(first);
  for (const { member } of nodes) await cluster.settle(member.close());
  // All were down, and the configuration still has the first key.
  const later: MemberNode[] = [];
  for (const files of disks) later.push(await cluster.spawn({ encryption }, { files }));
  assert.deepEqual(later.map(memberlistsOf), [rotated, rotated, rotated]);
  const newcomer = await cluster.spawn({ encryption: { keys: [A] } });
  await cluster.settle(newcomer.member.join([(later[0] as MemberNode).host]));
  assert.equal(memberlistsOf(newcomer), rotated, 'the file keeps what admits new members');
  await cluster.close();
});

slow(
  'a key added to the files by hand is never sent, and is used once all members have it',
  async () => {
    const cluster = new MemberCluster({ lossRate: 0.1 });
    const disks = [new MemoryFiles(), new MemoryFiles(), new MemoryFiles()];
    const encryption = { keys: [A], keyFile: PATH };
    const nodes: MemberNode[] = [];
    for (const files of disks) nodes.push(await cluster.spawn({ encryption }, { files }));
    const [first, ...others] = nodes as [MemberNode, ...MemberNode[]];
    for (const { member } of others) await cluster.settle(member.join([first.host]));
    cluster.runFor(5000);
    const before = memberlistsOf(first);
    const warnings: string[] = [];
    first.member.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
    disks[0]?.set(PATH, `${B}\n`);
    disks[1]?.set(PATH, `\ufeff${base64(B)}\r\n`);
    cluster.runFor(60_000);
    assert.ok(
      nodes.every((node) => memberlistsOf(node).startsWith(before)),
      'one member lacks it',
    );
    assert.equal(memberlistsOf(nodes[2] as MemberNode), before, 'nobody has sent it');
    assert.match(
      warnings[0] ?? '',
      /^WARN_KEY_ROTATION .* is waiting for n3: if they are yours, update their/,
    );
    disks[2]?.set(PATH, `${B}\n`);
    const isNew = (): boolean =>
      nodes.every(
        (node) => !memberlistsOf(node).includes(before) && !memberlistsOf(node).includes(','),
      );
    assert.ok(cluster.runUntil(isNew, 60_000));
    cluster.runFor(10_000);
    assert.ok(nodes.every(({ member }) => member.memberCount === 3));
    const leaked = await cluster.spawn({ encryption: { keys: [A] } });
    await assert.rejects(cluster.settle(leaked.member.join([first.host])), {
      code: 'ERR_JOIN_FAILED',
    });
    await cluster.close();
  },
);

test('an invalid key file edit warns without revealing keys, and the current keys stay', async () => {
  const cluster = new MemberCluster();
  const files = new MemoryFiles();
  const { member } = await cluster.spawn({ encryption: { keys: [A], keyFile: PATH } }, { files });
  const warnings: string[] = [];
  member.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
  cluster.runFor(5000);
  const [before] = member.keyring.list();
  files.set(PATH, `${B}\n${C.slice(2)}\n`);
  cluster.runFor(5000);
  assert.equal(warnings.length, 1);
  assert.match(warnings[0] ?? '', /^WARN_KEY_FILE the key file \/etc\/keys: line 2 is not a key/);
  assert.ok(!warnings[0]?.includes(C.slice(2, 10)) && !warnings[0]?.includes(B.slice(0, 8)));
  assert.equal(member.keyring.list()[0]?.fingerprint, before?.fingerprint);
  await cluster.close();
});

test('an edit that puts a revoked key first is refused with a warning', async () => {
  const cluster = new MemberCluster();
  const files = new MemoryFiles();
  files.set(PATH, `${A},${B}`);
  const node = await cluster.spawn({ encryption: { keyFile: PATH } }, { files });
  const [oldName, newName] = memberlistsOf(node).split(',');
  const warnings: string[] = [];
  node.member.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
  // Step 2, then the text of step 1 again, and earlier texts after step 3.
  for (const keys of [[B, A], [A, B], [B], [A], [A, B], [B, A]]) {
    files.set(PATH, keys.join());
    cluster.runFor(15_000);
    assert.equal(memberlistsOf(node), newName);
    const copy = new MemoryFiles();
    for (const path of [PATH, `${PATH}.state`]) copy.set(path, files.get(path)!);
    const restarted = await cluster.spawn({ encryption: { keyFile: PATH } }, { files: copy });
    assert.equal(memberlistsOf(restarted), newName, 'after a restart');
  }
  assert.match(warnings[0] ?? '', new RegExp(`^WARN_KEY_FILE .*first key, ${oldName}, is revoked`));
  await cluster.close();
});

test('a revocation outlasts step 3 in a key file and a restart right after it', async () => {
  const cluster = new MemberCluster();
  const files = new MemoryFiles();
  files.set(PATH, `${A},${B}`);
  const node = await cluster.spawn({ encryption: { keyFile: PATH } }, { files });
  const [, newName] = memberlistsOf(node).split(',');
  files.set(PATH, `${B},${A}`);
  cluster.runFor(15_000);
  files.set(PATH, B);
  await cluster.settle(node.member.close());

  const restarted = await cluster.spawn({ encryption: { keyFile: PATH } }, { files });
  files.set(PATH, A);
  cluster.runFor(15_000);
  assert.equal(memberlistsOf(restarted), newName);
  await cluster.close();
});

test('a hand-written key file that overrides a configured key raises a warning', async () => {
  const cluster = new MemberCluster();
  for (const keys of [[A], [A, B]]) {
    const files = new MemoryFiles();
    files.set(PATH, A);
    const { member } = await cluster.spawn({ encryption: { keys, keyFile: PATH } }, { files });
    const warnings: string[] = [];
    member.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
    cluster.runFor(5000);
    assert.match(warnings.join(), keys.includes(B) ? /^WARN_KEY_FILE .* is not used/ : /^$/);
  }
  await cluster.close();
});

test('going back from a step 2 that waits to step 1 keeps the new key', async () => {
  const cluster = new MemberCluster();
  const files = new MemoryFiles();
  files.set(PATH, A);
  const node = await cluster.spawn({ encryption: { keyFile: PATH } }, { files });
  const lacking = await cluster.spawn({ encryption: { keys: [A] } });
  await cluster.settle(lacking.member.join([node.host]));
  for (const text of [`${B},${A}`, `${A},${B}`]) {
    files.set(PATH, text);
    cluster.runFor(10_000);
  }
  assert.deepEqual(keysOf(files.get(`${PATH}.state`)!), [A, B]);
  await cluster.close();
});

/** A disk that fails every write. */
class FullDisk extends MemoryFiles {
  reason = 'no space left on device';

  override store(clock: Clock): FileStore {
    const write: FileStore['write'] = (path, _, done) => {
      clock.schedule(0, () => {
        done(new GossipError('ERR_FILE', `cannot write ${path}: ${this.reason}`));
      });
    };
    return { ...super.store(clock), write };
  }
}

test('a rotation continues on a full disk and warns that a restart would load old keys', async () => {
  const cluster = new MemberCluster();
  const files = new FullDisk();
  files.set(PATH, A);
  const { member } = await cluster.spawn({ encryption: { keyFile: PATH } }, { files });
  const warnings: string[] = [];
  member.on('warning', ({ message }) => warnings.push(message));
  const { fingerprint } = await cluster.settle(member.rotateKey({ revoke: false }));
  cluster.runFor(5000);
  assert.equal(member.keyring.list()[0]?.fingerprint, fingerprint);
  assert.deepEqual(warnings, [
    'cannot write /etc/keys.state: no space left on device; the member has the current keys, but would restart with the old ones: make its folder writable, or put the current key into its configuration',
  ]);
  await cluster.close();
});

test('a rotation raises no warning about a hand-written file that permissions make read-only', async () => {
  const cluster = new MemberCluster();
  const files = new FullDisk();
  files.reason = 'EACCES: permission denied';
  files.set(PATH, A);
  const { member } = await cluster.spawn({ encryption: { keyFile: PATH } }, { files });
  const warnings: string[] = [];
  member.on('warning', ({ message }) => warnings.push(message));
  await cluster.settle(member.rotateKey({ revoke: false }));
  cluster.runFor(5000);
  assert.deepEqual(warnings, []);
  await cluster.close();
});

test('a rotation just before close is saved with its timestamp', async () => {
  const cluster = new MemberCluster();
  const files = new MemoryFiles();
  const { member } = await cluster.spawn({ encryption: { keys: [A], keyFile: PATH } }, { files });
  const { fingerprint } = await cluster.settle(member.rotateKey({ revoke: false }));
  await cluster.settle(member.close());
  cluster.runFor(100);
  assert.match(files.get(PATH) ?? '', new RegExp(`^rotation 1 removed ${fingerprint} \\d+$`, 'm'));
  await cluster.close();
});

test('starting without a key fails with an error that says where to put one', async () => {
  const cluster = new MemberCluster();
  const start = cluster.spawn({ encryption: { keyFile: PATH } }, { files: new MemoryFiles() });
  await assert.rejects(start, {
    code: 'ERR_FILE',
    message: `the key file ${PATH}: it does not exist, and encryption.keys is empty`,
  });
  await cluster.close();
});

slow('a member reads its own key file, whatever characters its label has', async () => {
  const cluster = new MemberCluster();
  for (const label of ['prod#1', 'a;b', 'a"#\\', 'a\u2028b']) {
    const files = new MemoryFiles();
    const first = await cluster.spawn(
      { label, encryption: { keys: [A], keyFile: PATH } },
      { files },
    );
    const keys = memberlistsOf(first);
    await cluster.settle(first.member.close());
    assert.equal(
      memberlistsOf(await cluster.spawn({ label, encryption: { keyFile: PATH } }, { files })),
      keys,
    );
  }
  await cluster.close();
});

test('a comment may follow the label', () => {
  const text = `cluster "a#1" # the "first" one\n${A}`;
  assert.equal(parseKeyFile(text, { ...RULES, label: 'a#1' }).ring.length, 1);
  assert.throws(() => parseKeyFile(text, { ...RULES, label: 'a#2' }), /another cluster/);
});

test('putting the key of a stopped rotation first in the file starts a new rotation', async () => {
  const cluster = new MemberCluster();
  const newKey = parseKeyFile(B, RULES).ring[0]!.fingerprint;
  const disks = [new MemoryFiles(), new MemoryFiles()] as const;
  const nodes: MemberNode[] = [];
  for (const files of disks) {
    files.set(PATH, `rotation 1 stopped ${newKey} -\n${A}`);
    nodes.push(await cluster.spawn({ encryption: { keyFile: PATH } }, { files }));
  }
  await cluster.settle(nodes[1]!.member.join([nodes[0]!.host]));
  const oldKey = memberlistsOf(nodes[0]!);
  disks[0].set(PATH, B);
  cluster.runFor(10_000);
  assert.deepEqual(nodes.map(memberlistsOf), [`${oldKey},${newKey}`, oldKey]);
  disks[1].set(PATH, B);
  assert.ok(cluster.runUntil(() => nodes.every((node) => memberlistsOf(node) === newKey), 60_000));
  await cluster.close();
});
