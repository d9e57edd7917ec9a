import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Clock, FileStore } from '../../../src/runtime/index.ts';
import { GossipError } from '../../../src/runtime/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { KeyNode } from '../../support/key-cluster.ts';
import { assertRing, countOf, KEY_FILE, KeyCluster, listOf } from '../../support/key-cluster.ts';
import { NEW, OLD, R1 } from '../../support/key-events.ts';
import { slow } from '../../support/slow.ts';

/* A key file on a disk that fails or is slow, or that disagrees with the configuration. */

class Disk extends MemoryFiles {
  /** The system's error code for each read, and for each write. */
  readFault: string | null = null;
  writeFault: string | null = null;
  /** A warning that comes with each read. */
  warning: string | undefined;
  /** How long the next writes take. Later ones take no time. */
  writesMs: number[] = [];

  constructor(text?: string) {
    super();
    if (text !== undefined) this.set(KEY_FILE, text);
  }

  get text(): string {
    return this.get(KEY_FILE) ?? '';
  }

  get state(): string {
    return this.get(`${KEY_FILE}.state`) ?? '';
  }

  override store(clock: Clock): FileStore {
    const errorOf = (code: string | null) =>
      code === null ? null : new GossipError('ERR_FILE', code);
    return {
      ...super.store(clock),
      read: (path, done) => {
        clock.schedule(0, () =>
          done(
            errorOf(this.readFault),
            this.readFault === null ? this.get(path) : null,
            this.warning,
          ),
        );
      },
      write: (path, text, done) => {
        clock.schedule(this.writesMs.shift() ?? 0, () => {
          if (this.writeFault === null) this.set(path, text);
          done(errorOf(this.writeFault));
        });
      },
    };
  }
}

/** Long enough for a warning to be raised again. */
const OVER_A_MINUTE = 65_000;

test('a member does not start on its configured keys if it cannot read its key file', async () => {
  const files = new Disk(listOf(NEW));
  files.readFault = 'EIO';
  await assert.rejects(new KeyCluster().start([OLD], { files }), {
    code: 'ERR_FILE',
    message: /EIO/,
  });
});

test('a member warns while it cannot read a key file of its own, and saves its keys only when it can again', async () => {
  const cluster = new KeyCluster();
  const files = new Disk();
  const node = await cluster.start([OLD], { files });
  cluster.runFor(100);
  const before = files.text;
  files.readFault = 'EIO';
  node.member.keyring.add(NEW.bytes);
  cluster.runFor(3000);
  assert.deepEqual([node.warnings, files.text], [['WARN_KEY_FILE EIO'], before]);
  files.readFault = null;
  cluster.runFor(3000);
  assert.ok(files.text.includes(listOf(NEW)));
  await cluster.close();
});

test('a member writes a deleted key file again, unless the operator typed it', async (t) => {
  const cluster = new KeyCluster();
  for (const isTyped of [false, true]) {
    const files = new Disk(isTyped ? listOf(OLD) : undefined);
    await cluster.start([OLD], { files });
    cluster.runFor(100);
    t.mock.method(files, 'get', () => null);
    const { mock } = t.mock.method(files, 'set');
    cluster.runFor(3000);
    assert.equal(mock.callCount() > 0, !isTyped);
  }
  await cluster.close();
});

test('a failed write is reported and repeated, unless the file already starts with the key in use', async () => {
  const cluster = new KeyCluster();
  const files = new Disk(listOf(OLD));
  const reports: (string | null)[] = [];
  const delegates = {
    onKeyFileWritten: (_: string, error: string | null) => void reports.push(error),
  };
  const node = await cluster.start([], { files, delegates });
  files.writeFault = 'ENOSPC';
  node.member.keyring.add(NEW.bytes);
  cluster.runFor(100);
  assert.deepEqual(node.warnings, []);
  node.member.keyring.use(NEW.bytes);
  cluster.runFor(100);
  assert.equal(reports.at(-1), 'ENOSPC');
  files.writeFault = null;
  cluster.runFor(3000);
  assert.equal(reports.at(-1), null);
  assertRing(await cluster.start([], { files }), NEW, OLD);
  await cluster.close();
});

test('close waits for a change that was made during a slow write, and for no longer', async () => {
  const cluster = new KeyCluster();
  const files = new Disk(listOf(OLD));
  const { member, runtime } = await cluster.start([], { files });
  files.writesMs = [300];
  member.keyring.add(NEW.bytes);
  cluster.runFor(100);
  member.keyring.use(NEW.bytes);
  const closedAt = cluster.clock.now();
  await cluster.settle(member.close());
  assert.ok(cluster.clock.now() - closedAt < 300);
  assert.equal(runtime.held()['timers'], 0);
  cluster.runFor(1000);
  assertRing(await cluster.start([], { files }), NEW, OLD);
  await cluster.close();
});

test('close does not wait for a key file that is up to date', async () => {
  const cluster = new KeyCluster();
  await cluster.start([OLD], { files: new Disk() });
  cluster.runFor(100);
  const closedAt = cluster.clock.now();
  await cluster.close();
  assert.ok(cluster.clock.now() - closedAt < 100);
});

test('an edit that arrives while a member closes takes effect after the next start', async () => {
  const cluster = new KeyCluster();
  const files = new Disk(listOf(OLD));
  const { member, runtime } = await cluster.start([], { files });
  member.keyring.add(NEW.bytes);
  files.set(KEY_FILE, listOf(R1));
  await cluster.settle(member.close());
  assert.equal(runtime.held()['timers'], 0);
  const restarted = await cluster.start([], { files });
  cluster.runFor(8000);
  assertRing(restarted, R1);
  await cluster.close();
});

