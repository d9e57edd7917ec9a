import type { Resource } from '../../memberlist/index.ts';
import { resourceFields } from '../../memberlist/index.ts';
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
 * A failure that nobody else hears of raises a warning. A failure that is returned to a remote caller raises none, but
 * is logged, because the caller gets no stack trace. Report a callback's failure in the async context in which the
 * callback ran.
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
  callbackThrew(hook: string, error: unknown, resource?: Resource): void {
    this.#parts.counters.add('listeners.failed');
    logInPresentContext(() => this.#parts.warn.listenerThrew(hook, error, resource));
  }

  /**
   * Like `callbackThrew`, for an event's listener or for `onUnreadable`. It also logs the error, and makes a running
   * simulation fail.
   */
  listenerThrew(hook: string, error: unknown, resource?: Resource): void {
    const fields = { hook, ...(resource && resourceFields(resource)), error };
    logInPresentContext(() => this.#listenerLog.error(fields, 'a listener threw'));
    this.#parts.onListenerThrow?.(error);
    this.callbackThrew(hook, error, resource);
  }

  /** The function of a table's index threw for a key, or returned no terms of a valid type. */
  indexThrew(resource: Resource, key: string, error: unknown): void {
    this.#parts.counters.add('listeners.failed');
    logInPresentContext(() => this.#parts.warn.indexThrew(resource, key, error));
  }

  /** A service's handler threw or rejected, or its reply could not be encoded. */
  handlerThrew(resource: Resource, from: string, error: unknown): void {
    const text = `the handler of the service ${resource.name} failed`;
    logInPresentContext(() =>
      this.#serviceLog.error({ ...resourceFields(resource), from, error }, text),
    );
  }

  /** Counts and reports a value, message or request that a codec could not read. @param from - its writer */
  unreadable(
    resource: Resource,
    from: string,
    error: GossipError,
    key?: string,
    isOver?: () => boolean,
  ): void {
    this.countUnreadable(resource);
    if (resource.kind === 'service') {
      const text = `the service ${resource.name} could not read a request`;
      this.#serviceLog.error(unreadableFields(resource, from, error), text);
    } else if (resource.kind === 'channel')
      this.#parts.warn.unreadableMessage(resource, from, error);
    else this.#parts.warn.unreadableValue(resource, from, error, key, isOver);
  }

  /**
   * Counts an unreadable value without reporting it. Use this instead of `unreadable()` if the error already goes to a
   * local caller or to `onUnreadable`.
   */
  countUnreadable(resource: Resource): void {
    const { kind } = resource;
    this.#parts.operations.unreadable(resource);
    const { counters } = this.#parts;
    if (kind === 'channel') counters.add('channels.unreadable');
    else if (kind === 'service') counters.add('services.unreadable');
    else counters.add('tables.unreadable');
  }
}
