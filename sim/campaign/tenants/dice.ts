/** The random choices of an episode. */
export interface Dice {
  oneOf<T>(items: readonly T[]): T;
  /** Draws different items, or all if there are no more. */
  someOf<T>(items: readonly T[], count: number): T[];
}
