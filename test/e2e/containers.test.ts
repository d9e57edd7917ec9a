import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';

import { Child } from '../../testkit/child.ts';
import type { Machine } from '../../testkit/system/namespaces.ts';
import { createMachines } from '../../testkit/system/namespaces.ts';
import { missing } from '../../testkit/system/needs.ts';
import { slow } from '../support/slow.ts';

/*
 * Real processes with no option set, each in a network namespace of its own, as containers are. They read this kernel's
 * boot id. One that stands for another machine sees another, in a mount namespace of its own.
 */

const [lacking] = missing(['root', 'ip', 'nsenter', 'unshare']);
const NEEDS = { skip: lacking ?? false };
const LIMIT_MS = 90_000;
const COMMAND = join(import.meta.dirname, '../../src/tools/cli/networkdb.ts');

/** Each order is a plan to write, or null. It answers with the tenant's plan, the holders, and its warnings of copies. */
const PROGRAM = `
  import { joinCluster, utf8 } from ${JSON.stringify(import.meta.resolve('../../src/index.ts'))};
  const { db } = await joinCluster('hosts', { nodeName: process.argv[1] });
  const warnings = [];
  db.on('warning', ({ code }) => /COPY|LOST/.test(code) && warnings.push(code));
  process.on('message', async ({ plan }) => {
    const network = await db.joinNetwork('tenant');
    const settings = network.table('settings', utf8(), { lifetime: 'network' });
    if (plan !== null) settings.set('plan', plan);
    const { holders } = plan === null ? { holders: [] } : await network.flush();
    process.send({ plan: settings.get('plan'), holders, warnings });
  });
  console.log('ready');`;

type Pod = Child<{ plan: string | null }, { plan: string; holders: string[]; warnings: string[] }>;

/** Starts a pod for each name. Those whose name starts with `b` are on the other machine. */
async function startPods(t: TestContext, names: readonly string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'networkdb-containers-'));
  const undos: (() => unknown)[] = [() => rmSync(folder, { recursive: true })];
  t.after(async () => {
    for (const undo of undos.reverse()) await undo();
  });
  const containers = createMachines({ defer: (undo) => undos.push(undo) }, names.length);
  const [first] = containers as [Machine];
  const bootId = join(folder, 'boot_id');
  writeFileSync(bootId, '00000000-0000-4000-8000-00000000000b\n');
  const mount = 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"';
  const env = ['env', `CLUSTER_KEYS=${'ab'.repeat(32)}`, `NETWORKDB_SEEDS=${first.host}`];
  const node = [...env, 'NETWORKDB_MACHINE=', process.execPath];
  const pods: Pod[] = [];
  for (const [at, name] of names.entries()) {
    const machine = name.startsWith('b') ? ['unshare', '--mount', 'sh', '-c', mount, bootId] : [];
    const command = [...machine, ...node, '--input-type=module', '-e', PROGRAM, name];
    const pod: Pod = new Child(containers[at]!.inside(command), { messages: 'ipc' });
    undos.push(() => pod.stop('SIGKILL'));
    await pod.prints(/^ready$/m, LIMIT_MS);
    pods.push(pod);
  }
  const machines = async (): Promise<string[][]> => {
    const status = new Child(first.inside([...node, COMMAND, 'status', '--json']));
    await status.ended(LIMIT_MS);
    const result = JSON.parse(status.output) as { machines: { members: string[] }[] };
    return result.machines.map(({ members }) => members);
  };
  return { containers, machines, pods };
}

const tell = (pod: Pod | undefined, plan: string | null) => pod!.ask({ plan }, undefined, LIMIT_MS);

slow('a confirmed write outlasts a machine with two containers', NEEDS, async (t) => {
  const { containers, machines, pods } = await startPods(t, ['a1', 'a2', 'b1']);
  assert.deepEqual(await machines(), [['a1', 'a2'], ['b1']]);
  assert.deepEqual(await tell(pods[0], 'gold'), { plan: 'gold', holders: ['b1'], warnings: [] });
  for (const at of [0, 1]) containers[at]!.unplug();
  await Promise.all(pods.slice(0, 2).map((pod) => pod.stop('SIGKILL')));
  assert.equal((await tell(pods[2], null)).plan, 'gold');
});

slow('containers on one machine keep a second copy, and do not warn', NEEDS, async (t) => {
  const { machines, pods } = await startPods(t, ['a1', 'a2', 'a3']);
  assert.deepEqual(await tell(pods[0], 'gold'), { plan: 'gold', holders: ['a2'], warnings: [] });
  assert.deepEqual(await machines(), [['a1', 'a2', 'a3']]);
  assert.deepEqual((await tell(pods[0], 'silver')).warnings, []);
});
