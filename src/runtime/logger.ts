import type { Clock } from './time/clock.ts';

/** Named values that belong to a log line. Never keys, payloads or plaintext. */
export type LogFields = Readonly<Record<string, unknown>>;

/**
 * Receives log lines. Fields come before the message, as pino takes them. winston, `console` and the loggers of
 * NestJS and Sentry are recognised, and get lines in their own form.
 *
 * Nothing is logged unless you supply a logger.
 */
export interface Logger {
  /** Details for finding a fault. */
  debug(fields: LogFields, message: string): void;
  /** Ordinary events. */
  info(fields: LogFields, message: string): void;
  /** Something that an operator should look at. */
  warn(fields: LogFields, message: string): void;
  /** A failure inside the node or in a listener. */
  error(fields: LogFields, message: string): void;
}

const ignore = (): void => undefined;

/** Drops every line; the default. */
export const silentLogger: Logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };

/**
 * Limits each warning or error to once a minute per subject.
 *
 * The next line for a subject reports the suppressed count as `repeated`. Debug and info lines are not
 * limited, because users who enable them want them all.
 *
 * @param clock - measures the interval
 */
export function quietLogger(logger: Logger, clock: Clock): Logger {
  const throttle = new WarningThrottle(clock);
  const limited =
    (level: 'warn' | 'error') =>
    (fields: LogFields, message: string): void => {
      const repeated = throttle.admit(message, subjectOf(fields));
      if (repeated === null) return;
      logger[level](repeated === 0 ? fields : { ...fields, repeated }, message);
    };
  return {
    debug: (fields, message) => {
      logger.debug(fields, message);
    },
    info: (fields, message) => {
      logger.info(fields, message);
    },
    warn: limited('warn'),
    error: limited('error'),
  };
}

/**
 * Limits warnings and log lines to one per subject per minute.
 *
 * Peers control how often a subject comes up and how many subjects there are, since packet sources are
 * easy to forge. So each kind has its own cap on subjects per minute, and one kind cannot silence another.
 */
export class WarningThrottle {
  readonly #clock: Clock;
  /** For each kind, the last report of each subject, oldest first. */
  readonly #reports = new Map<string, Map<string, Report>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Whether to report now. After returning true, it returns false for that subject for a minute.
   *
   * @param kind - a constant, never text from a peer: the number of kinds is not limited
   * @param subject - distinguishes warnings of one kind; omit it if there is only one
   */
  isDue(kind: string, subject = ''): boolean {
    return this.admit(kind, subject) !== null;
  }

  /** Like `isDue`, but returns the number of reports suppressed since the last one, or null if not due. */
  admit(kind: string, subject: string): number | null {
    const now = this.#clock.now();
    const subjects = this.#reports.getOrInsert(kind, new Map());
    const last = subjects.get(subject);
    if (last !== undefined && now - last.at < THROTTLE_MS) {
      last.repeated += 1;
      return null;
    }
    subjects.delete(subject);
    for (const [other, { at }] of subjects) {
      if (subjects.size < MAX_SUBJECTS || now - at < THROTTLE_MS) break;
      subjects.delete(other);
    }
    if (subjects.size >= MAX_SUBJECTS) return null;
    subjects.set(subject, { at: now, repeated: 0 });
    return last?.repeated ?? 0;
  }
}

/** When a subject was last reported, and how many reports have been suppressed since. */
interface Report {
  readonly at: number;
  repeated: number;
}

/** Builds a line's subject from its identifying fields, ignoring measurements. */
function subjectOf(fields: LogFields): string {
  return JSON.stringify(SUBJECT_FIELDS.map((name) => fields[name]));
}

const SUBJECT_FIELDS = ['node', 'host', 'hook', 'code'] as const;
const THROTTLE_MS = 60_000;
/** Maximum subjects per kind per minute. */
const MAX_SUBJECTS = 64;
