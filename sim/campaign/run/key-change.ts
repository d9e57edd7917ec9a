import type { Table } from '../../../src/networkdb/index.ts';
import { NetworkDB, utf8 } from '../../../src/networkdb/index.ts';
import { perform } from '../service/acts.ts';
import { outcomeOf } from '../service/caller.ts';
import { Disk, KEY_FILE } from './disk.ts';
import type { Fleet, Vessel } from './fleet.ts';
import { distribute, isCurrent, rekey, replaceKeys, textOf } from './key-steps.ts';
import { optionsOf } from './options.ts';
import type { Step } from './script.ts';

/*
 * The three steps of "Change the key" in docs/keys.md, during deploys, writes and rotations. A process that keeps the
 * old key is a member throughout. It runs no service, so it shares only a network of its own with the members.
 */

type Keys = readonly [Uint8Array, ...Uint8Array[]];
type Way = 'the environment' | 'files' | 'the keyring';

const VAULT = 'vault';
/** Members have read their key files after this time. */
const STEP_MS = 3_000;
/** The manual's half a minute. */
const WORTHLESS_MS = 30_000;

/** Changes the key in the way that the step draws. */
export async function changeKey(fleet: Fleet, step: Step): Promise<void> {
  const { settings, vessels, world } = fleet;
  const [old, second] = fleet.keys;
  // In a prompt run no member may be declared dead.
  if (
    !isCurrent(fleet) ||
    settings.isPrompt ||
    old === undefined ||
    second !== undefined ||
    vessels.length < 2
  )
    return;
  const others = step.key % 2 === 0 ? 'the environment' : 'the keyring';
  const way = settings.hasKeyFile && step.key % 3 !== 0 ? 'files' : others;
  fleet.count(`keys changed through ${way}`);
  const holder = await startHolder(fleet, step, old);
  const written: string[] = [];
  const write = async (vessel: Vessel): Promise<void> => {
    const key = String(written.length);
    perform(vessel.service, 'setting', { ...step, key: step.key + written.length });
    (await vaultOf(vessel.node.db)).set(key, 'secret');
    written.push(key);
  };
  if (step.other % 3 !== 0) await outcomeOf((vessels[0] as Vessel).node.db.rotateKey());
  await write(vessels[0] as Vessel);

  const next = distribute(fleet);
  let turn = 0;
  for (const keys of [[old, next], [next, old], [next]] as const) {
    fleet.keys = keys;
    for (const member of [...vessels]) {
      const draw = ((step.node << 16) | step.other) >> (2 * (turn++ % 14));
      if (way === 'files') member.disk.set(KEY_FILE, keys.map(textOf).join(''));
      if (way === 'the keyring') callKeyring(member, keys, old);
      await world.sleep(step.ms % STEP_MS);
      const isDeployed = way === 'the environment' || (draw & 1) === 0;
      const vessel = isDeployed ? await replace(fleet, member, keys, way, step) : member;
      if ((draw & 2) === 0 && step.ms % 2 === 0) rekey(fleet, vessel);
      await write(vessel);
    }
    await world.sleep(STEP_MS);
  }
  fleet.keys = [old];
  replaceKeys(fleet, next);
  await world.sleep(WORTHLESS_MS);

  const before = written.length;
  for (const vessel of vessels) await write(vessel);
  await world.sleep(WORTHLESS_MS);
  const vaults = await Promise.all(vessels.map(({ node }) => vaultOf(node.db)));
  fleet.record({
    kind: 'keyChanged',
    way,
    readBefore: written.slice(0, before).filter((key) => holder.vault.has(key)).length,
    readAfter: written.slice(before).filter((key) => holder.vault.has(key)).length,
    lost: written.filter((key) => !vaults.every((vault) => vault.has(key))).length,
  });
  holder.crash();
}

function callKeyring({ node: { db } }: Vessel, [first, second]: Keys, old: Uint8Array): void {
  if (second === undefined) db.keyring.remove(old);
  else if (first === old) db.keyring.add(second);
  else db.keyring.use(first);
}

/** Replaces a member by a process with the keys of this step, which starts before or after the member stops. */
async function replace(
  fleet: Fleet,
  member: Vessel,
  keys: Keys,
  way: Way,
  { node }: Step,
): Promise<Vessel> {
  const overlaps = node % 2 === 0;
  if (!overlaps) await fleet.stop(member, true);
  // A key file that an operator wrote wins over the configuration.
  const isMembers = member.disk.get(KEY_FILE)?.includes('#: configured') !== false;
  const keepsDisk = !overlaps && (way === 'files' || isMembers);
  const disk = keepsDisk ? member.disk : new Disk(`${member.disk.id}+`);
  if (way === 'files' && !keepsDisk) {
    disk.hasReadOnlyKeys = node % 4 === 0;
    disk.set(KEY_FILE, keys.map(textOf).join(''));
  }
  const vessel = await fleet.start({ disk, keys });
  await fleet.join(vessel);
  for (const network of fleet.networks) fleet.enter(vessel, network, 0);
  await vaultOf(vessel.node.db);
  if (overlaps) await fleet.stop(member, true);
  return vessel;
}

async function startHolder(
  { settings, vessels, world }: Fleet,
  { id }: Step,
  key: Uint8Array,
): Promise<{ readonly vault: Table<string>; readonly crash: () => void }> {
  const machine = world.start(`holder ${id}`, () => undefined);
  const options = optionsOf(
    { ...settings, hasKeyFile: false },
    { release: '0.3', keys: [key], hasFile: false },
  );
  const { host: bindAddress, runtime } = machine;
  const db = await NetworkDB.create({ ...options, nodeName: `holder${id}`, bindAddress, runtime });
  db.on('warning', () => undefined);
  await db.join(vessels.map(({ node }) => node.host));
  return { vault: await vaultOf(db), crash: () => machine.crash() };
}

async function vaultOf(db: NetworkDB): Promise<Table<string>> {
  const network = db.network(VAULT) ?? (await db.joinNetwork(VAULT));
  return network.table('secrets', utf8(), { lifetime: 'network' });
}
