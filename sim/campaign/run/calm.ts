import type { Breach } from '../promises/index.ts';
import { breachesOf, BreachError, RULES } from '../promises/index.ts';
import { perform, useEverything } from '../service/acts.ts';
import type { Fleet, Instance } from './fleet.ts';
import { repeatRevocation } from './key-steps.ts';
import type { Settings } from './settings.ts';
import { schedule } from './steps.ts';

/* The end of a run: the faults stop, the nodes must agree in time, and the history must keep every promise. */

/** How long the nodes took to agree. */
export interface Recovery {
  /** Virtual milliseconds from the end of all faults until all agreed. */
  readonly calmMs: number;
  /** Share of the bound that was needed. */
  readonly calmShare: number;
}

const NO_DRAWS = { node: 0, other: 0, key: 0 };
const POLL_MS = 250;
const DUE_TASKS_MS = 5_000;
/** A member that DNS does not list waits 40 s before it starts a network, however soon the others agree. */
const UNLISTED_MS = 45_000;
/** Once the nodes agree, this is ample for grace periods, repeated writes, slow readers and reports of losses. */
const SETTLE_MS = 120_000;

/** Ends every fault, and waits until pauses are over, clogged paths have delivered their backlog, and the key is certain. */
export async function endFaults(fleet: Fleet): Promise<void> {
  const { world, instances } = fleet;
  fleet.endFaults();
  const pausedMs = Math.max(0, ...instances.map(({ pausedUntilMs }) => pausedUntilMs - world.now));
  await world.sleep(Math.max(pausedMs, world.network.heldMs));
  await repeatRevocation(fleet);
}

/** Ends every fault, and waits until all agree. Links stay shut until then, so that gossip alone must do it. */
export async function recover(fleet: Fleet): Promise<Recovery> {
  const { world, settings } = fleet;
  await endFaults(fleet);
  const start = world.now;
  const safeMs = world.checks?.boundMs ?? 0;
  const boundMs = settings.isPrompt ? promptMs(settings) : safeMs;
  world.note(`faults ended; nodes must converge within ${boundMs.toFixed(0)} ms`);
  while (world.now - start < boundMs) {
    introduce(fleet);
    endWaitsForHolders(fleet);
    if (fleet.isSettled && world.checks?.problems().length === 0) break;
    await world.sleep(POLL_MS);
  }
  await world.converge({ withinMs: Math.max(0, boundMs - (world.now - start)) });
  const calmMs = world.now - start;
  const awaitsDns = (): boolean =>
    joiningReasons(fleet).some((it) => it.includes('DNS does not list this member'));
  while (!fleet.isSettled && awaitsDns() && world.now - start < UNLISTED_MS)
    await world.sleep(POLL_MS);
  if (!fleet.isSettled) throw new Error('a call of join(), joinNetwork() or leave() has not ended');
  world.note(`converged after ${calmMs.toFixed(0)} ms`);
  world.network.refusesLinks = false;
  return { calmMs, calmShare: safeMs > 0 ? calmMs / safeMs : 0 };
}

function joiningReasons(fleet: Fleet): string[] {
  return fleet.instances
    .map(({ node }) => node.db)
    .filter((db) => db.node.isOpen)
    .filter((db) => db.networks().some((name) => db.network(name)?.standing === 'joining'))
    .flatMap((db) => Object.values(db.stats().tables.networks).map((it) => it.joiningReason ?? ''));
}

/**
 * A join waits without a limit for a holder whose machine has vanished, for most of its seeds, or for any seed while no
 * member is ready. So the operator must step in.
 */
function endWaitsForHolders(fleet: Fleet): void {
  const reasons = joiningReasons(fleet);
  const isOutnumbered = reasons.some((it) => it.includes('more seeds are silent'));
  const blocksStart = (host: string): boolean =>
    firstStartReasons(fleet).some(
      (it) => it.includes('without a limit') && it.split(/[ ,]/).includes(host),
    );
  fleet.switchOn(
    (name, host) =>
      isOutnumbered ||
      reasons.some((it) => it.includes(`networkdb forget ${name},`)) ||
      blocksStart(host),
  );
}

