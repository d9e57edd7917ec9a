import type { CutMode } from '../../../src/simulator/index.ts';
import type { Act } from '../service/acts.ts';
import { isAct, networkOf, perform, race } from '../service/acts.ts';
import { nth } from '../service/caller.ts';
import type { Fleet, Instance } from './fleet.ts';
import { forge } from './forger.ts';
import { changeKey } from './key-change.ts';
import { attemptJoin, leak, rekey, revoke, rotateByHand, stray } from './key-steps.ts';
import { operate, survey } from './operator-steps.ts';
import { blackout, deploy, startAlone, startOne, startTwin, wrongDate } from './process-steps.ts';
import type { Step, StepKind } from './script.ts';
import { callLeaver, rollOut, startNameConflict } from './standing-steps.ts';

/*
 * Executes steps. A step's numbers select among the nodes, networks and keys that exist at that time. Steps that do not
 * apply are skipped, and only executed steps are counted.
 */

const MODES: readonly CutMode[] = ['all', 'packets', 'streams'];
const BOUNCE_BYTES_PER_SECOND = 4_000_000;
const SLOW_BYTES_PER_SECOND = [32_000, 125_000, 125_000];
const RATES = [0.5, 0.8, 0.95, 1.05, 1.25, 2];

type Handler = (fleet: Fleet, step: Step) => Promise<void> | void;

/** A handler for the member that the step selects among those that are awake. */
function byOne(
  act: (fleet: Fleet, instance: Instance, step: Step) => Promise<void> | void,
): Handler {
  return (fleet, step) => {
    const instance = nth(fleet.awake, step.node);
    return instance === undefined ? undefined : act(fleet, instance, step);
  };
}

const HANDLERS: Readonly<Record<Exclude<StepKind, Act>, Handler>> = {
  sleep: ({ world }, { ms }) => world.sleep(ms),
  idle,
  read: (fleet) => fleet.read(),
  race: byOne(raceOthers),
  cron: byOne((fleet, { service }, step) => schedule(fleet, networkOf(service, step))),
  enter: byOne((fleet, instance, { key, other }) => {
    fleet.enter(instance, nth(fleet.networks, key) as string, other);
  }),
  exit: byOne((_, { service }, { key }) => void service.exit(nth(service.networks, key) ?? '')),
  bounce: byOne(bounce),
  cut: byOne(hinder),
  clog: byOne(hinder),
  slowUplink: byOne(slowUplink),
  split(fleet, { other, key }) {
    const group = fleet.instances.filter((_, i) => ((other >> (i % 12)) & 1) === 1);
    split(fleet, group, nth(MODES, key) as CutMode);
  },
  isolate: byOne(isolate),
  heal: (fleet) => fleet.heal(),
  dns({ world: { names } }, { key, other, ms }) {
    names.setFailing(key % 5 < 3);
    names.setDelay(other % 2 === 0 ? ms : 0);
  },
  pause: byOne((fleet, instance, { ms }) => {
    fleet.record({ kind: 'paused', forMs: ms }, instance);
    instance.pausedUntilMs = fleet.world.now + ms;
    instance.node.pause(ms);
  }),
  crash,
  vanish: crash,
  leave: byOne(async (fleet, instance, step) => {
    if (fleet.instances.length <= 1) return;
    if (fleet.has('calls') && step.ms % 2 === 0) {
      fleet.begin(callLeaver(fleet, instance, step));
      await fleet.world.sleep(10 * fleet.settings.latencyMs);
    }
    fleet.begin(fleet.stop(instance, true).then((former) => fleet.former.push(former)));
  }),
  start: async (fleet, step) => {
    if (isToday(fleet) && step.ms % 4 === 0) await startNameConflict(fleet, step);
    await startOne(fleet, step);
  },
  lone: startAlone,
  twin: byOne(startTwin),
  deploy: (fleet, step) => {
    const isStale = isToday(fleet) && fleet.has('dns') && fleet.instances.length <= 4;
    return isStale && step.ms % 3 !== 0 ? rollOut(fleet, step) : deploy(fleet, step);
  },
  blackout,
  clockRate: byOne((fleet, instance, { other }) => {
    fleet.count('clock rates');
    fleet.record({ kind: 'wrongClock' }, instance);
    instance.node.setClockRate(nth(RATES, other) as number);
  }),
  clockJump: byOne((fleet, instance, { ms }) => {
    fleet.count('clock jumps');
    fleet.record({ kind: 'wrongClock' }, instance);
    instance.node.jumpClock(ms);
  }),
  date: byOne((fleet, instance, { other }) => {
    fleet.record({ kind: 'wrongClock' }, instance);
    instance.node.setDateOffset(wrongDate(fleet, other));
  }),
  forge,
  rotate: rotateByHand,
  rekey: byOne(rekey),
  revoke: byOne(revoke),
  knock: attemptJoin,
  stray,
  leak,
  changeKey,
  survey,
  verify: survey,
  operate,
};

/** Executes a step, or skips it if it does not apply. */
export async function take(fleet: Fleet, step: Step): Promise<void> {
  const { kind } = step;
  for (const { service } of fleet.instances) service.notePeers();
  if (!isAct(kind)) return HANDLERS[kind](fleet, step);
  const instance = nth(fleet.awake, step.node);
  if (instance !== undefined) perform(instance.service, kind, step);
}

