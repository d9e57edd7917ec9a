import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import type { RingKey } from '../../../src/codec/index.ts';
import type { Memberlist } from '../../../src/cluster/index.ts';
import { createMemoryRuntime, MemoryFiles } from '../../../src/simulator/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import type { KeyNode } from '../../support/key-cluster.ts';
import {
  assertRing,
  countOf,
  KEY_FILE,
  KeyCluster,
  listOf,
  ringOf,
} from '../../support/key-cluster.ts';
import { keyOf, NEW, OLD, R1, R2 } from '../../support/key-events.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

/* Whose a key file is, where the state goes, and what a difference in a typed list orders. */

const STATE = `${KEY_FILE}.state`;
const READ_MS = 2100;

function diskWith(text: string): MemoryFiles {
  const files = new MemoryFiles();
  files.set(KEY_FILE, text);
  return files;
}

async function typedTrio(cluster: KeyCluster, ...keys: RingKey[]) {
  const disks = [1, 2, 3].map(() => diskWith(listOf(...keys)));
  const nodes: KeyNode[] = [];
  for (const files of disks)
    nodes.push(await cluster.start([], { files, ...(nodes[0] && { seed: nodes[0] }) }));
  const type = (count: number, ...list: RingKey[]): void => {
    for (const files of disks.slice(0, count)) files.set(KEY_FILE, listOf(...list));
    cluster.runFor(READ_MS);
  };
  return { nodes, type };
}

test('a typed list stays as it is, and the golden state beside it is what a member saves and opens', async () => {
  const cluster = new KeyCluster();
  const typed = `# production\n${listOf(OLD)} # since March\n`;
  const sample = readFileSync('test/golden/key-file-2.1-state.txt', 'utf8').replaceAll('\r', '');
  const files = diskWith(typed);
  const { member } = await cluster.start([], { files });
  await cluster.settle(member.rotateKey({ revoke: true, key: NEW.bytes }));
  await cluster.settle(member.close());
  const undated = (text: string | null) => text?.replace(/ \d{13} /, ' ');
  assert.deepEqual([files.get(KEY_FILE), undated(files.get(STATE))], [typed, undated(sample)]);
  files.set(STATE, sample);
  assertRing(await cluster.start([], { files }), NEW);
  await cluster.close();
});

slow(
  'a key file that a member created stays its own, so the last release finds the keys there',
  needs(LAST_RELEASE),
  async () => {
    const released = await loadRelease<{ Memberlist: typeof Memberlist }>(
      LAST_RELEASE,
      'cluster/public.js',
    );
    const cluster = new KeyCluster();
    const files = new MemoryFiles();
    const node = await cluster.start([OLD], { files });
    const { fingerprint } = await cluster.settle(node.member.rotateKey({ revoke: true }));
    await cluster.settle(node.member.close());
    assert.equal(files.get(STATE), null);
    const runtime = createMemoryRuntime({
      network: cluster.network,
      host: '10.2.0.1',
      seed: 9,
      files,
    });
    const encryption = { keys: [OLD.bytes], keyFile: KEY_FILE };
    const member = await cluster.settle(
      released.Memberlist.create({ bindAddress: '10.2.0.1', runtime, encryption }),
    );
    assert.equal(member.keyring.list()[0]?.fingerprint, fingerprint);
    await cluster.settle(member.close());
    await cluster.close();
  },
);

slow('wrong keys, with which two members meet, can be rolled back to the saved one', async () => {
  for (const isTyped of [false, true]) {
    const cluster = new KeyCluster();
    const disks = [new MemoryFiles(), new MemoryFiles()];
    const deploy = async (key: RingKey): Promise<KeyNode[]> => {
      const nodes: KeyNode[] = [];
      for (const files of disks) {
        if (isTyped) files.set(KEY_FILE, listOf(key));
        nodes.push(
          await cluster.start(isTyped ? [] : [key], { files, ...(nodes[0] && { seed: nodes[0] }) }),
        );
      }
      cluster.runFor(READ_MS);
      return nodes;
    };
    let nodes = await deploy(OLD);
    await cluster.settle(nodes[0]!.member.rotateKey({ revoke: true, key: NEW.bytes }));
    for (const key of [R1, R2, OLD, OLD]) {
      for (const { member } of nodes) await cluster.settle(member.close());
      nodes = await deploy(key);
      for (const node of nodes) assertRing(node, key === OLD ? NEW : key);
    }
    await cluster.close();
  }
});

test('the golden state of format 2.2 is what a member saves and opens', async () => {
  const cluster = new KeyCluster();
  const [before, sample] = ['2.1', '2.2'].map((version) =>
    readFileSync(`test/golden/key-file-${version}-state.txt`, 'utf8').replaceAll('\r', ''),
  );
  const files = diskWith(listOf(R1));
  files.set(STATE, before!);
  const seed = await cluster.start([R1]);
  const { member } = await cluster.start([], { files, seed });
  await cluster.settle(member.close());
  const undated = (text?: string | null) => text?.replace(/ \d{13}/, '');
  assert.equal(undated(files.get(STATE)), undated(sample));
  files.set(STATE, sample!);
  files.set(KEY_FILE, listOf(OLD));
  assertRing(await cluster.start([], { files }), NEW);
  await cluster.close();
});

