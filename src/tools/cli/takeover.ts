import { beating } from './actors.ts';
import type { Change } from './change.ts';
import type { Merged } from './copies.ts';

/*
 * When the member that writes a command's changes goes away, some of them may be made, and a program may have
 * overwritten those since. A member confirms only its own writes, so the next one writes again what others may lack.
 * But it never writes over a value that is newer than the one that the command had read.
 */

/** A change, and the Lamport time of the key's newest version when the command read it. Absent if there was none. */
export type Planned = Change & { readonly seen?: number | undefined };

/**
 * Decides what is left to do of a change.
 *
 * @param held - what the members hold of the key now
 * @param seesAll - whether every member has told its version
 * @returns the change to write; `held` if all members have it; `overtaken` if the key has a newer value
 */
export function remainderOf<One extends Planned>(
  change: One,
  held: Merged | undefined,
  seesAll: boolean,
): One | 'held' | 'overtaken' {
  const isSame = JSON.stringify(change.value) === JSON.stringify(held?.newest.value ?? null);
  const isRewritten = (held?.newest.time ?? 0) > (change.seen ?? 0);
  if (isRewritten && !isSame) return 'overtaken';
  if (!isSame || !seesAll || held?.isDisputed === true) return beating(change, held);
  // The value was there before the command. The acting member writes it only if the expiry differs.
  return isRewritten ? 'held' : change;
}

/** Tells the operator of keys that keep a newer value than the command's. */
export function overtakenNotes(count: number): string[] {
  if (count === 0) return [];
  const keys = count === 1 ? 'one key, which keeps' : `${count} keys, which keep`;
  return [`a program has meanwhile changed ${keys} that newer value`];
}
