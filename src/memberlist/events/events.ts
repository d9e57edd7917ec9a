import type { Counters, Logger } from '../../runtime/index.ts';
import { printable } from '../../runtime/index.ts';
import type { MemberObserver } from './delegates.ts';
import type { EventItem, EventTap } from './event-stream.ts';
import type { Warning, WarningCode } from './warnings.ts';
import type { Member, MemberRecord } from '../members/member.ts';
import { toMember } from '../members/member.ts';

/** Two processes claim one name. */
export interface NameConflict {
  /** The member that holds the name, as we know it. */
  readonly existing: Member;
  /** Where the other claim came from. */
  readonly claimed: { readonly host: string; readonly port: number };
}

/** Member events and their payloads. */
export interface MemberEventMap {
  /** A node that was unknown or gone is now alive. */
  join: [member: Member];
  /** A member is not responding. It still has time to refute. */
  suspect: [member: Member];
  /** A member was declared dead without having left. */
  fail: [member: Member];
  /** A member left on purpose. */
  leave: [member: Member];
  /** A member changed its metadata. */
  update: [member: Member];
  nameConflict: [conflict: NameConflict];
  warning: [warning: Warning];
}

/** One event of a member, as an item of `events()`. */
export type MemberEvent = EventItem<MemberEventMap>;

/** One listener of one event. */
export type Listener<Args extends unknown[]> = (...args: Args) => void;

type AnyListener = (...args: unknown[]) => void;

/**
 * Typed listeners, isolated from the protocol. They run in registration order, and any error they
 * throw is counted and logged.
 */
export class Listeners<Events extends { [Name in keyof Events]: unknown[] }> {
  readonly #byName = new Map<keyof Events, Set<AnyListener>>();
  readonly #taps = new Set<EventTap>();
  readonly #onThrow: (event: keyof Events, error: unknown) => void;

  constructor(onThrow: (event: keyof Events, error: unknown) => void) {
    this.#onThrow = onThrow;
  }

  on<Name extends keyof Events>(name: Name, listener: Listener<Events[Name]>): void {
    const listeners = this.#byName.get(name) ?? new Set();
    this.#byName.set(name, listeners.add(listener as unknown as AnyListener));
  }

  off<Name extends keyof Events>(name: Name, listener: Listener<Events[Name]>): void {
    this.#byName.get(name)?.delete(listener as unknown as AnyListener);
  }

  emit<Name extends keyof Events>(name: Name, ...args: Events[Name]): void {
    const listeners = this.#byName.get(name);
    // Iterate over a copy, so that a listener added during the emit does not get this event.
    if (listeners !== undefined)
      for (const listener of [...listeners]) this.#call(listener, name, args);
    for (const tap of this.#taps) tap.push(name, args[0]);
  }

  #call<Name extends keyof Events>(listener: AnyListener, name: Name, args: Events[Name]): void {
    try {
      listener(...args);
    } catch (error) {
      this.#onThrow(name, error);
    }
  }

  /** Whether an event has a listener. Taps do not count. */
  has(name: keyof Events): boolean {
    return (this.#byName.get(name)?.size ?? 0) > 0;
  }

  /** The number of listeners and taps. */
  get size(): number {
    let size = this.#taps.size;
    for (const listeners of this.#byName.values()) size += listeners.size;
    return size;
  }

  /** Sends every event to the tap, until it is removed or the listeners are cleared. */
  tap(tap: EventTap): void {
    this.#taps.add(tap);
  }

  untap(tap: EventTap): void {
    this.#taps.delete(tap);
  }

  clear(): void {
    this.#byName.clear();
    for (const tap of [...this.#taps]) tap.end();
  }
}

/**
 * Reports each change after it takes effect: first to the observer, then to listeners.
 */
export class MemberEvents {
  readonly listeners: Listeners<MemberEventMap>;
  readonly #observer: MemberObserver;
  readonly #counters: Counters;
  readonly #logger: Logger;
  readonly #warnings: Logger;
  readonly #onThrow: ((error: unknown) => void) | undefined;

  /**
   * @param o - `warnings` logs messages that the caller already rate-limits, and `logger` logs the rest;
   * `onThrow` receives errors thrown by listeners
   */
  constructor(o: {
    observer: MemberObserver;
    counters: Counters;
    logger: Logger;
    warnings: Logger;
    onThrow?: ((error: unknown) => void) | undefined;
  }) {
    this.#observer = o.observer;
    this.#counters = o.counters;
    this.#logger = o.logger;
    this.#warnings = o.warnings;
    this.#onThrow = o.onThrow;
    this.listeners = new Listeners((event, error) => {
      this.#failed(`on ${event}`, error);
    });
  }

  joined(record: MemberRecord): void {
    const member = toMember(record);
    this.#observe('onJoin', member, record);
    this.listeners.emit('join', member);
  }

  suspected(record: MemberRecord): void {
    this.listeners.emit('suspect', toMember(record));
  }

  gone(record: MemberRecord): void {
    const member = toMember(record);
    this.#observe('onLeave', member, record);
    this.listeners.emit(record.state === 'left' ? 'leave' : 'fail', member);
  }

  updated(record: MemberRecord): void {
    const member = toMember(record);
    this.#observe('onUpdate', member, record);
    this.listeners.emit('update', member);
  }

  nameConflict(conflict: NameConflict): void {
    this.#warnings.error({ node: conflict.existing.name, ...conflict.claimed }, 'name used twice');
    this.listeners.emit('nameConflict', Object.freeze(conflict));
  }

  warn(code: WarningCode, text: string, fields: Readonly<Record<string, unknown>> = {}): void {
    const message = printable(text);
    this.#counters.add(`warnings.${code}`);
    this.#warnings.warn({ code, ...fields }, message);
    this.listeners.emit('warning', Object.freeze({ code, message, fields: Object.freeze(fields) }));
  }

  #observe(hook: keyof MemberObserver, member: Member, { startId }: MemberRecord): void {
    try {
      this.#observer[hook]?.(member, startId);
    } catch (error) {
      this.#failed(hook, error);
    }
  }

  #failed(hook: string, error: unknown): void {
    this.#counters.add('hooks.failed');
    this.#logger.error({ hook, error }, 'a listener threw');
    this.#onThrow?.(error);
  }
}