test("a text that replaces a member's own file is never overwritten, even if it is invalid", async () => {
  for (const text of [listOf(OLD), 'half a key']) {
    const cluster = new KeyCluster();
    const files = new MemoryFiles();
    const { member } = await cluster.start([OLD], { files });
    await cluster.settle(member.rotateKey({ revoke: true, key: NEW.bytes }));
    cluster.runFor(100);
    files.set(KEY_FILE, text);
    await cluster.settle(member.close());
    assert.equal(files.get(KEY_FILE), text);
    files.set(KEY_FILE, listOf(OLD));
    assertRing(await cluster.start([], { files }), NEW);
    await cluster.close();
  }
});

test("the steps may be taken in the lines of a member's own file", async () => {
  const cluster = new KeyCluster();
  const files = new MemoryFiles();
  const node = await cluster.start([OLD], { files });
  cluster.runFor(100);
  files.set(KEY_FILE, `${files.get(KEY_FILE)}${listOf(NEW)}\n`);
  cluster.runFor(READ_MS);
  assertRing(node, OLD, NEW);
  files.set(KEY_FILE, files.get(KEY_FILE)!.replace(/^(hex:.*\n)(hex:.*\n)/m, '$2$1'));
  cluster.runFor(10_000);
  assertRing(node, NEW);
  await cluster.settle(node.member.close());
  assertRing(await cluster.start([OLD], { files }), NEW);
  await cluster.close();
});

slow('members that share a file take none of each other’s saves for an order', async () => {
  const cluster = new KeyCluster();
  const files = new MemoryFiles();
  const seed = await cluster.start([OLD], { files });
  const nodes = [seed, await cluster.start([OLD], { files, seed })];
  for (const { member } of [...nodes, ...nodes]) {
    const { fingerprint } = await cluster.settle(member.rotateKey({ revoke: false }));
    cluster.runFor(3 * READ_MS);
    assert.deepEqual(nodes.map(ringOf), [[fingerprint], [fingerprint]]);
  }
  assert.deepEqual(
    nodes.flatMap(({ warnings }) => warnings),
    [],
  );
  await cluster.start([OLD], { seed });
  await cluster.close();
});

test('a key file of format 1 wins over a configured key that it does not know, with a warning', async () => {
  const cluster = new KeyCluster();
  const files = diskWith(
    `networkdb-keys 1\nrotation 3 removed ${R1.fingerprint} -\n${listOf(R1)}\nadmits ${listOf(NEW)}\n`,
  );
  for (let start = 0; start < 2; start += 1) {
    const node = await cluster.start([OLD], { files });
    cluster.runFor(READ_MS);
    assertRing(node, R1);
    assert.equal(countOf(node.warnings, /in encryption.keys is not used/), 1);
    await cluster.settle(node.member.close());
  }
  assertRing(await cluster.start([keyOf(9)], { files }), keyOf(9));
  await cluster.close();
});

test('a key after a semicolon is refused, and a comment there is not', async () => {
  const cluster = new KeyCluster();
  await assert.rejects(cluster.start([], { files: diskWith(`${listOf(OLD)}; ${listOf(NEW)}`) }), {
    code: 'ERR_FILE',
    message: /line 1 has a key after a semicolon/,
  });
  assertRing(
    await cluster.start([], { files: diskWith(`${listOf(OLD)} ; in use\n;${listOf(NEW)}`) }),
    OLD,
  );
  await cluster.close();
});

slow(
  'a key that leaves one file leaves only that member, and returns when the file is corrected',
  async () => {
    const cluster = new KeyCluster();
    const { nodes, type } = await typedTrio(cluster, OLD, NEW);
    type(1, OLD);
    cluster.runFor(60_000);
    assert.deepEqual(
      nodes.map((node) => ringOf(node).length),
      [1, 2, 2],
    );
    type(1, OLD, NEW);
    cluster.runFor(2 * READ_MS);
    for (const node of nodes) assertRing(node, OLD, NEW);
    await cluster.close();
  },
);

slow('an outdated list that arrives right after step 3 is not obeyed', async () => {
  const cluster = new KeyCluster();
  // The members have started in step 2, so they have not revoked the old key.
  const { nodes, type } = await typedTrio(cluster, NEW, OLD);
  type(3, NEW);
  type(1, OLD, NEW);
  for (let round = 0; round < 30; round += 1) {
    for (const node of nodes) assertRing(node, NEW);
    cluster.runFor(1000);
  }
  assert.equal(countOf(nodes[0]!.warnings, /its first key, \w+, is revoked/), 1);
  await cluster.close();
});
