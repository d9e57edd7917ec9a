import assert from 'node:assert/strict';

import { kubectl } from '../sandbox/control-plane.ts';
import type { Stage } from '../stage.ts';
import { IdleTenants } from './idle-tenants.ts';
import type { Pod } from './shop.ts';
import { pods, Shop } from './shop.ts';

/*
 * The Deployment as it is shipped has four pods, so two share one of the three nodes. These nodes share a kernel, and
 * so its boot id. That shows first that real pods read it, and then the manual's cure for such clones.
 */

const MACHINE = {
  name: 'NETWORKDB_MACHINE',
  valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } },
};

export async function machines(stage: Stage): Promise<void> {
  const shop = await Shop.start(stage, 'deployment', { keepsSize: true });
  await stage.step('with no option, the pods of one kernel are one machine', async () => {
    assert.deepEqual(await machinesInStatus(), namesOf([await pods()]));
  });
  await shop.change("a rollout that names each pod's node", 'orderly', async () => {
    const patch = {
      spec: { template: { spec: { containers: [{ name: 'shop', env: [MACHINE] }] } } },
    };
    await kubectl('patch', 'deployment/shop', '--patch', JSON.stringify(patch));
    await shop.settled();
  });
  const byNode = [...Map.groupBy(await pods(), ({ spec }) => spec.nodeName).values()];
  const crowded = byNode.find(({ length }) => length > 1)!;
  const tenants = new IdleTenants();
  await stage.step('each node is a machine, and idle tenants get a copy on another', async () => {
    assert.deepEqual(await machinesInStatus(), namesOf(byNode));
    const [neighbours] = namesOf([crowded]);
    for (const holders of await tenants.visit('first', undefined, crowded[0]))
      assert.ok(
        holders.some((name) => !neighbours!.includes(name)),
        `a flush has only the holders ${holders.join(', ')}`,
      );
  });
  await shop.change('the node with two pods loses power', 'crash', async () => {
    const node = shop.nodeOf(crowded[0]!);
    await node.losePower();
    await node.untilReady(false);
    await node.boot();
    await Promise.all(crowded.map((pod) => shop.untilRestarted(pod)));
  });
  await stage.step('every tenant has its plan', () => tenants.visit('second'));
}

/** The names of the members on each machine, in order. A finding does not matter here. */
async function machinesInStatus(): Promise<string[][]> {
  const [pod] = await pods();
  const output = await kubectl(
    'exec',
    pod!.metadata.name,
    '--',
    'networkdb',
    'status',
    '--json',
  ).catch((error: unknown) => (error as { output: string }).output);
  const status = JSON.parse(output) as { machines: { members: string[] }[] };
  return inOrder(status.machines.map(({ members }) => members));
}

function namesOf(groups: readonly (readonly Pod[])[]): string[][] {
  return inOrder(groups.map((group) => group.map(({ metadata }) => metadata.name)));
}

function inOrder(groups: readonly string[][]): string[][] {
  return groups.map((names) => names.toSorted()).sort((a, b) => (a.join() < b.join() ? -1 : 1));
}
