import assert from 'node:assert/strict';

import { RemoteMember } from '../system/member.ts';
import type { EntryPlace, MemberState } from '../system/member-messages.ts';
import type { Machine } from '../../../testkit/system/namespaces.ts';
import { createMachines } from '../../../testkit/system/namespaces.ts';
import type { ScenarioContext } from '../system/scenario.ts';
import { until } from '../system/until.ts';

/*
 * Runs our members as processes, one per machine, and checks cluster-wide conditions.
 */

const NETWORK = 'prod';
const TABLE = 'facts';
/** The cluster's encryption key. */
export const RING_KEY: Uint8Array = new Uint8Array(32).fill(7);
const START_LIMIT_MS = 60_000;

/** A cluster, and the machines it runs on. */
export interface MachineCluster {
  readonly members: readonly RemoteMember[];
  readonly machines: readonly Machine[];
}

/** Returns the location of `key` in the test table. */
export function fact(key: string): EntryPlace {
  return { network: NETWORK, table: TABLE, key };
}

/** Starts a sealed cluster on the wire that the mode names; each member publishes its name. */
export async function startCluster(
  context: ScenarioContext,
  count: number,
): Promise<MachineCluster> {
  const wire = context.mode === 'memberlist' ? 'memberlist' : 'protobuf';
  const machines = createMachines(context, count);
  const keys = [Buffer.from(RING_KEY).toString('hex')];
  const members: RemoteMember[] = [];
  for (const [at, machine] of machines.entries()) {
    const setup = { wire, keys, nodeName: `m${at + 1}` } as const;
    const member = await RemoteMember.start(context, machine, setup);
    if (members[0] !== undefined) await member.join(members[0].address);
    await member.joinNetwork(NETWORK);
    await member.set(fact(member.name), `born ${member.name}`);
    members.push(member);
  }
  const cluster = { members, machines };
  await allEqual(cluster, count, START_LIMIT_MS);
  return cluster;
}

/**
 * Waits until all members know all members and hold the same entries.
 *
 * @param entries - the expected entry count
 * @returns the elapsed milliseconds and the common state
 */
export async function allEqual(
  { members }: MachineCluster,
  entries: number,
  limitMs: number,
): Promise<{ tookMs: number; state: MemberState }> {
  const since = performance.now();
  let last: MemberState[] = [];
  const look = async (): Promise<boolean> => {
    last = await Promise.all(members.map(async (member) => member.state()));
    const [first] = last;
    const isWhole = last.every((state) => state.members.length === members.length);
    return isWhole && first?.entries.length === entries && last.every((s) => same(s, first));
  };
  const seen = (): unknown =>
    last.map(({ name, members: known, entries: held }) => [name, known, held.length]);
  await until(`${members.length} members converge`, look, limitMs, seen);
  return { tookMs: Math.round(performance.now() - since), state: last[0] as MemberState };
}

function same(a: MemberState, b: MemberState): boolean {
  return JSON.stringify(sorted(a)) === JSON.stringify(sorted(b));
}

function sorted({ entries }: MemberState): string[] {
  return entries.map((entry) => JSON.stringify(entry)).sort();
}

/** Asserts that none of these members has declared another of them failed. */
export async function assertNobodyFailed(members: readonly RemoteMember[]): Promise<void> {
  const names = new Set(members.map(({ name }) => name));
  for (const member of members) {
    const { events } = await member.state();
    const wrong = events.filter((event) => {
      const [kind, name = ''] = event.split(' ');
      return kind === 'fail' && names.has(name);
    });
    assert.deepEqual(wrong, [], `${member.name}: ${events.join(', ')}`);
  }
}

/** Counts the suspect events at all members. */
export async function suspicions(members: readonly RemoteMember[]): Promise<number> {
  const states = await Promise.all(members.map(async (member) => member.state()));
  return states.flatMap(({ events }) => events).filter((event) => event.startsWith('suspect '))
    .length;
}
