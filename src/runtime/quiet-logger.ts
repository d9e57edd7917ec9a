import type { Clock } from './time/clock.ts';
import type { LogFields, Logger } from './logger.ts';

/**
 * Limits each warning or error to once a minute per subject.
 *
 * Peers control both the rate and the number of subjects, so each message is also limited to
 * {@link MAX_SUBJECTS} subjects a minute. The next line for a subject reports the suppressed count as
 * `repeated`. Debug and info lines are not limited, because users who enable them want them all.
 *
 * @param clock - measures the interval
 */
export function quietLogger(logger: Logger, clock: Clock): Logger {
  const written = new Map<string, Map<string, Written>>();
  const limited =
    (level: 'warn' | 'error') =>
    (fields: LogFields, message: string): void => {
      const subjects = written.get(message) ?? new Map<string, Written>();
      written.set(message, subjects);
      const repeated = admit(subjects, subjectOf(fields), clock.now());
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

/** When a subject was last logged, and how many lines have been suppressed since. */
interface Written {
  readonly at: number;
  repeated: number;
}

/** Returns the suppressed count, or null to suppress this line. `subjects` is ordered oldest first. */
function admit(subjects: Map<string, Written>, subject: string, now: number): number | null {
  const last = subjects.get(subject);
  if (last !== undefined && now - last.at < WRITE_AGAIN_MS) {
    last.repeated += 1;
    return null;
  }
  subjects.delete(subject);
  for (const [other, { at }] of subjects) {
    if (subjects.size < MAX_SUBJECTS || now - at < WRITE_AGAIN_MS) break;
    subjects.delete(other);
  }
  if (subjects.size >= MAX_SUBJECTS) return null;
  subjects.set(subject, { at: now, repeated: 0 });
  return last?.repeated ?? 0;
}

/** Builds a line's subject from its identifying fields, ignoring measurements. */
function subjectOf(fields: LogFields): string {
  return JSON.stringify(SUBJECT_FIELDS.map((name) => fields[name]));
}

const SUBJECT_FIELDS = ['node', 'host', 'hook', 'code'] as const;
const WRITE_AGAIN_MS = 60_000;
/** Maximum subjects per message per minute. */
const MAX_SUBJECTS = 64;
