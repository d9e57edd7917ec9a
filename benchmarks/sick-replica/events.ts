import { setTimeout as delay } from 'node:timers/promises';

import type { Conditions, Fleet, Replica } from '../service/fleet.ts';

/** Something that happens to a service of three replicas. */
export interface Event extends Conditions {
  /** For `--rows`. */
  readonly name: string;
  readonly title: string;
  readonly play: (fleet: Fleet) => Promise<unknown>;
  /** Requests count for this long after `play` has ended. */
  readonly afterMs: number;
  /** Requests a second, if not the usual number. */
  readonly rate?: number;
}

export const EVENTS: readonly Event[] = [
  { name: 'nothing', title: 'nothing', play: () => Promise.resolve(), afterMs: 10_000 },
  { name: 'kill', title: 'a kill', play: kill, afterMs: 10_000 },
  ...underBothNames({
    name: 'restart',
    title: 'a kill and a restart',
    play: restarts(1),
    afterMs: 10_500,
  }),
  ...underBothNames({
    name: 'crash-loop',
    title: 'eight crashes in a loop',
    play: restarts(8),
    afterMs: 12_000,
  }),
  { name: 'freeze-5', title: 'a freeze of 5 s', play: freezes([5_000]), afterMs: 5_000 },
  { name: 'freeze-60', title: 'a freeze of 60 s', play: freezes([60_000]), afterMs: 8_000 },
  {
    name: 'freeze-thrice',
    title: 'freezes of 15, 20 and 30 s',
    play: freezes([15_000, 20_000, 30_000], 5_000),
    afterMs: 0,
  },
  {
    name: 'stutter',
    title: 'one runs for 0.1 s in every 0.9 s',
    play: freezes(Array<number>(33).fill(800), 100),
    afterMs: 0,
  },
  { name: 'vanish', title: 'a machine vanishes', play: vanish, afterMs: 15_000 },
  {
    name: 'vanish-busy',
    title: 'the same, and all block 250 ms a second',
    play: vanish,
    afterMs: 15_000,
    blockMs: 250,
  },
  { name: 'deploy', title: 'a rolling deploy', play: (fleet) => fleet.deploy(), afterMs: 5_000 },
  { name: 'deploy-by-kill', title: 'a deploy that kills', play: deployByKill, afterMs: 25_000 },
  {
    name: 'deploy-then-hang',
    title: 'a deploy, then a freeze of 30 s',
    play: (fleet) => fleet.deploy().then(() => freezes([30_000])(fleet)),
    afterMs: 0,
  },
  { name: 'scale', title: 'scaling to 8, then to 2', play: scale, afterMs: 10_000 },
  {
    name: 'scale-starved',
    title: 'the same on 0.1 cores each, with key rotations',
    play: scaleWithRotations,
    afterMs: 0,
    cores: 0.1,
    // At the usual rate, the two replicas that remain would be short of processor time for good.
    rate: 15,
  },
];

function underBothNames(event: Event): Event[] {
  const name = `${event.name}-same-name`;
  return [event, { ...event, name, title: 'the same, under one name', keepsNames: true }];
}

async function kill(fleet: Fleet): Promise<void> {
  (await fleet.victim()).child.kill();
}

async function vanish(fleet: Fleet): Promise<void> {
  const { child, machine } = await fleet.victim();
  machine.unplug();
  child.kill();
}

function restarts(count: number): Event['play'] {
  return async (fleet) => {
    let replica: Replica = await fleet.victim();
    for (let done = 0; done < count; done += 1) {
      replica = await fleet.restart(replica);
      await delay(1_500);
    }
  };
}

/** @param runMs - how long the replica runs after each freeze */
function freezes(lengthsMs: readonly number[], runMs = 0): Event['play'] {
  return async (fleet) => {
    const { child } = await fleet.victim();
    for (const lengthMs of lengthsMs) {
      child.kill('SIGSTOP');
      await delay(lengthMs);
      child.kill('SIGCONT');
      await delay(runMs);
    }
  };
}

/** As when SIGTERM does not reach the service. */
async function deployByKill(fleet: Fleet): Promise<void> {
  for (const old of [...fleet.serving]) {
    await fleet.add();
    await fleet.victim(old);
    await old.child.stop('SIGKILL');
    old.machine.unplug();
    await delay(3_000);
  }
}

async function scale(fleet: Fleet): Promise<void> {
  await Promise.all(Array.from({ length: 5 }, () => fleet.add()));
  await delay(5_000);
  await Promise.all(fleet.serving.slice(2).map((replica) => fleet.remove(replica)));
}

/** A rotation begins 3 s after the last one has ended, until 20 s after the scaling. */
async function scaleWithRotations(fleet: Fleet): Promise<void> {
  const { child } = fleet.serving[0]!;
  const rotate = (): void => child.send({ kind: 'rotate' });
  child.onMessage(({ kind }) => kind === 'done' && setTimeout(rotate, 3_000).unref());
  rotate();
  await scale(fleet);
  await delay(20_000);
}
