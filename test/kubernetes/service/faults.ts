import assert from 'node:assert/strict';

import { Child } from '../../../testkit/child.ts';
import { until } from '../../interop/system/until.ts';
import type { Node } from '../sandbox/cluster.ts';
import { kubectl } from '../sandbox/control-plane.ts';
import { LIMIT_MS } from '../sandbox/programs.ts';
import type { Pod, Shop } from './shop.ts';
import { askOps, pods, uidOf } from './shop.ts';

/* What goes wrong with DNS and nodes. A rollout or a drain may stall, and must go on once the cause is gone. */

export async function rollOutWithoutDns(shop: Shop): Promise<void> {
  await shop.cluster.dns.kill();
  await untilRolloutStalls(shop, /the lookup of shop-members failed/);
  await shop.cluster.dns.start();
  await shop.settled();
}

/** Drains a node of three replicas, and leaves it cordoned and empty. */
export async function drain(shop: Shop, node: Node): Promise<void> {
  await kubectl(...drainCommand(node));
  await shop.settled();
  assert.ok((await pods()).every(({ spec }) => spec.nodeName !== node.name));
}

/** @param node - must be drained: a pod there would have the tables for the new one */
export async function rollOutOntoCutOffNode(shop: Shop, node: Node): Promise<void> {
  const others = shop.cluster.nodes.filter((other) => other !== node).map(({ name }) => name);
  await node.cutOff();
  await kubectl('cordon', ...others);
  await kubectl('uncordon', node.name);
  await untilRolloutStalls(shop, /the seed \S+ has not answered.*delete its pod/);
  await kubectl('uncordon', ...others);
  await node.mend();
  await shop.settled();
}

/** The disruption budget must hold the drain until the operator has added a replica. */
export async function drainOnlyReplica(shop: Shop): Promise<void> {
  const [only] = await pods();
  const node = shop.nodeOf(only!);
  const command = new Child(['kubectl', ...drainCommand(node)]);
  try {
    await command.prints(/would violate the pod's disruption budget/, LIMIT_MS);
    assert.deepEqual((await pods()).map(uidOf), [uidOf(only!)]);
    await shop.scale(2);
    await command.prints(/drained/, LIMIT_MS);
  } finally {
    await command.stop();
  }
  await shop.settled();
  await shop.scale(1);
  await kubectl('uncordon', node.name);
}

/** The node stays off until Kubernetes has noticed, and the two other replicas must go on confirming settings. */
export async function loseNode(shop: Shop): Promise<void> {
  const all = await pods();
  const isAlone = (pod: Pod): boolean =>
    all.every((other) => other === pod || other.spec.nodeName !== pod.spec.nodeName);
  const victim = all.find(isAlone)!;
  const node = shop.nodeOf(victim);
  await node.losePower();
  await node.untilReady(false);
  for (const { status } of all.filter((pod) => pod !== victim)) {
    const answer = await fetch(`http://${status.podIP}:3000/while-a-node-is-off`, {
      method: 'PUT',
      body: 'on',
    });
    assert.equal(`${answer.status} ${await answer.text()}`, '200 on');
  }
  await node.boot();
  await shop.untilRestarted(victim);
}

/**
 * Begins a rollout, and waits until its first pod has warned twice, and so has outlasted `dns.cacheMs`.
 */
async function untilRolloutStalls(shop: Shop, reason: RegExp): Promise<void> {
  const old = (await pods()).map(uidOf);
  await shop.beginRollout();
  let metrics = '';
  const stalled = async (): Promise<Pod | false> => {
    const fresh = (await pods()).find((pod) => !old.includes(uidOf(pod)));
    if (fresh?.status.podIP === undefined) return false;
    metrics = await askOps(fresh, 'metrics').catch(() => '');
    assert.doesNotMatch(
      metrics,
      /^networkdb_joining 0$/m,
      'the new pod is ready without the tables',
    );
    return /\{code="WARN_JOINING"\} [2-9]/.test(metrics) && fresh;
  };
  const pod = await until('the rollout to stall', stalled, LIMIT_MS, () => metrics, 1_000);
  assert.match(await askOps(pod, 'ready'), reason);
  assert.match(await kubectl('logs', pod.metadata.name), reason);
  // A StatefulSet has stopped one pod to make room for the new one.
  assert.ok((await pods()).filter((each) => old.includes(uidOf(each))).length >= old.length - 1);
}

function drainCommand({ name }: Node): string[] {
  return ['drain', name, '--delete-emptydir-data', `--timeout=${LIMIT_MS}ms`];
}
