import type { EntryAddress } from '../../../src/networkdb/index.ts';
import type { Fleet, Vessel } from './fleet.ts';

/**
 * Extra checks for prompt runs, which have no loss and no failures. A first sync must deliver all entries of
 * established members, and no node may see a live entry disappear.
 */

/** Milliseconds after which everybody knows of a join, in a run that loses nothing. */
const KNOWN_MS = 1_000;

/**
 * Records the entries that a member must have after its first sync of a network.
 *
 * @returns a function to call after the sync, which fails the run if an entry is missing
 */
export function firstExchange(fleet: Fleet, vessel: Vessel, network: string): () => void {
  const { world, model, settings, vessels } = fleet;
  const before = world.now - KNOWN_MS;
  const isOld = ({ memberSinceMs }: Vessel): boolean => (memberSinceMs ?? Infinity) <= before;
  if (!settings.isPrompt || !isOld(vessel)) return () => undefined;
  const owners = vessels.filter((other) => {
    const sinceMs = other.networks.get(network)?.sinceMs ?? Infinity;
    return other !== vessel && isOld(other) && sinceMs <= before;
  });
  const live = ({ node }: Vessel): readonly EntryAddress[] =>
    [...model.standingOf(node)]
      .filter(([address, { isDeleted }]) => address.network === network && !isDeleted)
      .map(([address]) => address);
  const wanted = owners.flatMap((owner) => live(owner).map((address) => ({ owner, address })));
  return () => {
    if (wanted.length > 0) fleet.count('first exchanges judged');
    for (const { owner, address } of wanted) {
      const stands = live(owner).some(
        (one) => one.table === address.table && one.key === address.key,
      );
      const held = fleet.table(vessel, network, address.table)?.get(address.key, { detail: true });
      if (!stands || held?.owner === owner.node.name) continue;
      const text = `${network} but lacks ${address.key} of ${owner.node.name}`;
      world.fail(new Error(`${vessel.node.name} has joined ${text}`));
    }
  };
}

/**
 * Fails the run if a watch reports the deletion of a live entry. Skips owners that reuse a name, because the earlier
 * process's leave may arrive late.
 */
export function judgeDelete(
  fleet: Fleet,
  vessel: Vessel,
  address: EntryAddress,
  previous: string,
): void {
  const { settings, world, model } = fleet;
  if (!settings.isPrompt || vessel.exited.has(address.network) || !fleet.isUp(vessel)) return;
  const owner = model.ownerOf(address, previous)?.name;
  if (owner === undefined || fleet.returned.has(owner)) return;
  world.fail(
    new Error(
      `${address.key} vanished for ${vessel.node.name} although its owner still publishes it`,
    ),
  );
}
