/* Chooses the members that a leaving node asks to take its lasting entries (`copies/hand-over/hand-over.ts`). */

/** A hand-over asks this many members at first. */
export const FIRST_ASKED = 3;

/**
 * Rotates the members so that the first name after ours comes first. In this way, nodes that leave at the same time ask
 * different members first.
 *
 * @param members - in name order
 */
export function inTurn(localName: string, members: readonly string[]): string[] {
  return [
    ...members.filter((name) => name > localName),
    ...members.filter((name) => name < localName),
  ];
}
