import type { EntryAddress } from '../../../src/networkdb/index.ts';
import type { CutMode } from '../../../src/simulator/index.ts';
import type { Fleet, Vessel } from './fleet.ts';
import { sendForged } from './forger.ts';
import type { Step } from './plan.ts';
import { firstExchange } from './prompt.ts';

/**
 * Executes steps. A step's numbers select among the nodes, networks and keys that exist at that time. Steps that do not
 * apply are skipped, and only executed steps are counted.
 */

/** How many nodes a run may have beyond its initial count. */
const MORE_NODES = 2;
const MODES: readonly CutMode[] = ['all', 'packets', 'streams'];
/** Lengths of values; some fit no packet. */
const LENGTHS = [0, 0, 0, 0, 40, 40, 300, 1_100];
const LARGE_LENGTHS = [3_000, 9_000, 40_000, 150_000];
/** A draw that sets a unique value. With the `large` fault, the value exceeds a packet. */
const LARGE = 256;
const RATES = [0.5, 0.8, 0.95, 1.05, 1.25, 2];

function nth<T>(items: readonly T[], at: number): T | undefined {
  return items[at % Math.max(1, items.length)];
}

/** Executes a step, or skips it if it does not apply. */
export async function take(fleet: Fleet, step: Step): Promise<void> {
  const { world } = fleet;
  if (step.kind === 'sleep') return world.sleep(step.ms);
  if (step.kind === 'start') return begin(fleet, step);
  if (step.kind === 'heal') {
    world.heal();
    return;
  }
  if (step.kind === 'dns') {
    breakNames(fleet, step);
    return;
  }
  if (step.kind === 'rotate') {
    rotate(fleet, step);
    return;
  }
  const vessel = nth(step.kind === 'crash' ? mortal(fleet, step) : fleet.awake, step.node);
  if (vessel !== undefined) act(fleet, vessel, step);
}

/** Candidates for a crash. Prefers paused nodes. */
function mortal({ vessels, awake }: Fleet, { key }: Step): readonly Vessel[] {
  const still = vessels.filter((vessel) => !awake.includes(vessel));
  return still.length > 0 && key % 4 !== 0 ? still : vessels;
}

function act(fleet: Fleet, vessel: Vessel, step: Step): void {
  const { world, vessels } = fleet;
  const { node } = vessel;
  switch (step.kind) {
    case 'sleep':
    case 'start':
    case 'heal':
    case 'dns':
    case 'rotate':
      return;
    case 'forge':
      return forge(fleet, vessel, step);
    case 'write':
      return writeOne(fleet, vessel, step);
    case 'race':
      return race(fleet, vessel, step);
    case 'enter':
      return enter(fleet, vessel, nth(fleet.networkNames, step.key) as string, step.other);
    case 'exit': {
      const network = nth([...vessel.networks.keys()].sort(), step.key);
      if (network !== undefined) fleet.exit(vessel, network);
      return;
    }
    case 'watch': {
      const network = nth([...vessel.networks.keys()].sort(), step.key);
      const table = nth(fleet.tableNames, step.other) as string;
      if (network !== undefined) fleet.watch(vessel, network, table);
      return;
    }
    case 'cut':
    case 'clog':
      return hinder(fleet, vessel, step);
    case 'split': {
      const group = vessels.filter((_, i) => ((step.other >> (i % 12)) & 1) === 1);
      if (group.length === 0 || group.length === vessels.length) return;
      const mode = nth(MODES, step.key) as CutMode;
      fleet.count(`splits of ${mode}`);
      return world.partition([group.map((each) => each.node)], mode);
    }
    case 'pause':
      fleet.count('pauses');
      vessel.pausedUntilMs = world.now + step.ms;
      return node.pause(step.ms);
    case 'crash':
      if (vessels.length <= 1) return;
      fleet.count('crashes');
      if (vessel.pausedUntilMs > world.now) fleet.count('crashes while paused');
      return fleet.crash(vessel);
    case 'leave':
      if (vessels.length <= 1) return;
      fleet.count('leaves');
      return fleet.leave(vessel);
    case 'clockRate':
      fleet.count('clock rates');
      return node.setClockRate(nth(RATES, step.other) as number);
    case 'clockJump':
      fleet.count('clock jumps');
      return node.jumpClock(step.ms);
  }
}

function hinder(fleet: Fleet, vessel: Vessel, step: Step): void {
  const others = fleet.vessels.filter((other) => other !== vessel);
  const other = nth(others, step.other)?.node;
  if (other === undefined) return;
  const { world } = fleet;
  if (step.kind === 'clog') {
    return world.clog(vessel.node, other, step.ms);
  }
  const direction = step.key % 3 === 0 ? 'both' : 'oneWay';
  const mode = nth(MODES, step.key >> 2) as CutMode;
  fleet.count(`cuts ${direction}`);
  world.cut(vessel.node, other, direction, mode);
}

