/** A problem and its fix. */
export interface Finding {
  /** Stable, for scripts: one of those in `docs/reference/cli.md`, or the code of a warning. */
  readonly code: string;
  readonly problem: string;
  readonly fix: string;
  /** The member whose reader, limit, file or event loop it is. */
  readonly member?: string;
  /** Whether the problem is over. */
  readonly isCured?: boolean;
  /** Set if many members can have this problem at once. */
  readonly shared?: Shared;
}

/** What a finding has in common with others. Findings are alike if their code, fix, `what` and `cause` are equal. */
export interface Shared {
  readonly members: readonly string[];
  /** Completes the sentence "120 members …". */
  readonly what: string;
  readonly cause?: string;
  /** The highest is given as the example. */
  readonly severity?: number;
}

/** A problem that is over is still shown for this long. */
export const RECENT_MS = 600_000;
/** The share of a limit from which its use is a problem. */
export const NEAR_LIMIT = 0.8;
