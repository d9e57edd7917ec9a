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
}

/** A problem that is over is still shown for this long. */
export const RECENT_MS = 600_000;
