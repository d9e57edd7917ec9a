import type { Clock } from '../../runtime/index.ts';

/**
 * Limits warnings to one per subject per minute.
 *
 * Peers control how often a subject comes up and how many subjects there are, since packet sources are
 * easy to forge. So each kind has its own cap on subjects per minute, and one kind cannot silence another.
 */
export class Reminders {
  readonly #clock: Clock;
  /** For each kind, when each subject was last reported, oldest first. */
  readonly #toldAt = new Map<ReminderKind, Map<string, number>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Whether to report now. After returning true, it returns false for that subject for a minute.
   *
   * @param kind - the category of the warning
   * @param subject - distinguishes warnings of one kind; omit it if there is only one
   */
  isDue(kind: ReminderKind, subject = ''): boolean {
    const now = this.#clock.now();
    const toldAt = this.#toldAt.get(kind) ?? new Map<string, number>();
    this.#toldAt.set(kind, toldAt);
    for (const [told, at] of toldAt) {
      if (now - at < TELL_AGAIN_MS) break;
      toldAt.delete(told);
    }
    if (toldAt.has(subject) || toldAt.size >= MAX_SUBJECTS) return false;
    toldAt.set(subject, now);
    return true;
  }
}

/** The categories of rate-limited warnings. */
export type ReminderKind =
  | 'packets'
  | 'streams'
  | 'conflict'
  | 'address'
  | 'incarnation'
  | 'blocked'
  | 'peers file'
  | 'key log'
  | 'unreached'
  | 'limit'
  | 'descriptors'
  | 'oversize'
  | 'seeds'
  | 'clock'
  | 'key file'
  | 'rotation';

const TELL_AGAIN_MS = 60_000;
/** Maximum subjects reported per kind per minute. */
const MAX_SUBJECTS = 64;
