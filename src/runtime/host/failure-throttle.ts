import type { LogFields, Logger } from '../logger.ts';
import { silentLogger } from '../logger.ts';
import { printable } from '../text.ts';
import type { Clock } from '../time/clock.ts';
import { codecFailureOf, errorText, readThrown, withCauses, withoutValues } from './thrown.ts';

/** What a report says about the failures that were not reported before it. */
export interface Unreported {
  /** Repeats of this failure since its last report. */
  readonly repeated?: number;
  /** Other failures that were over a limit. */
  readonly omitted?: number;
}

/**
 * Admits each distinct failure of the application's code once a minute.
 *
 * Two failures are the same if they have the same subject, they and their causes come from the same lines of code, and
 * they have the same message apart from numbers. Messages and names of channels can vary without end, so one line of
 * code gets only a share of a minute's reports, and cannot hide the failures of another. First reports and repeats are
 * limited separately, so that lasting failures cannot hide a new one either.
 */
export class FailureThrottle {
  readonly #clock: Clock;
  /** The last report of each failure, oldest first. */
  readonly #reports = new Map<string, { readonly at: number; repeated: number }>();
  /** The reports of this minute, by the scope of each limit. */
  readonly #spent = new Map<string, number>();
  /** The latest failures of codecs, by subject and reason. */
  readonly #ofCodecs = new Map<string, Identity>();
  #minuteBeganAt = -Infinity;
  #omitted = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * @param subject - the callback, with its table, channel or service
   * @returns null if the failure must not be reported now
   */
  admit(subject: string, error: unknown): Unreported | null {
    const now = this.#clock.now();
    const identity = this.#identify(subject, error);
    const { key } = identity;
    const last = this.#reports.get(key);
    const isDue = last === undefined || now - last.at >= MINUTE_MS;
    if (!isDue || !this.#spend(now, identity, last === undefined ? 'first' : 'repeat')) {
      if (last === undefined) this.#omitted += 1;
      else last.repeated += 1;
      return null;
    }
    this.#reports.delete(key);
    this.#reports.set(key, { at: now, repeated: 0 });
    const [oldest = key] = this.#reports.keys();
    if (this.#reports.size > 2 * MAX_REPORTS) this.#reports.delete(oldest);
    const [repeated, omitted] = [last?.repeated ?? 0, this.#omitted];
    this.#omitted = 0;
    return { ...(repeated > 0 && { repeated }), ...(omitted > 0 && { omitted }) };
  }

  /** One scan can fail on every value of a table, and formatting a stack costs several times as much as the read. */
  #identify(subject: string, error: unknown): Identity {
    const failure = codecFailureOf(error);
    if (failure === null) return identityOf(subject, error);
    const reason = `${subject} ${withoutNumbers(failure.reason.replace(/".*"/s, ''))}`;
    const identity = this.#ofCodecs.get(reason) ?? identityOf(subject, withoutValues(error));
    if (this.#ofCodecs.size >= 2 * MAX_REPORTS) this.#ofCodecs.clear();
    this.#ofCodecs.set(reason, identity);
    return identity;
  }

  /** Counts a report, unless it would exceed a limit. */
  #spend(now: number, { subject, line }: Identity, budget: 'first' | 'repeat'): boolean {
    if (now - this.#minuteBeganAt >= MINUTE_MS) {
      this.#minuteBeganAt = now;
      this.#spent.clear();
    }
    const limits = [
      [budget, MAX_REPORTS],
      [JSON.stringify([budget, line]), MAX_PER_LINE],
      [JSON.stringify([budget, line, subject]), MAX_PER_LINE_AND_SUBJECT],
    ] as const;
    const spent = (scope: string): number => this.#spent.get(scope) ?? 0;
    if (limits.some(([scope, limit]) => spent(scope) >= limit)) return false;
    for (const [scope] of limits) this.#spent.set(scope, spent(scope) + 1);
    return true;
  }
}

interface Identity {
  readonly subject: string;
  /** Where the error and its causes were thrown. */
  readonly line: string;
  /** Equal for repeats of a failure. */
  readonly key: string;
}

function identityOf(subject: string, error: unknown): Identity {
  const line = [...new Set(withCauses(error).map(originOf))].join();
  const message = withoutNumbers(readThrown(error).message);
  return { subject, line, key: JSON.stringify([subject, line, message]) };
}

/** An error's name and the line that threw it. A package throws for many callers, so the application's line counts too. */
function originOf(error: unknown): string {
  const { name, frames } = readThrown(error);
  const lines = frames.filter(isInScript);
  return `${name}${lines[0] ?? ''}${lines.find((line) => !line.includes('node_modules')) ?? ''}`;
}

/**
 * Wraps a logger, so that its warnings and errors with a field `error` pass a {@link FailureThrottle}.
 *
 * @param redact - returns the error as it may be logged
 */
export function failureLogger(
  logger: Logger,
  clock: Clock,
  redact: (error: unknown) => unknown = withoutValues,
): Logger {
  if (logger === silentLogger) return logger;
  const throttle = new FailureThrottle(clock);
  const limited =
    (level: 'warn' | 'error') =>
    (fields: LogFields, message: string): void => {
      if (!('error' in fields)) return logger[level](fields, message);
      const { error } = fields;
      const unreported = throttle.admit(failureSubject(message, fields), error);
      if (unreported !== null)
        logger[level]({ ...fields, error: redact(error), ...unreported }, message);
    };
  return {
    debug: (fields, message) => logger.debug(fields, message),
    info: (fields, message) => logger.info(fields, message),
    warn: limited('warn'),
    error: limited('error'),
  };
}

/** Joins what failed with the fields that say where. */
export function failureSubject(what: string, fields: LogFields): string {
  const { hook } = fields;
  return `${what.slice(0, MAX_SUBJECT_LENGTH)} ${typeof hook === 'string' ? hook : ''} ${placeOf(fields)}`;
}

/** What a printed warning adds for a failure: its stack, its place, and the counts of {@link Unreported}. */
export function failureText(fields: LogFields): string {
  const { error, repeated, omitted } = fields;
  const lines = [errorText(error)];
  if (placeOf(fields) !== '') lines.push(`In ${printable(placeOf(fields))}`);
  if (typeof repeated === 'number') lines.push(`Repeats since the last report: ${repeated}`);
  if (typeof omitted === 'number') lines.push(`Other failures that were not reported: ${omitted}`);
  return lines.join('\n');
}

function placeOf(fields: LogFields): string {
  return PLACE_FIELDS.filter((kind) => typeof fields[kind] === 'string')
    .map((kind) => `${kind} ${fields[kind] as string}`)
    .join(', ');
}

/** Masks numbers and hexadecimal ids, but not the digit in a name such as `line2`. */
function withoutNumbers(message: string): string {
  return message.replace(/\b[\da-f]+\b|\d{2,}/gi, (word) => (/\d/.test(word) ? '#' : word));
}

/** Built-in functions and Node's own modules throw for many callers. */
function isInScript(frame: string): boolean {
  return /:\d+\)?$/.test(frame) && !/[ (]node:/.test(frame);
}

const PLACE_FIELDS = ['network', 'table', 'channel', 'service', 'topic', 'nsp'];
const MAX_SUBJECT_LENGTH = 1_000;
const MINUTE_MS = 60_000;
const MAX_REPORTS = 256;
const MAX_PER_LINE = 64;
const MAX_PER_LINE_AND_SUBJECT = 10;