test('a key from a refused edit of a read-only file is added once the edit is corrected', async () => {
  const cluster = new KeyCluster();
  const files = new Disk(listOf(NEW, OLD));
  files.writeFault = 'EROFS';
  const node = await cluster.start([], { files });
  for (const text of [listOf(NEW), listOf(OLD, R1), listOf(NEW, R1)]) {
    files.set(KEY_FILE, text);
    cluster.runFor(3000);
  }
  assertRing(node, NEW, R1);
  await cluster.close();
});

test('what a member finds wrong with its key file at the start, it says once', async () => {
  const cluster = new KeyCluster();
  const files = new Disk(listOf(OLD));
  files.warning = 'every user can read it';
  const { warnings } = await cluster.start([NEW], { files });
  cluster.runFor(OVER_A_MINUTE);
  assert.deepEqual(
    [/every user can read it/, /hand-written key file .* wins/].map((text) =>
      countOf(warnings, text),
    ),
    [1, 1],
  );
  await cluster.close();
});

slow(
  'a member whose configured key was replaced does not fall back to the key of its file',
  async () => {
    const cluster = new KeyCluster();
    const files = new Disk();
    await cluster.settle((await cluster.start([OLD], { files })).member.close());
    const { member } = await cluster.start([NEW], { files });
    const [behind, ahead] = [await cluster.start([OLD]), await cluster.start([NEW])];
    await assert.rejects(cluster.settle(member.join([behind.host])), { code: 'ERR_JOIN_FAILED' });
    await cluster.settle(member.join([ahead.host]));
    cluster.runFor(1000);
    assert.ok(!files.text.includes(listOf(OLD)));
    await cluster.close();
  },
);

test("a member with a schedule saves the key's age beside a hand-written file without meeting a peer", async () => {
  const cluster = new KeyCluster();
  const options = { files: new Disk(listOf(OLD)), encryption: { rotateEveryMs: 60_000 } };
  const { member } = await cluster.start([], options);
  cluster.runFor(5000);
  await cluster.settle(member.close());
  assert.ok((await cluster.start([], options)).member.stats().keyAgeMs >= 5000);
  await cluster.close();
});

slow(
  'a key file with over 1024 admitting keys is refused, and the error names the line',
  async () => {
    const files = new Disk(
      `networkdb-keys 2\n${listOf(OLD)}\n${`admits ${listOf(NEW)}\n`.repeat(1025)}`,
    );
    await assert.rejects(new KeyCluster().start([], { files }), /line 1027 has one key too many/);
  },
);

test('a member that closes does not bring back a key file that was just deleted', async (t) => {
  const cluster = new KeyCluster();
  const files = new Disk();
  await cluster.start([OLD], { files });
  cluster.runFor(100);
  t.mock.method(files, 'get', () => null);
  const { mock } = t.mock.method(files, 'set');
  await cluster.close();
  assert.equal(mock.callCount(), 0);
});

test('a member that cannot start creates no key file', async () => {
  const cluster = new KeyCluster();
  const { host } = await cluster.start([OLD]);
  const files = new Disk();
  await assert.rejects(
    cluster.spawn({ encryption: { keys: [OLD.bytes], keyFile: KEY_FILE } }, { files, host }),
  );
  cluster.runFor(100);
  assert.equal(files.text, '');
  await cluster.close();
});

test('a rotation that revokes all keys for a random one begins only if the key file can store that one', async () => {
  const cluster = new KeyCluster();
  const files = new Disk(listOf(OLD));
  files.writeFault = 'EROFS';
  const node = await cluster.start([], { files });
  await assert.rejects(cluster.settle(node.member.rotateKey({ revoke: true })), {
    code: 'ERR_ARGUMENT_INVALID',
    message: /writable key file.*EROFS/,
  });
  assertRing(node, OLD);
  files.writeFault = null;
  const { fingerprint } = await cluster.settle(node.member.rotateKey({ revoke: true }));
  cluster.runFor(100);
  const copy = await cluster.start([], { files: new Disk(files.state), seed: node });
  assert.equal(copy.member.keyring.list()[0]?.fingerprint, fingerprint);
  await cluster.close();
});

test('a busy file is written later, even if it already starts with the key in use', async () => {
  const cluster = new KeyCluster();
  const files = new Disk(listOf(OLD));
  const node = await cluster.start([], { files });
  files.writeFault = 'another process has it open';
  node.member.keyring.add(NEW.bytes);
  cluster.runFor(100);
  files.writeFault = null;
  cluster.runFor(3000);
  assert.deepEqual([files.state.includes(listOf(NEW)), node.warnings], [true, []]);
  await cluster.close();
});

slow(
  'an edit that adds a key during a change of key warns that the key will be revoked',
  async () => {
    for (const [texts, isWarned] of [
      [[listOf(NEW, R1)], true],
      [[listOf(NEW), listOf(NEW, R1)], false],
      [[listOf(NEW, OLD)], false],
    ] as const) {
      for (const size of [1, 3]) {
        const cluster = new KeyCluster();
        const disks = Array.from({ length: size }, () => new Disk(listOf(OLD, NEW)));
        const nodes: KeyNode[] = [];
        for (const files of disks)
          nodes.push(await cluster.start([], { files, ...(nodes[0] && { seed: nodes[0] }) }));
        for (const text of texts) {
          for (const files of disks) files.set(KEY_FILE, text);
          cluster.runFor(20_000);
        }
        const warnings = nodes.flatMap((node) => node.warnings).join('\n');
        if (!isWarned) assert.equal(warnings, '');
        else {
          assert.match(
            warnings,
            new RegExp(`WARN_KEY_FILE .* adds the key ${R1.fingerprint} during`),
          );
          for (const node of nodes) assertRing(node, NEW);
        }
        await cluster.close();
      }
    }
  },
);