/** A run of the scheduled task falls due on every member of a network. */
export function schedule(fleet: Fleet, network: string | undefined): void {
  const run = new Date(fleet.world.date).toISOString();
  for (const { service } of fleet.awake) {
    const site = service.site(network);
    if (site !== null) fleet.begin(site.schedule(run));
  }
}

/** Nothing happens for a long time: if the run forgets, for longer than members remember deletes and failures. */
async function idle(fleet: Fleet, { key }: Step): Promise<void> {
  const { world, settings, instances } = fleet;
  const isWhole = settings.isForgetting || (key % 16 === 0 && instances.length <= 3);
  if (!world.network.hasCuts || !settings.isForgetting || key % 2 === 0) fleet.heal();
  fleet.count(isWhole ? 'silences longer than reapEntryMs' : 'silences of a minute');
  fleet.read();
  await world.sleep(isWhole ? settings.reapEntryMs + 30_000 : 60_000);
}

function isToday({ settings }: Fleet): boolean {
  return settings.variant.releases === 'today';
}

/** Several nodes write one key in the same instant. */
function raceOthers(fleet: Fleet, { service }: Instance, step: Step): void {
  const network = networkOf(service, step);
  if (network === undefined || !service.caller.workload.sharesKeys) return;
  const members = fleet.awake.filter((instance) => instance.service.site(network) !== null);
  fleet.count('races');
  for (const [i, member] of members.slice(0, 3).entries()) {
    race(member.service, network, { ...step, other: step.other >> i });
  }
}

/** A member joins a network again, gives up while the tables arrive, and joins once more. */
async function bounce(fleet: Fleet, instance: Instance, step: Step): Promise<void> {
  const { service } = instance;
  const network = networkOf(service, step) ?? '';
  if (!service.exit(network)) return;
  const { world } = fleet;
  // A transfer must take time, or it ends before the member can give up.
  const hosts = fleet.has('narrow') ? [] : fleet.instances.map(({ node }) => node.host);
  for (const host of hosts) world.network.setBandwidth(host, BOUNCE_BYTES_PER_SECOND);
  const site = await service.enter(network, false, step.key);
  const hasBegun = (): boolean => site?.network.table('t0').size !== 0;
  for (let ms = 0; ms < 1_000 && step.ms % 4 !== 0 && !hasBegun(); ms += 2) await world.sleep(2);
  await world.sleep((step.ms % 4 === 0 ? step.ms % 7 : 0) * fleet.settings.latencyMs);
  service.exit(network);
  fleet.enter(instance, network, 2 * step.other);
  await world.sleep(1_000);
  for (const host of hosts) world.network.setBandwidth(host, null);
}

/** Slows a member's uplink until the next heal, and has it publish large messages. */
function slowUplink(fleet: Fleet, instance: Instance, step: Step): void {
  const { node, service } = instance;
  fleet.count('slow uplinks');
  fleet.slowUplink(node.host, nth(SLOW_BYTES_PER_SECOND, step.other) as number);
  const messages = service.site(networkOf(service, step))?.messages;
  for (let left = step.ms % 4; left > 0; left -= 1) void messages?.send('news', null, 100_000);
}

function crash(fleet: Fleet, { kind, node, key }: Step): void {
  const { instances, awake } = fleet;
  const paused = instances.filter((instance) => !awake.includes(instance));
  const instance = nth(paused.length > 0 && key % 4 !== 0 ? paused : instances, node);
  if (instance === undefined || instances.length <= 1) return;
  fleet.count(kind === 'crash' ? 'crashes' : 'vanished machines');
  if (paused.includes(instance)) fleet.count('crashes while paused');
  fleet.former.push(fleet.crash(instance, kind === 'vanish'));
}

/** Cuts a group off from all other members. */
export function split(fleet: Fleet, group: readonly Instance[], mode: CutMode): void {
  if (group.length === 0 || group.length === fleet.instances.length) return;
  fleet.count(`splits of ${mode}`);
  fleet.cutOffFromNewHosts = [...fleet.cutOffFromNewHosts, ...group.map(({ node }) => node.host)];
  fleet.world.partition([group.map(({ node }) => node)], mode);
  const livesOf = (some: readonly Instance[]): string[] =>
    some.map(({ service }) => service.caller.life);
  const others = livesOf(fleet.instances.filter((instance) => !group.includes(instance)));
  fleet.record({ kind: 'parted', side: livesOf(group), others, isTotal: mode === 'all' });
}

/** Cuts off a member: from everybody, or only from today's members, so that newcomers and operators reach both sides. */
function isolate(fleet: Fleet, instance: Instance, { key }: Step): void {
  if (key % 3 !== 0) return split(fleet, [instance], 'all');
  fleet.count('firewalls around a member');
  for (const { node } of fleet.instances) {
    if (node !== instance.node) fleet.world.cut(instance.node, node, 'both');
  }
}

function hinder(fleet: Fleet, instance: Instance, step: Step): void {
  const others = fleet.instances.filter((other) => other !== instance);
  const other = nth(others, step.other)?.node;
  if (other === undefined) return;
  const { world } = fleet;
  if (step.kind === 'clog') return world.clog(instance.node, other, step.ms);
  const direction = step.key % 3 === 0 ? 'both' : 'oneWay';
  fleet.count(`cuts ${direction}`);
  world.cut(instance.node, other, direction, nth(MODES, step.key >> 2));
}
