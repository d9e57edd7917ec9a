import type { Table } from '../../../src/networkdb/index.ts';
import { NetworkDB, utf8 } from '../../../src/networkdb/index.ts';
import { randomBelow, randomFraction, SeededRandom } from '../../../src/runtime/index.ts';
import { losing } from '../../framework/loss.ts';
import { perform } from '../service/acts.ts';
import { nth, outcomeOf } from '../service/caller.ts';
import { Disk, KEY_FILE, textOf } from './disk.ts';
import type { Fleet, Instance } from './fleet.ts';
import { distribute, isCurrent, rekey, replaceKeys } from './key-steps.ts';
import { optionsOf } from './options.ts';
import type { Step } from './script.ts';

/*
 * "Change the key after a leak" in docs/run/keys.md, with rollbacks and retries, during deploys, writes and rotations. The run's mild
 * faults return meanwhile: packets are lost, doubled and reordered, and processes crash. Partitions do not, because a
 * member that misses the last step is shut out by design.
 *
 * A process that keeps the old key is a member at the start. It runs no service, so it shares only a network of its
 * own with the members.
 */

type Keys = readonly [Uint8Array, ...Uint8Array[]];
type Way = 'the environment' | 'files' | 'the keyring';

const VAULT = 'vault';
/** Members have read their key files after this time. */
const STEP_MS = 3_000;
/** The manual's half a minute. */
const WORTHLESS_MS = 30_000;
const MAX_LOSS_RATE = 0.1;
/** In each step, about this many members are disturbed, however large the cluster is. */
const DISTURBED = 1.5;

/** Changes the key in the way that the step draws. */
export async function changeKey(fleet: Fleet, step: Step): Promise<void> {
  const [old, second] = fleet.keys;
  // In a prompt run no member may be declared dead.
  if (!isCurrent(fleet) || fleet.settings.isPrompt || fleet.instances.length < 2) return;
  if (old !== undefined && second === undefined) await new KeyChange(fleet, step, old).play();
}

class KeyChange {
  readonly #fleet: Fleet;
  readonly #step: Step;
  readonly #old: Uint8Array;
  readonly #way: Way;
  readonly #random: SeededRandom;
  readonly #written: string[] = [];

  constructor(fleet: Fleet, step: Step, old: Uint8Array) {
    this.#fleet = fleet;
    this.#step = step;
    this.#old = old;
    this.#random = new SeededRandom((step.node << 16) | step.other);
    const others = step.key % 2 === 0 ? 'the environment' : 'the keyring';
    this.#way = fleet.settings.hasKeyFile && step.key % 5 < 3 ? 'files' : others;
  }

