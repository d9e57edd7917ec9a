declare const SPACE: unique symbol;

/**
 * The name of one of the four spaces in which a network keeps its entries; see `networkdb/store/spaces.ts`.
 * The brand keeps a network's name from being passed in its place, which would miss three of the four.
 */
export type Space = string & { readonly [SPACE]: true };

/** Takes a name from the wire or a file as a space. Every text names one. */
export function asSpace(name: string): Space {
  return name as Space;
}
