import type { Place } from '../../memberlist/index.ts';
import { placeFields } from '../../memberlist/index.ts';
import type { Clock, Counters, GossipError, Logger } from '../../runtime/index.ts';
import { failureLogger, logInPresentContext, withoutProperties } from '../../runtime/index.ts';
import type { TableWarnings } from '../warnings.ts';
import { unreadableFields } from '../warnings.ts';
import type { Operations } from './operations.ts';

interface Parts {
  readonly clock: Clock;
  readonly counters: Counters;
  readonly logger: Logger;
  readonly operations: Operations;
  readonly warn: TableWarnings;
  readonly onListenerThrow: ((error: unknown) => void) | undefined;
}

/**
 * Counts and reports the failures of the application's callbacks and codecs. No method throws.
 *
 * A failure that nobody else hears of raises a warning. One that reaches a remote caller is only logged, because the
 * caller gets no stack. Report a callback's failure in the async context in which the callback ran.
 */
export class Failures {
  readonly #parts: Parts;
  readonly #listenerLog: Logger;
  readonly #serviceLog: Logger;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#listenerLog = failureLogger(parts.logger, parts.clock);
    this.#serviceLog = failureLogger(parts.logger, parts.clock, withoutProperties);
  }

  /** A subscriber, or a callback of an add-on, threw or rejected. */
  callbackThrew(hook: string, error: unknown, place?: Place): void {
    this.#parts.counters.add('listeners.failed');
    logInPresentContext(() => this.#parts.warn.listenerThrew(hook, error, place));
  }

  /** Like `callbackThrew`, for an event's listener or `onUnreadable`. These also log an error, and fail a simulation. */
  listenerThrew(hook: string, error: unknown, place?: Place): void {
    const fields = { hook, ...(place && placeFields(place)), error };
    logInPresentContext(() => this.#listenerLog.error(fields, 'a listener threw'));
    this.#parts.onListenerThrow?.(error);
    this.callbackThrew(hook, error, place);
  }

  /** A service's handler threw or rejected, or its reply could not be encoded. */
  handlerThrew(place: Place, from: string, error: unknown): void {
    const text = `the handler of the service ${place.name} failed`;
    logInPresentContext(() => this.#serviceLog.error({ ...placeFields(place), from, error }, text));
  }

  /** Counts and reports a value, message or request that a codec could not read. @param from - its writer */
  unreadable(place: Place, from: string, error: GossipError, key?: string): void {
    this.countUnreadable(place);
    if (place.kind === 'service') {
      const text = `the service ${place.name} could not read a request`;
      this.#serviceLog.error(unreadableFields(place, from, error), text);
    } else if (place.kind === 'channel') this.#parts.warn.unreadableMessage(place, from, error);
    else this.#parts.warn.unreadableValue(place, from, error, key);
  }

  /** Counts an unreadable value. Call it directly if the error goes to a local caller or to `onUnreadable`. */
  countUnreadable(place: Place): void {
    const { kind } = place;
    this.#parts.operations.unreadable(place);
    const { counters } = this.#parts;
    if (kind === 'channel') counters.add('channels.unreadable');
    else if (kind === 'service') counters.add('services.unreadable');
    else counters.add('tables.unreadable');
  }
}
