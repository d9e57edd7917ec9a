import assert from 'node:assert/strict';

import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { KeyNode } from '../../support/key-cluster.ts';
import { assertRing, KEY_FILE, KeyCluster, listOf } from '../../support/key-cluster.ts';
import { NEW, OLD } from '../../support/key-events.ts';
import { slow } from '../../support/slow.ts';

/* A member restarts while step 2 waits for another, and has then finished the change alone. See docs/run/keys.md. */

const READ_MS = 3000;
const STEP_2 = listOf(NEW, OLD);
const STEP_3 = listOf(NEW);

interface Scene {
  readonly cluster: KeyCluster;
  /** The member that keeps running. */
  readonly seed: KeyNode;
  /** The member that restarts, and its disk. */
  readonly node: KeyNode;
  readonly files: MemoryFiles;
  /** The member that has only the old key. */
  readonly holder: KeyNode;
}

/** Two members wait at step 2 for a third. */
async function waitAtStep2({ isRotated }: { isRotated: boolean }): Promise<Scene> {
  const cluster = new KeyCluster();
  const [seedFiles, files] = [new MemoryFiles(), new MemoryFiles()];
  const edit = (text: string): void => {
    for (const disk of [seedFiles, files]) disk.set(KEY_FILE, text);
    cluster.runFor(READ_MS);
  };
  edit(listOf(OLD));
  const seed = await cluster.start([], { files: seedFiles });
  const node = await cluster.start([], { files, seed });
  const holder = await cluster.start([OLD], { seed });
  if (isRotated) await cluster.settle(seed.member.rotateKey({ revoke: false }));
  cluster.runFor(READ_MS);
  edit(listOf(OLD, NEW));
  edit(STEP_2);
  return { cluster, seed, node, files, holder };
}

async function restartAfterUnheardStep3({ cluster, files, node }: Scene): Promise<KeyNode> {
  await cluster.settle(node.member.leave());
  cluster.loses = ({ from }) => from === node.host;
  files.set(KEY_FILE, STEP_3);
  cluster.runFor(READ_MS);
  await cluster.settle(node.member.close());
  const restarted = await cluster.start([], { files });
  // Time to look up the seeds. A join that begins before the first timer still has the rotated key.
  cluster.runFor(10);
  return restarted;
}

async function restartAndStayAlone({ cluster, files, node }: Scene): Promise<KeyNode> {
  await cluster.settle(node.member.leave());
  await cluster.settle(node.member.close());
  const restarted = await cluster.start([], { files });
  cluster.runFor(10_000);
  return restarted;
}

for (const [how, restart] of [
  ['stopped before its step 3 was heard', restartAfterUnheardStep3],
  ['ran alone after a restart at step 2', restartAndStayAlone],
] as const) {
  for (const isRotated of [true, false]) {
    const key = isRotated ? 'a rotated key' : 'the old key';
    slow(`a member that ${how} joins while step 2 waits under ${key}`, async () => {
      const scene = await waitAtStep2({ isRotated });
      const { cluster, holder, seed } = scene;
      const restarted = await restart(scene);
      await cluster.settle(restarted.member.join([seed.host]));
      cluster.runFor(30_000);
      for (const each of [seed, restarted]) assertRing(each, NEW);
      await assert.rejects(cluster.settle(holder.member.join([seed.host])));
      await cluster.close();
    });
  }
}

slow(
  'a process whose file has only the new key joins while step 2 waits under a rotated key',
  async () => {
    const { cluster, seed } = await waitAtStep2({ isRotated: true });
    const files = new MemoryFiles();
    files.set(KEY_FILE, STEP_3);
    await assert.doesNotReject(cluster.start([], { files, seed }));
    await cluster.close();
  },
);