  async play(): Promise<void> {
    const [fleet, old, written] = [this.#fleet, this.#old, this.#written];
    const { instances, world } = fleet;
    fleet.count(`keys changed through ${this.#way}`);
    const holder = await startHolder(fleet, this.#step, old);
    if (this.#happens(2 / 3))
      await outcomeOf(this.#anyMember().node.db.rotateKey({ revoke: false }));
    await this.#write(this.#anyMember());
    await world.sleep(STEP_MS);

    this.#stir();
    const next = distribute(fleet);
    const stages: readonly Keys[] = [[old], [old, next], [next, old], [next]];
    for (const stage of this.#route()) await this.#take(stages[stage] as Keys);
    fleet.keys = [old];
    replaceKeys(fleet, next);
    await world.sleep(WORTHLESS_MS);

    const before = written.length;
    for (const instance of instances) await this.#write(instance);
    fleet.endFaults();
    await world.sleep(WORTHLESS_MS);
    const vaults = await Promise.all(instances.map(({ node }) => vaultOf(node.db)));
    fleet.record({
      kind: 'keyChanged',
      way: this.#way,
      readBefore: written.slice(0, before).filter((key) => holder.vault.has(key)).length,
      readAfter: written.slice(before).filter((key) => holder.vault.has(key)).length,
      lost: written.filter((key) => !vaults.every((vault) => vault.has(key))).length,
    });
    holder.crash();
  }

  /** The steps in the order in which they are taken; 0 is the start. In key files, step 2 is final. */
  #route(): readonly number[] {
    const ofStep2 =
      this.#way === 'files'
        ? []
        : [
            [2, 1],
            [2, 1, 0, 1],
          ];
    const detour = this.#pick([[], [0, 1], ...ofStep2]);
    this.#fleet.count('steps of a change of key rolled back', detour.length / 2);
    return [1, ...detour, 2, 3];
  }

  #stir(): void {
    const fleet = this.#fleet;
    const { duplicateRate, jitterMs, lossRate, reorderRate } = fleet.settings;
    if (lossRate + duplicateRate + reorderRate + jitterMs === 0 && !fleet.has('crash')) return;
    fleet.count('changes of key under faults');
    fleet.record({ kind: 'stirred' });
    const links = { duplicateRate, jitterMs, reorderRate };
    fleet.world.setLinks({ ...links, ...losing(Math.min(lossRate, MAX_LOSS_RATE)) });
  }

  /** Takes one step on each member in turn. */
  async #take(keys: Keys): Promise<void> {
    const [fleet, way] = [this.#fleet, this.#way];
    const before = fleet.keys;
    const members = [...fleet.instances];
    const share = Math.min(1 / 2, DISTURBED / members.length);
    fleet.keys = keys;
    fleet.world.note(`a step of a change of key through ${way} begins`);
    for (const member of members) {
      if (way !== 'the environment') fleet.give(member, keys);
      if (way === 'files') member.disk.set(KEY_FILE, keys.map(textOf).join(''));
      if (way === 'the keyring') callKeyring(member, before, keys);
      await fleet.world.sleep(randomBelow(this.#random, Math.round(2 * share * STEP_MS)));
      const isDeployed = way === 'the environment' || this.#happens(share);
      const instance = isDeployed ? await this.#replace(member, keys) : member;
      if (this.#happens(share / 2)) rekey(fleet, this.#anyMember());
      await this.#write(instance);
    }
    await fleet.world.sleep(STEP_MS);
  }

  /** Replaces a member by a process with the keys of this step, which starts before or after the member stops. */
  async #replace(member: Instance, keys: Keys): Promise<Instance> {
    const [fleet, way] = [this.#fleet, this.#way];
    const overlaps = this.#happens(1 / 2);
    if (!overlaps) await this.#end(member);
    // A key file that an operator wrote wins over the configuration.
    const isMembers = member.disk.get(KEY_FILE)?.includes('#: configured') !== false;
    const keepsDisk = !overlaps && (way === 'files' || isMembers);
    const disk = keepsDisk ? member.disk : new Disk(`${member.disk.id}+`);
    if (way === 'files' && !keepsDisk) {
      disk.hasReadOnlyKeys = this.#happens(1 / 2);
      disk.set(KEY_FILE, keys.map(textOf).join(''));
    }
    const instance = await fleet.start({ disk, keys });
    await fleet.join(instance, 0);
    for (const network of fleet.networks) fleet.enter(instance, network, 0);
    await vaultOf(instance.node.db);
    if (overlaps) await this.#end(member);
    return instance;
  }

  /** A member crashes only if the others have all writes, so that none may be lost. */
  async #end(member: Instance): Promise<void> {
    const fleet = this.#fleet;
    const vaults = await Promise.all(fleet.instances.map(({ node }) => vaultOf(node.db)));
    const isSpread = vaults.every((vault) => this.#written.every((key) => vault.has(key)));
    if (fleet.has('crash') && isSpread && this.#happens(1 / 3)) {
      fleet.count('crashes during a change of key');
      fleet.crash(member);
    } else await fleet.stop(member, true);
  }

  async #write({ node, service }: Instance): Promise<void> {
    const [step, written] = [this.#step, this.#written];
    const key = String(written.length);
    perform(service, 'setting', { ...step, key: step.key + written.length });
    (await vaultOf(node.db)).set(key, 'secret');
    written.push(key);
  }

  #anyMember(): Instance {
    return this.#pick(this.#fleet.instances);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return nth(items, randomBelow(this.#random, items.length)) as Item;
  }

  #happens(share: number): boolean {
    return randomFraction(this.#random) < share;
  }
}

function callKeyring({ node: { db } }: Instance, before: readonly Uint8Array[], keys: Keys): void {
  for (const key of keys) if (!before.includes(key)) db.keyring.add(key);
  if (keys[0] !== before[0]) db.keyring.use(keys[0]);
  for (const key of before) if (!keys.includes(key)) db.keyring.remove(key);
}

async function startHolder(
  { settings, instances, world }: Fleet,
  { id }: Step,
  key: Uint8Array,
): Promise<{ readonly vault: Table<string>; readonly crash: () => void }> {
  const machine = world.start(`holder ${id}`, () => undefined);
  const options = optionsOf({ ...settings, hasKeyFile: false }, { keys: [key], hasFile: false });
  const { host: bindAddress, runtime } = machine;
  const db = await NetworkDB.create({ ...options, nodeName: `holder${id}`, bindAddress, runtime });
  db.on('warning', () => undefined);
  await db.join(instances.map(({ node }) => node.host));
  return { vault: await vaultOf(db), crash: () => machine.crash() };
}

async function vaultOf(db: NetworkDB): Promise<Table<string>> {
  const network = db.network(VAULT) ?? (await db.joinNetwork(VAULT));
  return network.table('secrets', utf8(), { lifetime: 'network' });
}
