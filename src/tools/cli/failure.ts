/** Exit codes, documented in `docs/reference/cli.md`. */
export const EXIT = {
  /** Nothing is wrong. */
  fine: 0,
  /** The cluster has a problem, or the requested item does not exist. */
  problem: 1,
  /** The arguments are invalid. */
  usage: 2,
  /** No member answers. */
  noAnswer: 3,
} as const;

/** A failed command, with a short message for the operator. */
export class Failure extends Error {
  readonly exitCode: number;

  constructor(exitCode: number, message: string) {
    super(message);
    this.exitCode = exitCode;
  }
}