/** Why the members of those networks wait on which nobody is ready. */
function firstStartReasons({ instances, networks }: Fleet): string[] {
  const dbs = instances.map(({ node }) => node.db).filter((db) => db.node.isOpen);
  return networks.flatMap((name) => {
    const members = dbs.filter((db) => db.network(name) !== undefined);
    if (members.some((db) => db.network(name)?.standing !== 'joining')) return [];
    return members.map((db) => db.stats().tables.networks[name]?.joiningReason ?? '');
  });
}

/** Reads everything until the history keeps every promise. @throws BreachError if waiting cannot help, or did not */
export async function rest(fleet: Fleet): Promise<void> {
  const { world } = fleet;
  const endMs = world.now + SETTLE_MS;
  for (let waitMs = 500; ; waitMs *= 2) {
    fleet.record({ kind: 'rest' });
    fleet.read('rest');
    const breaches = breachesIn(fleet);
    if (breaches.length === 0) return;
    const mayMend = breaches.some(({ rule }) => rule.isEventual === true);
    if (!mayMend || world.now >= endMs) throw new BreachError(breaches);
    endWaitsForHolders(fleet);
    await world.sleep(waitMs);
  }
}

/** The promises that the history breaks so far, apart from those that the run skips. */
export function breachesIn({ history, settings }: Fleet): readonly Breach[] {
  const { skip } = settings.variant;
  return breachesOf(
    history,
    RULES.filter(({ name }) => !skip.includes(name)),
  );
}

/** After all that has happened, every feature must work at once and without a loss. */
export async function finalRound(fleet: Fleet): Promise<void> {
  const { world, networks } = fleet;
  // Members that could not open links try again after a while.
  if (fleet.has('noLinks')) await world.sleep(60_000);
  fleet.record({ kind: 'calm' });
  await world.sleep(1_100);
  for (const { service } of fleet.instances.slice(0, 4)) useEverything(service);
  for (const { service } of fleet.instances.slice(0, 1)) perform(service, 'flood', NO_DRAWS);
  for (const network of networks) schedule(fleet, network);
  await world.sleep(1_000);
  await world.converge();
}

/** A member that waits for its seeds is not idle yet, because it runs the tasks that are due once it is ready. */
export async function outwaitJoins(fleet: Fleet): Promise<void> {
  const { networks, instances, world } = fleet;
  const isJoining = ({ service }: Instance): boolean =>
    networks.some((name) => service.site(name)?.network.standing === 'joining');
  if (!instances.some(isJoining)) return;
  const endMs = world.now + SETTLE_MS;
  while (instances.some(isJoining) && world.now < endMs) {
    endWaitsForHolders(fleet);
    await world.sleep(POLL_MS);
  }
  await world.sleep(DUE_TASKS_MS);
}

/**
 * The convergence bound for a prompt run, in virtual milliseconds. It allows a few round trips and retransmissions,
 * plus a few push/pulls, because membership gossip goes to random members and sometimes misses one.
 */
function promptMs({ pushPullMs }: Settings): number {
  return 6_000 + 4 * pushPullMs;
}

/**
 * Joins groups of nodes that have no way to find each other. They arise, for example, when a node has joined only
 * members that crashed at the same moment.
 */
function introduce(fleet: Fleet): void {
  const left = new Set(fleet.instances);
  const islands: Instance[][] = [];
  for (const first of fleet.instances) {
    if (!left.delete(first)) continue;
    const island = [first];
    for (const instance of island) {
      for (const other of left) {
        if (!knows(fleet, instance, other) && !knows(fleet, other, instance)) continue;
        left.delete(other);
        island.push(other);
      }
    }
    islands.push(island);
  }
  const [[to] = [], [from] = []] = islands;
  if (from === undefined || to === undefined) return;
  fleet.count('islands');
  fleet.world.note(`${from.node.name} is introduced to ${to.node.name}`);
  // As with a common list of seeds, both sides call. Only one of them may have a key that the other accepts.
  from.node.db
    .join([to.node.host])
    .catch(() => to.node.db.join([from.node.host]))
    .catch(() => undefined);
}

function knows(fleet: Fleet, instance: Instance, other: Instance): boolean {
  const { name, host } = other.node;
  if (!fleet.settings.usesNames && instance.seeds.includes(host)) return true;
  if (instance.lost.get(name) === host) return true;
  const member = instance.node.db.member(name);
  const isMember = member?.state === 'alive' || member?.state === 'suspect';
  return isMember && member.host === host;
}
