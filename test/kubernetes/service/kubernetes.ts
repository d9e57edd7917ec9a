import type { Stage } from '../stage.ts';
import {
  drain,
  drainOnlyReplica,
  loseNode,
  rollOutOntoCutOffNode,
  rollOutWithoutDns,
} from './faults.ts';
import { MOST_REPLICAS, pods, Shop } from './shop.ts';

/* What each kind of workload goes through. */

export async function deployment(stage: Stage): Promise<void> {
  const shop = await Shop.start(stage, 'deployment');
  const { change } = shop;
  await change('a rollout during a DNS outage', 'orderly', () => rollOutWithoutDns(shop));
  await stage.step('status through a port forward', () => shop.askFromOutside(stage));
  if (stage.isShort) return;
  await shop.assertSpread();
  await playNodeFaults(shop);
  await change('a rollout of three, undone at once', 'orderly', () => shop.rollOutAndUndo());
  for (const count of [MOST_REPLICAS, 1])
    await change(`scaling to ${count}`, 'orderly', () => shop.scale(count));
  await change('a rollout of one, undone at once', 'orderly', () => shop.rollOutAndUndo());
  await change('a rollout of one', 'orderly', () => shop.rollOut());
  await change('a drain with one replica', 'orderly', () => drainOnlyReplica(shop));
  await change('scaling to 3', 'orderly', () => shop.scale(3));
  await change('a forced delete', 'crash', () => shop.deleteByForce());
  await change('a killed process', 'crash', () => shop.kill());
  await shop.changeKey();
}

export async function statefulset(stage: Stage): Promise<void> {
  const shop = await Shop.start(stage, 'statefulset');
  const { change } = shop;
  await change('a rollout during a DNS outage', 'orderly', () => rollOutWithoutDns(shop));
  if (stage.isShort) return;
  await playNodeFaults(shop);
  await change('a rollout of three, undone at once', 'orderly', () => shop.rollOutAndUndo());
  for (const count of [MOST_REPLICAS, 1])
    await change(`scaling to ${count}`, 'orderly', () => shop.scale(count));
  // A StatefulSet stops a pod before it starts the next one of that name.
  await change('a rollout of one, undone at once', 'outage', () => shop.rollOutAndUndo());
  await change('scaling to 3', 'orderly', () => shop.scale(3));
  await change('scaling to 0 and back', 'outage', () => shop.scale(0).then(() => shop.scale(3)));
  await change('a forced delete', 'crash', () => shop.deleteByForce());
  await change('a killed process', 'crash', () => shop.kill());
  await shop.changeKey();
}

/** The faults of single nodes, with three replicas. */
async function playNodeFaults(shop: Shop): Promise<void> {
  const { change } = shop;
  await change('a node that loses power', 'crash', () => loseNode(shop));
  const node = shop.nodeOf((await pods())[0]!);
  await change('a drain with three replicas', 'orderly', () => drain(shop, node));
  await change('a rollout onto a node that is cut off', 'orderly', () =>
    rollOutOntoCutOffNode(shop, node),
  );
}
