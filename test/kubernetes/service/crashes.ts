import assert from 'node:assert/strict';

import { until } from '../../interop/system/until.ts';
import { LIMIT_MS } from '../sandbox/programs.ts';
import type { Stage } from '../stage.ts';
import type { Pod } from './shop.ts';
import { pods, Shop } from './shop.ts';

/* A release passes its health check, and crashes 20 s later. The manifests keep their `minReadySeconds` here. */

const IMAGE = 'shop:crashing';
const TITLE = 'a release that crashes 20 s after its first check, undone';
/** This many lives of 20 s, with the pauses between them, outlast `minReadySeconds`. */
const CRASHES = 3;

/** Only the old pods have the settings, so the rollout must stop none of them. */
export async function crashingDeployment(stage: Stage): Promise<void> {
  await play(stage, 'deployment', 3);
}

/** A StatefulSet stops one pod to make room for the first new one. */
export async function crashingStatefulset(stage: Stage): Promise<void> {
  await play(stage, 'statefulset', 2);
}

async function play(
  stage: Stage,
  kind: 'deployment' | 'statefulset',
  staying: number,
): Promise<void> {
  const shop = await Shop.start(stage, kind, { keepsPace: true });
  await shop.change(TITLE, 'crash', () => rollOutAndUndo(shop, staying));
}

/** @param staying - how many old pods must run until the undo */
async function rollOutAndUndo(shop: Shop, staying: number): Promise<void> {
  await shop.beginRelease(IMAGE, {});
  let all: readonly Pod[] = [];
  let hasServed = false;
  const hasCrashed = async (): Promise<boolean> => {
    all = await pods();
    assert.ok(all.filter(isOld).length >= staying, 'the rollout has gone on');
    const fresh = all.filter(isBroken).flatMap(({ status }) => status.containerStatuses ?? []);
    hasServed ||= fresh.some(({ ready }) => ready);
    return fresh.some(({ restartCount }) => restartCount >= CRASHES);
  };
  const describe = () => all.map(({ status }) => status);
  await until('a new pod to crash again and again', hasCrashed, LIMIT_MS, describe, 500);
  assert.ok(hasServed, 'the release has never passed its check');
  await shop.undo('shop:1');
}

function isBroken({ spec }: Pod): boolean {
  return spec.containers[0]?.image === IMAGE;
}

function isOld(pod: Pod): boolean {
  return !isBroken(pod) && pod.metadata.deletionTimestamp === undefined;
}
