import { setTimeout as delay } from 'node:timers/promises';

import type { Fleet } from '../service/fleet.ts';
import type { Side } from '../service/messages.ts';

/** The code that a side runs, and the code that it upgrades from and rolls back to. */
export interface Versions {
  readonly current: Side;
  readonly previous: Side;
}

export interface Event {
  readonly name: string;
  readonly play: (fleet: Fleet, versions: Versions) => Promise<unknown>;
}

const CALM_MS = 15_000;
/** Long enough for the others to declare the replica failed. */
const FREEZE_MS = 12_000;
/** The load balancer takes a replica back this long after it runs again. */
const HEALTH_CHECK_MS = 1_000;
const AFTERMATH_MS = 4_000;

/** The events in the order in which they happen to one service. */
export const EVENTS: readonly Event[] = [
  { name: 'upgrade', play: (fleet, { current }) => fleet.deploy(current) },
  { name: 'calm', play: () => delay(CALM_MS) },
  { name: 'deploy', play: (fleet) => fleet.deploy() },
  { name: 'scale', play: scale },
  { name: 'kill', play: kill },
  { name: 'freeze', play: freeze },
  { name: 'key', play: changeKey },
  { name: 'rollback', play: (fleet, { previous }) => fleet.deploy(previous) },
];

/** An upper bound: each event replaces a replica at most once, and all are started once before. */
export function machinesFor(events: readonly Event[], replicas: number): number {
  return (events.length + 1) * replicas;
}

/**
 * Stops all workers and then a web replica, and starts them again. That replica must hand its tables over to a member
 * that is writing. In a deploy it can choose a worker, whose tables usually equal its own.
 */
async function scale(fleet: Fleet): Promise<void> {
  for (const replica of [...fleet.workers, fleet.serving[0]!]) await fleet.remove(replica);
  await fleet.complete();
}

/** Kills a web replica in the middle of its requests, and replaces it. */
async function kill(fleet: Fleet): Promise<void> {
  const victim = fleet.serving.shift()!;
  victim.isSick = true;
  victim.child.kill();
  await fleet.add();
  await delay(AFTERMATH_MS);
}

async function freeze(fleet: Fleet): Promise<void> {
  const victim = fleet.serving[0]!;
  victim.isSick = true;
  victim.child.kill('SIGSTOP');
  await delay(FREEZE_MS);
  victim.child.kill('SIGCONT');
  await delay(HEALTH_CHECK_MS);
  victim.isSick = false;
  await delay(AFTERMATH_MS);
}

/** The new replica has only the new key, so its start shows that the change has worked. */
async function changeKey(fleet: Fleet): Promise<void> {
  await fleet.changeKey();
  await fleet.add();
  await fleet.remove(fleet.serving[0]!);
}