function breakNames(fleet: Fleet, step: Step): void {
  const { names } = fleet.world;
  fleet.count('changes of the name service');
  names.setFailing(step.key % 5 < 3);
  names.setDelay(step.other % 2 === 0 ? step.ms : 0);
}

/** Starts a new or returning node. A returning node may keep or change its name, address and disk. */
async function begin(fleet: Fleet, step: Step): Promise<void> {
  const { settings, vessels, former } = fleet;
  if (vessels.length >= settings.nodes + MORE_NODES) return;
  const comesBack = settings.faults.includes('return') && step.other % 6 !== 0;
  const at = step.node % 3 === 0 ? step.node % Math.max(1, former.length) : former.length - 1;
  const [before] = comesBack && at >= 0 ? former.splice(at, 1) : [];
  const [keepsName, keepsHost] = [step.key % 3 !== 1, step.key % 3 !== 2];
  const keepsDisk = (step.other >> 4) % 2 === 0;
  if (before === undefined) fleet.count('newcomers');
  else {
    fleet.count(`returns under ${keepsName ? 'the old name' : 'another name'}`);
    fleet.count(`returns at ${keepsHost ? 'the old host' : 'another host'}`);
    fleet.count(`returns with ${keepsDisk ? 'the old disk' : 'no disk'}`);
  }
  if (before !== undefined && keepsName) fleet.returned.add(before.name);
  const vessel = await fleet.start({
    name: before !== undefined && keepsName ? before.name : fleet.nextName(),
    host: before !== undefined && keepsHost ? before.host : fleet.nextHost(),
    seeds: fleet.someHosts(null, step.node),
    ...(before !== undefined && keepsDisk ? { files: before.files } : {}),
  });
  fleet.join(vessel);
  for (const [i, network] of fleet.networkNames.entries()) {
    if (((step.key >> (4 + 2 * i)) & 3) !== 0) enter(fleet, vessel, network, step.other >> i);
  }
}

/** Joins a network. `draw` decides whether to wait for the first sync or to write immediately. */
export function enter(fleet: Fleet, vessel: Vessel, network: string, draw: number): void {
  const isPatient = draw % 2 === 0;
  const judge = isPatient ? firstExchange(fleet, vessel, network) : null;
  fleet.enter(vessel, network, isPatient, () => {
    judge?.();
    const table = fleet.tableNames[0] as string;
    // Several writes at once may reach others before they know that their owner is on the network.
    const count = isPatient ? 1 : 1 + ((draw >> 2) % 4);
    for (let i = 0; i < count; i += 1) {
      const key = `${vessel.node.name} ${(draw + i) % fleet.settings.keys}`;
      const isLarge = i === 0 && !isPatient;
      write(fleet, vessel, { network, table, key }, isLarge ? LARGE : (draw >> 3) + 37 * i);
    }
    if (draw % 3 === 0) fleet.watch(vessel, network, table);
  });
}

function writeOne(fleet: Fleet, vessel: Vessel, step: Step): void {
  const network = nth([...vessel.networks.keys()].sort(), step.node >> 4);
  if (network === undefined) return;
  const number = step.key % fleet.settings.keys;
  const isShared = step.key % 5 < 2 && sharesKeys(fleet);
  const key = isShared ? `shared ${number}` : `${vessel.node.name} ${number}`;
  const table = nth(fleet.tableNames, step.key >> 8) as string;
  write(fleet, vessel, { network, table, key }, step.other);
}

/**
 * Whether several members may write one key. Not in a prompt run with leaves: a value that the leaver overwrote on some
 * nodes returns only with a bulk sync.
 */
function sharesKeys({ settings: { isPrompt, faults } }: Fleet): boolean {
  return !isPrompt || !(faults.includes('exit') || faults.includes('leave'));
}

/** Several nodes write one key in the same instant. */
function race(fleet: Fleet, first: Vessel, step: Step): void {
  const network = nth([...first.networks.keys()].sort(), step.node >> 4);
  if (network === undefined || !sharesKeys(fleet)) return;
  const members = fleet.awake.filter(({ networks }) => networks.has(network));
  const key = `shared ${step.key % fleet.settings.keys}`;
  const table = nth(fleet.tableNames, step.key >> 8) as string;
  fleet.count('races');
  for (const [i, vessel] of members.slice(0, 3).entries()) {
    write(fleet, vessel, { network, table, key }, step.other >> i);
  }
}

