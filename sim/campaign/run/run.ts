import { CheckError, simulate } from '../../../src/simulator/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { runBatches } from '../batches/run.ts';
import { runEndings } from '../endings/run.ts';
import { runMachines } from '../machines/run.ts';
import { runKeys } from '../keys/run.ts';
import { runFull } from '../full/run.ts';
import { runSharedHost } from '../host/run.ts';
import { runLarge } from '../large/run.ts';
import { runLiveness } from '../liveness/run.ts';
import { runOld } from '../long-running/run.ts';
import { BreachError } from '../promises/index.ts';
import { SLOW_READ_MS } from '../service/messages.ts';
import { runShop } from '../shop/run.ts';
import { runTenants } from '../tenants/run.ts';
import { runRollouts } from '../rollouts/run.ts';
import { runTurnover } from '../turnover/run.ts';
import type { Recovery } from './calm.ts';
import { breachesIn, finalRound, outwaitJoins, recover, rest } from './calm.ts';
import { cutOffGateways } from './cut-off-gateways.ts';
import { playFaults, simulationOf } from './faults.ts';
import type { Instance } from './fleet.ts';
import { Fleet } from './fleet.ts';
import { introduceForger } from './forger.ts';
import type { Outcome, RunOptions } from './outcome.ts';
import type { Plan } from './settings.ts';
import { registryRound } from './registry-round.ts';
import { programsOf } from './mixes.ts';
import { CALM_KINDS } from './script.ts';
import { take } from './steps.ts';

/*
 * One run: forms a cluster, executes the steps with all checkers on, then ends every fault. The nodes must converge
 * within the bound derived from the configuration, keep every promise, stop growing, and close without leaks.
 */

const QUIET_MS = 2_000;
const SPREAD_MS = 10_000;
const TRACE_LINES = 60;

/** Runs a plan to its end. */
export async function run(plan: Plan, o: RunOptions = {}): Promise<Outcome> {
  const { settings } = plan;
  if (settings.isOld) return runOld(plan, o);
  if (settings.isSharedHost) return runSharedHost(plan, o);
  if (settings.isTurnover === true) return runTurnover(plan, o);
  if (settings.isEndings === true) return runEndings(plan, o);
  if (settings.isRollouts === true) return runRollouts(plan, o);
  if (settings.isFull === true) return runFull(plan, o);
  if (settings.batches !== undefined) return runBatches(plan, o);
  if (settings.isMachines === true) return runMachines(plan, o);
  if (settings.isKeys === true) return runKeys(plan, o);
  if (settings.shop !== undefined) return runShop(plan, o);
  if (settings.tenants !== undefined) return runTenants(plan, settings.tenants, o);
  if (settings.large !== undefined)
    return runLarge(plan, { ...settings.large, members: settings.nodes }, o);
  if (settings.liveness !== undefined) return runLiveness(plan, settings.liveness, o);
  const programs = await programsOf(settings);
  const state: { fleet: Fleet | null } & Recovery = { fleet: null, calmMs: 0, calmShare: 0 };
  let failure: { readonly error: unknown } | null = null;
  try {
    await simulate(simulationOf(settings), async (world) => {
      if (o.hashPackets !== true) world.network.onPacket = null;
      const fleet = new Fleet(world, settings, programs);
      state.fleet = fleet;
      await playFaults(fleet, plan);
      Object.assign(state, await recover(fleet));
      await rest(fleet);
      if (fleet.has('registry')) await cutOffGateways(fleet);
      await finalRound(fleet);
      await rest(fleet);
      if (fleet.has('registry')) await registryRound(fleet);
      await quiet(fleet);
      for (const step of plan.steps) if (CALM_KINDS.includes(step.kind)) await take(fleet, step);
      await close(fleet);
    });
  } catch (error) {
    failure = { error };
  }
  const { fleet, calmMs, calmShare } = state;
  if (fleet === null) throw failure?.error;
  const { world } = fleet;
  countWorld(fleet, world);
  const { error } = failure ?? {};
  const broken = error instanceof BreachError ? error.breaches.map(({ rule }) => rule.name) : [];
  if (error instanceof CheckError) broken.push(error.checker);
  for (const name of broken) fleet.count(`broken: ${name}`);
  const trace = failure === null && o.onEnd === undefined ? '' : world.trace.toText();
  o.onEnd?.(trace, fleet.history);
  return {
    problem: failure === null ? null : problemText(error),
    signature: failure === null ? '' : signatureOf(error),
    trace: trace.split('\n').slice(-TRACE_LINES).join('\n'),
    hash: world.trace.hash,
    virtualMs: world.now,
    calmMs,
    calmShare,
    counts: fleet.counts,
  };
}

/** The idle phase: state must not grow or change, and tombstones must eventually be reaped. */
async function quiet(fleet: Fleet): Promise<void> {
  const { world, settings } = fleet;
  const forgets = settings.isForgetting && !fleet.has('idle');
  await outwaitJoins(fleet);
  // The old peer may bring outdated news, such as the leave of an earlier process. That is a fault like any other.
  const isDisturbed = await introduceForger(fleet);
  await world.converge(isDisturbed ? {} : { withinMs: SPREAD_MS });
  world.checks?.calm(true);
  await world.sleep(forgets ? settings.reapEntryMs + 20_000 : QUIET_MS);
  // A sync may have delivered a tombstone that is still being relayed.
  await world.converge({ withinMs: SPREAD_MS });
  world.checks?.calm(false);
  if (!forgets) return;
  fleet.count('runs that forgot');
  for (const instance of fleet.instances) {
    const { node } = instance;
    const hidden = hiddenIn(fleet, instance);
    const tombstones = world.checks?.tables.tombstonesOf(world.checks.lifeOf(node.db)) ?? 0;
    if (tombstones + hidden === 0) continue;
    throw new Error(
      `${node.name} still holds ${tombstones} tombstones and ${hidden} hidden entries`,
    );
  }
}

/** Counts hidden entries, apart from the lasting ones that the node keeps of networks that it is not on. */
function hiddenIn({ networks, world }: Fleet, { node, service }: Instance): number {
  const isAway = networks.some((network) => service.site(network) === null);
  if (!isAway) return node.db.stats().tables.hidden;
  return world.checks?.tables.hiddenOf(world.checks.lifeOf(node.db)) ?? 0;
}

async function close(fleet: Fleet): Promise<void> {
  const instances = [...fleet.instances];
  if (fleet.has('rekey') || fleet.settings.isForgetting) await rest(fleet);
  for (const [i, instance] of instances.entries())
    await fleet.stop(instance, i % 2 === fleet.settings.seed % 2);
  await fleet.world.sleep(SLOW_READ_MS + 10);
  const breaches = breachesIn(fleet).filter(({ rule }) => rule.isEventual !== true);
  if (breaches.length > 0) throw new BreachError(breaches);
  for (const { node, service } of instances) {
    if (service.watches > 0) throw new Error(`${service.watches} watches outlived ${node.name}`);
  }
}

function problemText(error: unknown): string {
  if (error instanceof CheckError || error instanceof BreachError) return error.message;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

/** What two failures of the same kind have in common. */
function signatureOf(error: unknown): string {
  if (error instanceof BreachError) return error.breaches[0]?.rule.name ?? '';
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
  for (const event of fleet.history.events) fleet.count(`told: ${event.kind}`);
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
  'links refused': 'streams.linksRefused',
  'streams opened': 'streams.opened',
};
