import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';

import { keyFile, networkdb } from '../system/command.ts';
import type { RemoteMember } from '../system/member.ts';
import type { Scenario } from '../system/scenario.ts';
import { until } from '../system/until.ts';
import {
  allEqual,
  assertNobodyFailed,
  fact,
  RING_KEY,
  startCluster,
  suspicions,
} from './cluster.ts';

/*
 * Member processes on machines with network faults. No healthy member may fail, and all members must
 * converge after the network heals.
 */

const MODES = ['protobuf', 'memberlist'];
/** Host requirements for fault injection. */
export const FAULT_NEEDS: readonly string[] = ['ip', 'iptables', 'nsenter', 'root', 'statistic'];
const COUNT = 5;
const HEAL_LIMIT_MS = 90_000;
const FAIL_LIMIT_MS = 60_000;

/** Writes a key at each member once a second for `ms`. @returns the number of keys written */
async function writeFor(members: readonly RemoteMember[], ms: number): Promise<number> {
  const end = performance.now() + ms;
  let rounds = 0;
  while (performance.now() < end) {
    await Promise.all(members.map((each) => each.set(fact(`${each.name}-${rounds}`), 'x')));
    rounds += 1;
    await pause(1_000);
  }
  return rounds * members.length;
}

async function loses(member: RemoteMember, name: string): Promise<void> {
  const look = async (): Promise<boolean> => !(await member.state()).members.includes(name);
  await until(`${member.name} declares ${name} failed`, look, FAIL_LIMIT_MS);
}

const loss: Scenario = {
  peer: 'ours',
  name: 'a fifth of all packets is lost for 30 s: nobody fails, all converge',
  modes: MODES,
  needs: FAULT_NEEDS,
  run: async (context) => {
    const cluster = await startCluster(context, COUNT);
    for (const machine of cluster.machines) await machine.lose(0.2);
    const written = await writeFor(cluster.members, 30_000);
    for (const machine of cluster.machines) await machine.heal();
    const { tookMs } = await allEqual(cluster, COUNT + written, HEAL_LIMIT_MS);
    await assertNobodyFailed(cluster.members);
    const doubts = await suspicions(cluster.members);
    context.log(`${written} writes, ${doubts} suspicions refuted, converged in ${tookMs} ms`);
  },
};

const oneWay: Scenario = {
  peer: 'ours',
  name: 'one member does not hear another for 30 s: the others vouch for both',
  modes: MODES,
  needs: FAULT_NEEDS,
  run: async (context) => {
    const cluster = await startCluster(context, COUNT);
    const [first, second] = cluster.machines;
    await first!.dropFrom(second!);
    const written = await writeFor(cluster.members, 30_000);
    const { tookMs } = await allEqual(cluster, COUNT + written, HEAL_LIMIT_MS);
    await assertNobodyFailed(cluster.members);
    context.log(`${written} writes, converged in ${tookMs} ms with the link still cut`);
  },
};

const deaf: Scenario = {
  peer: 'ours',
  name: 'one member hears nobody for 45 s and accuses all: only it is lost, and it returns',
  modes: MODES,
  needs: FAULT_NEEDS,
  run: async (context) => {
    const cluster = await startCluster(context, COUNT);
    const [sick, ...well] = cluster.members;
    const [machine, ...others] = cluster.machines;
    for (const other of others) await machine!.dropFrom(other);
    const written = await writeFor(cluster.members, 45_000);
    await assertNobodyFailed(well);
    for (const each of well) await loses(each, sick!.name);
    await machine!.heal();
    const { tookMs } = await allEqual(cluster, COUNT + written, HEAL_LIMIT_MS);
    await assertNobodyFailed(well);
    context.log(`converged ${tookMs} ms after healing`);
  },
};

const diagnosis: Scenario = {
  peer: 'ours',
  name: 'UDP is blocked between two of five: networkdb reach and doctor name the pair',
  modes: MODES,
  needs: FAULT_NEEDS,
  run: async (context) => {
    const cluster = await startCluster(context, COUNT);
    const [first, second, third] = cluster.machines;
    const keys = keyFile(context, [RING_KEY]);
    const asked = ['--seed', `${first!.host}:7946`, '--key-file', keys];
    const healthy = await networkdb(context, third!, 'doctor', ...asked);
    assert.match(healthy.said, /5 members, 5 of them answered queries: nothing is wrong/);
    await first!.dropPacketsFrom(second!);
    await second!.dropPacketsFrom(first!);
    const reach = await networkdb(context, third!, 'reach', ...asked);
    assert.match(reach.said, /^m1 +m2 +no +both ways .*UDP blocked$/m);
    assert.match(reach.said, /10 pairs of 5 members, 1 with a fault/);
    const doctor = await networkdb(context, third!, 'doctor', ...asked);
    assert.match(doctor.said, /TCP works but UDP is blocked between m1 and m2\n +fix: /);
    assert.deepEqual([healthy.exitCode, reach.exitCode, doctor.exitCode], [0, 1, 1]);
    await assertNobodyFailed(cluster.members);
  },
};

const partition: Scenario = {
  peer: 'ours',
  name: 'two and three are apart for 60 s and both write: each side stays intact, all converge',
  modes: MODES,
  needs: FAULT_NEEDS,
  run: async (context) => {
    const cluster = await startCluster(context, COUNT);
    const split = 2;
    for (const left of cluster.machines.slice(0, split)) {
      for (const right of cluster.machines.slice(split)) {
        await left.dropFrom(right);
        await right.dropFrom(left);
      }
    }
    const [left, right] = [cluster.members.slice(0, split), cluster.members.slice(split)];
    const written = await writeFor(cluster.members, 60_000);
    for (const each of left) for (const other of right) await loses(each, other.name);
    for (const each of right) for (const other of left) await loses(each, other.name);
    await left[0]!.set(fact('shared'), 'left');
    await right[0]!.set(fact('shared'), 'right');
    await left[0]!.delete(fact('m1-0'));
    for (const side of [left, right]) await assertNobodyFailed(side);
    for (const machine of cluster.machines) await machine.heal();
    const { tookMs, state } = await allEqual(cluster, COUNT + written, HEAL_LIMIT_MS);
    const shared = state.entries.find(({ key }) => key === 'shared');
    const value = Buffer.from(shared?.value ?? '', 'hex').toString();
    assert.ok(value === 'left' || value === 'right');
    assert.ok(!state.entries.some(({ key }) => key === 'm1-0'));
    for (const side of [left, right]) await assertNobodyFailed(side);
    context.log(`${written} writes, converged ${tookMs} ms after healing; '${value}' won`);
  },
};

const stopped: Scenario = {
  peer: 'ours',
  name: 'a process is paused for 30 s: it fails, rejoins by itself, and blames nobody',
  modes: MODES,
  needs: FAULT_NEEDS,
  run: async (context) => {
    const cluster = await startCluster(context, COUNT);
    const [still, ...others] = cluster.members;
    still!.program.kill('SIGSTOP');
    const written = await writeFor(others, 30_000);
    for (const each of others) await loses(each, still!.name);
    still!.program.kill('SIGCONT');
    const { tookMs } = await allEqual(cluster, COUNT + written, HEAL_LIMIT_MS);
    await assertNobodyFailed(others);
    const { events } = await still!.state();
    assert.ok(!events.some((event) => event.startsWith('fail ')), events.join(', '));
    context.log(`converged ${tookMs} ms after it resumed`);
  },
};

/** All network fault scenarios. */
export const faultScenarios: readonly Scenario[] = [
  diagnosis,
  loss,
  oneWay,
  deaf,
  partition,
  stopped,
];