/** Writes a key as a user would, records it in the model, and reads it back. */
function write(fleet: Fleet, vessel: Vessel, address: EntryAddress, draw: number): void {
  const table = fleet.table(vessel, address.network, address.table);
  if (table === null) return;
  const { key } = address;
  const { node } = vessel;
  const before = table.get(key, { detail: true });
  const how = wayOf(draw % 16, before !== undefined);
  if (how === null) return;
  vessel.writes += 1;
  fleet.count(`writes: ${how}`);
  const value = valueOf(fleet, vessel, draw);
  const clockBefore = tableClock(vessel);
  if (how === 'delete') table.delete(key);
  else table[how](key, value);
  const time = tableClock(vessel);
  const isDeleted = how === 'delete';
  if (!isDeleted && before?.owner === node.name && before.value === value) {
    if (time !== clockBefore)
      fail(fleet, `${node.name} advanced its clock for an unchanged value of ${key}`);
    return;
  }
  fleet.model.wrote(address, { life: node, time, isDeleted, value });
  const after = table.get(key, { detail: true });
  const isRead = isDeleted ? after === undefined : after?.value === value && after.time === time;
  if (!isRead) fail(fleet, `${node.name} cannot read what it wrote to ${key}`);
}

/** Picks a value. Sometimes other nodes write the same one, so only time and owner distinguish the writes. */
function valueOf(fleet: Fleet, vessel: Vessel, draw: number): string {
  const lengths = fleet.settings.faults.includes('large') ? LARGE_LENGTHS : LENGTHS;
  const isLarge = (draw >> 6) % 4 === 0;
  const length = nth(isLarge ? lengths : LENGTHS, draw >> 4) as number;
  if (length > 1_400) fleet.count('large values');
  const text = (draw >> 5) % 5 === 0 ? 'up' : `${vessel.node.name} ${vessel.writes}`;
  return text.padEnd(length, '.');
}

function tableClock({ node }: Vessel): number {
  return node.db.stats().tables.clocks.table;
}

function fail(fleet: Fleet, text: string): void {
  fleet.world.fail(new Error(text));
}

function wayOf(draw: number, isThere: boolean): 'create' | 'update' | 'set' | 'delete' | null {
  if (draw < 5) return 'set';
  if (draw < 11) return isThere ? 'update' : 'create';
  if (draw < 12) return isThere ? null : 'create';
  return isThere ? 'delete' : null;
}

/** Performs the next step of a key rotation: add, use or remove. */
function rotate(fleet: Fleet, step: Step): void {
  const { keys, vessels, settings, world } = fleet;
  const [first, second] = keys;
  if (!settings.isEncrypted || first === undefined) return;
  const clusters = vessels.map(({ node }) => node.db.keyring);
  if (fleet.forger !== null) clusters.push(fleet.forger.keyring);
  if (second === undefined) {
    const next = fleet.nextKey();
    fleet.keys = [first, next];
    for (const cluster of clusters) cluster.add(next);
    fleet.count('keys added');
    world.note('all add a key');
  } else if (step.key % 3 === 0 && !settings.isPrompt) {
    for (const cluster of clusters) cluster.use(first);
    for (const cluster of clusters) cluster.remove(second);
    fleet.keys = [first];
    fleet.count('keys removed');
    world.note('all use one key and remove the other');
  } else {
    // Only some at first, as when an operator goes from host to host.
    const some = clusters.filter((_, i) => ((step.other >> (i % 12)) & 1) === 0);
    for (const cluster of some) cluster.use(second);
    fleet.keys = [second, first];
    fleet.count('keys used');
    world.note(`${some.length} use the other key`);
  }
}

/** The old peer sends a member a tombstone for another member's live key. */
function forge(fleet: Fleet, victim: Vessel, step: Step): void {
  const { vessels, forger, model, world } = fleet;
  if (forger === null) return;
  const writes = vessels
    .filter((vessel) => vessel !== victim)
    .flatMap((owner) => [...model.standingOf(owner.node)].map((write) => ({ owner, write })))
    .filter(({ write: [, { isDeleted }] }) => !isDeleted)
    .sort(({ write: [, a] }, { write: [, b] }) => b.time - a.time);
  // The forgery may overtake what was written just now.
  const chosen = nth(writes, step.key % 4 !== 0 ? 0 : step.key);
  if (chosen === undefined) return;
  const [address] = chosen.write;
  const { network, table, key } = address;
  const entry = fleet.table(chosen.owner, network, table)?.get(key, { detail: true });
  if (entry === undefined || !sendForged(forger, victim.node.name, address, entry)) return;
  fleet.count('forged tombstones');
  world.note(`forged for ${victim.node.name}: ${key} of ${entry.owner} is deleted`);
}
