import { CheckError, simulate } from '../../../src/simulator/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import type { Vessel } from './fleet.ts';
import { Fleet } from './fleet.ts';
import { startForger } from './forger.ts';
import type { Plan, Settings } from './plan.ts';
import { NO_MTU } from './plan.ts';
import { ownProblems, readProblems } from './reads.ts';
import { hasSkippedFirstSync, releasedFactory } from './released.ts';
import { enter, take } from './steps.ts';

/**
 * One run: forms a cluster, executes the steps with all checkers on, then ends every fault. The nodes must converge
 * within the bound derived from the configuration, stay converged, stop growing, and close without leaks.
 */

/** The outcome of a run. */
export interface Outcome {
  /** A description of the failure, or null if the run passed. */
  readonly problem: string | null;
  /** Identifies the failure, without the details that vary between runs. */
  readonly signature: string;
  /** The last lines of the trace. */
  readonly trace: string;
  readonly hash: string;
  /** Virtual milliseconds of the whole run. */
  readonly virtualMs: number;
  /** Virtual milliseconds from the end of all faults until all agreed. */
  readonly calmMs: number;
  /** Share of the bound that was needed. */
  readonly calmShare: number;
  readonly counts: Readonly<Record<string, number>>;
}

const FORM_MS = 300;
const QUIET_MS = 2_000;
const SPREAD_MS = 10_000;
const TRACE_LINES = 80;
const MAX_PROBLEMS = 12;
const LINK_REST = { lossRate: 0, duplicateRate: 0, reorderRate: 0, jitterMs: 0 };

/** Runs a plan to its end. */
export async function run(
  plan: Plan,
  o: { readonly hashPackets?: boolean } = {},
): Promise<Outcome> {
  const { settings } = plan;
  const { lossRate, duplicateRate, reorderRate, jitterMs, latencyMs } = settings;
  const network = { lossRate, duplicateRate, reorderRate, jitterMs, latencyMs, reorderMs: 40 };
  const state: { fleet: Fleet | null; calmMs: number; calmShare: number; world: World | null } = {
    fleet: null,
    calmMs: 0,
    calmShare: 0,
    world: null,
  };
  const createReleased = settings.isMixed ? await releasedFactory() : undefined;
  let problem: string | null = null;
  let signature = '';
  try {
    const options = { seed: settings.seed, checks: true, network, maxVirtualMs: 7_200_000 };
    await simulate(options, async (world) => {
      if (o.hashPackets !== true) world.network.onPacket = null;
      const fleet = new Fleet(world, settings, createReleased);
      Object.assign(state, { fleet, world });
      await form(fleet);
      for (const step of plan.steps) {
        await take(fleet, step);
        requireNone('a member cannot read its own write', ownProblems(fleet));
      }
      Object.assign(state, await calm(fleet));
      await quiet(fleet);
      await close(fleet);
    });
  } catch (error) {
    problem = problemText(error);
    signature = signatureOf(error);
  }
  const { fleet, world, calmMs, calmShare } = state;
  if (fleet !== null && world !== null) countWorld(fleet, world);
  return {
    problem,
    signature,
    trace: world?.trace.toText().split('\n').slice(-TRACE_LINES).join('\n') ?? '',
    hash: world?.trace.hash ?? '',
    virtualMs: world?.now ?? 0,
    calmMs,
    calmShare,
    counts: fleet?.counts ?? {},
  };
}

async function form(fleet: Fleet): Promise<void> {
  const { settings, world } = fleet;
  for (let i = 0; i < settings.nodes; i += 1) {
    const seeds = fleet.vessels.slice(0, 1).map(({ node }) => node.host);
    const vessel = await fleet.start({ name: fleet.nextName(), host: fleet.nextHost(), seeds });
    if (seeds.length > 0) fleet.join(vessel);
  }
  if (settings.faults.includes('forge')) startForger(fleet);
  await world.sleep(FORM_MS);
  if (!settings.isJoinedAtStart) return;
  for (const [i, vessel] of fleet.vessels.entries()) {
    for (const network of fleet.networkNames) enter(fleet, vessel, network, (i + 1) * 3_571);
  }
  await world.sleep(FORM_MS);
}

/** Ends every fault, and waits until all agree. */
async function calm(fleet: Fleet): Promise<{ calmMs: number; calmShare: number }> {
  const { world, vessels, settings } = fleet;
  world.heal();
  world.names.setFailing(false);
  world.names.setDelay(0);
  world.setLinks(LINK_REST);
  for (const { node } of vessels) {
    node.setClockRate(1);
    for (const other of vessels) {
      world.network.setLink(node.host, other.node.host, { maxPacketBytes: NO_MTU });
    }
  }
  const pausedMs = Math.max(0, ...vessels.map(({ pausedUntilMs }) => pausedUntilMs - world.now));
  // Start timing only after pauses end and clogged links deliver their backlog.
  await world.sleep(Math.max(pausedMs, world.network.heldMs));
  const start = world.now;
  const safeMs = world.checks?.boundMs ?? 0;
  const boundMs = settings.isPrompt ? promptMs(settings) : safeMs;
  world.note(`faults ended; nodes must converge within ${boundMs.toFixed(0)} ms`);
  while (world.now - start < boundMs) {
    introduce(fleet);
    const isOver = fleet.ending === 0 && vessels.every(isSettled);
    if (isOver && world.checks?.problems().length === 0 && readProblems(fleet).length === 0) break;
    await world.sleep(250);
  }
  const isExcused = settings.isPrompt && hasSkippedFirstSync(fleet);
  if (isExcused) fleet.count('first syncs skipped by the first release');
  const leftMs = (isExcused ? safeMs : boundMs) - (world.now - start);
  await world.converge({ withinMs: Math.max(0, leftMs) });
  const calmMs = world.now - start;
  requireNone('the nodes converged on a state that does not match the writes', readProblems(fleet));
  world.note(`converged after ${calmMs.toFixed(0)} ms`);
  return { calmMs, calmShare: safeMs > 0 ? calmMs / safeMs : 0 };
}

