import type { SimulateOptions } from '../../../src/simulator/index.ts';
import { losing } from '../../framework/loss.ts';
import type { Fleet } from './fleet.ts';
import { startForger } from './forger.ts';
import { recordKeys } from './key-steps.ts';
import { CALM_KINDS } from './script.ts';
import type { Plan, Settings } from './settings.ts';
import { take } from './steps.ts';

/* The first part of a run: a cluster forms, and works under random faults. */

const FORM_MS = 300;
const MAX_VIRTUAL_MS = 4 * 3_600_000;

/** The world of a run, with all checkers on. */
export function simulationOf(settings: Settings): SimulateOptions {
  const { seed, lossRate, duplicateRate, reorderRate, jitterMs, latencyMs } = settings;
  const delays = { reorderRate, jitterMs, latencyMs, reorderMs: 40 };
  const network = { ...losing(lossRate), duplicateRate, ...delays };
  return { seed, checks: true, network, maxVirtualMs: MAX_VIRTUAL_MS };
}

/** Forms the cluster, and takes the steps that need no calm. */
export async function playFaults(fleet: Fleet, plan: Plan): Promise<void> {
  await form(fleet);
  if (fleet.has('brokenPath')) fleet.breakPath();
  for (const step of plan.steps) if (!CALM_KINDS.includes(step.kind)) await take(fleet, step);
}

async function form(fleet: Fleet): Promise<void> {
  const { settings, world } = fleet;
  world.network.refusesLinks = fleet.has('noLinks');
  recordKeys(fleet);
  for (let i = 0; i < settings.nodes; i += 1) fleet.begin(fleet.join(await fleet.start()));
  if (fleet.has('forge')) startForger(fleet);
  await world.sleep(FORM_MS);
  if (!settings.isJoinedAtStart) return;
  for (const [i, instance] of fleet.instances.entries()) {
    for (const network of fleet.networks)
      fleet.enter(instance, network, (i + settings.seed) * 3_571);
  }
  await world.sleep(FORM_MS);
}