/**
 * The convergence bound for a prompt run, in virtual milliseconds. It allows a few round trips and retransmissions,
 * plus a few push/pulls, because membership gossip goes to random members and sometimes misses one.
 */
function promptMs({ pushPullMs }: Settings): number {
  return 6_000 + 4 * pushPullMs;
}

/** Whether all of the node's joins have finished. */
function isSettled({ memberSinceMs, networks }: Vessel): boolean {
  return memberSinceMs !== null && [...networks.values()].every(({ handle }) => handle !== null);
}

function requireNone(what: string, problems: readonly string[]): void {
  if (problems.length === 0) return;
  throw new Error(`${what}:\n  ${problems.slice(0, MAX_PROBLEMS).join('\n  ')}`);
}

/** The idle phase: state must not grow or change, and tombstones must eventually be reaped. */
async function quiet(fleet: Fleet): Promise<void> {
  const { world, settings } = fleet;
  world.checks?.calm(true);
  await world.sleep(settings.isForgetting ? settings.reapEntryMs + 20_000 : QUIET_MS);
  requireNone('the nodes diverged after converging', world.checks?.disagreements() ?? []);
  // A sync may have delivered a tombstone that is still being relayed.
  await world.converge({ withinMs: SPREAD_MS });
  requireNone('reads changed after convergence', readProblems(fleet));
  if (!settings.isForgetting) return;
  fleet.count('runs that forgot');
  for (const { node } of fleet.vessels) {
    const { tombstones, hidden } = node.db.stats().tables;
    if (tombstones + hidden === 0) continue;
    throw new Error(
      `${node.name} still holds ${tombstones} tombstones and ${hidden} hidden entries`,
    );
  }
}

async function close(fleet: Fleet): Promise<void> {
  const { world } = fleet;
  for (const vessel of fleet.vessels) {
    fleet.countNode(vessel);
    fleet.model.ended(vessel.node);
  }
  for (const [i, { node }] of fleet.vessels.entries()) {
    await (i % 2 === 0 ? node.close() : node.stop());
  }
  await world.sleep(10);
  if (fleet.open.size > 0)
    throw new Error(`${fleet.open.size} watches did not end with their node`);
}

/**
 * Joins groups of nodes that have no way to find each other. They arise, for example, when a node has joined only
 * members that crashed at the same moment.
 */
function introduce(fleet: Fleet): void {
  const left = new Set(fleet.vessels);
  const islands: Vessel[][] = [];
  for (const first of fleet.vessels) {
    if (!left.delete(first)) continue;
    const island = [first];
    for (const vessel of island) {
      for (const other of left) {
        if (!knows(fleet, vessel, other) && !knows(fleet, other, vessel)) continue;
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
  void from.node.db.join([to.node.host]).catch(() => undefined);
}

function knows(fleet: Fleet, vessel: Vessel, other: Vessel): boolean {
  const { name, host } = other.node;
  if (!fleet.settings.usesNames && vessel.seeds.includes(host)) return true;
  if (vessel.lost.get(name) === host) return true;
  const member = vessel.node.db.member(name);
  const isMember = member?.state === 'alive' || member?.state === 'suspect';
  return isMember && member.host === host;
}

function problemText(error: unknown): string {
  if (error instanceof CheckError) return error.message;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

/** What two failures of the same kind have in common. */
function signatureOf(error: unknown): string {
  if (error instanceof CheckError) {
    const first = error.checker === 'convergence' ? (error.history[0] ?? '') : '';
    return `${error.checker}: ${error.expected} ${first}`.replace(/\d+/g, '#');
  }
  const text = error instanceof Error ? error.message : String(error);
  return text.replace(/\d+/g, '#').slice(0, 100);
}

function countWorld(fleet: Fleet, world: World): void {
  const counters = { ...world.network.counters(), ...world.names.counters() };
  for (const [what, name] of Object.entries(NETWORK_COUNTERS))
    fleet.count(what, counters[name] ?? 0);
  for (const [kind, count] of Object.entries(world.checks?.counts ?? {})) {
    if (!kind.startsWith('lives')) fleet.count(`checked: ${kind}`, count);
  }
  fleet.count('runs');
}

const NETWORK_COUNTERS: Readonly<Record<string, string>> = {
  'packets sent': 'packets.sent',
  'packets lost': 'packets.lost',
  'packets cut': 'packets.cut',
  'packets doubled': 'packets.duplicated',
  'packets reordered': 'packets.reordered',
  'packets with jitter': 'packets.jittered',
  'packets clogged': 'packets.clogged',
  'pieces of streams clogged': 'streams.clogged',
  'lookups of names': 'lookups.asked',
  'lookups that failed': 'lookups.failed',
  'lookups that were late': 'lookups.late',
  'packets above the mtu': 'packets.tooLarge',
  'packets overflowed': 'packets.overflowed',
  'streams opened': 'streams.opened',
};
