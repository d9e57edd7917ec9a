import type { SessionData } from 'express-session';
import session from 'express-session';

import type { LocalNode, Network } from '../networkdb/index.ts';
import { checkFields, guarded, sharedState, StateError } from '../runtime/index.ts';
import { Sessions } from './sessions.ts';

/** Options of {@link sessionStore}. */
export interface SessionStoreOptions {
  /**
   * Stores with the same name on one network share their sessions. They use the tables `name` and `name:ended`.
   *
   * @defaultValue 'sessions'
   */
  readonly name?: string | undefined;
  /**
   * How long a session lasts after its last request, if its cookie has no `maxAge`.
   *
   * @defaultValue 86400000 (one day)
   */
  readonly ttlMs?: number | undefined;
  /**
   * How long a request waits for other members, at least 250. It goes on without those that have not answered. Give
   * every member the same value. Among a member's stores of one name, the first one's holds.
   *
   * @defaultValue 1000
   */
  readonly waitMs?: number | undefined;
}

type Done<T = void> = (error: unknown, result?: T) => void;

/** A cookie as express-session passes it, or as JSON has it. */
interface CookieTimes {
  readonly maxAge?: unknown;
  readonly expires?: unknown;
  readonly originalMaxAge?: unknown;
}

/** The limit of tables: a hundred years. */
const MAX_TTL_MS = 3_155_760_000_000;
const MIN_WAIT_MS = 250;
const MAX_WAIT_MS = 600_000;

/** A touch sends the whole session. It is left out while it would gain less than this share, or a minute. */
const TOUCH_SHARE = 0.01;
const MAX_TOUCH_STEP_MS = 60_000;

/** express-session lets `originalMaxAge` drift by milliseconds. */
const DRIFT_MS = 1_000;

/**
 * A store for express-session. Every member holds all sessions, and reads them from memory. A save or a logout
 * calls back when the other members have it.
 */
export class SessionStore extends session.Store {
  readonly #network: Network;
  readonly #sessions: Sessions;
  readonly #ttlMs: number;
  /** The life that each cookie had when it was loaded. It tells an outdated cookie from one that a request changed. */
  readonly #loadedLives = new WeakMap<CookieTimes, number>();

  /** Use {@link sessionStore}. */
  constructor(network: Network, options: SessionStoreOptions = {}) {
    super();
    checkFields('sessionStore', options, ['name', 'ttlMs', 'waitMs']);
    const { name = 'sessions', ttlMs = 86_400_000, waitMs = 1_000 } = options;
    this.#ttlMs = checkMs('ttlMs', ttlMs, 1, MAX_TTL_MS);
    checkMs('waitMs', waitMs, MIN_WAIT_MS, MAX_WAIT_MS);
    this.#network = network;
    this.#sessions = sessionsOf(network, name, waitMs);
  }

  /** Reads a session, or null. Other members are asked if it is missing here, or if this member may lag. */
  get(id: string, done: Done<SessionData | null>): void {
    this.#run(done, async () => {
      const text = await this.#sessions.read(keyOf(id));
      return text === undefined ? null : this.#noteLoaded(JSON.parse(text) as SessionData);
    });
  }

  /** Called by express-session, which gives a loaded session a new cookie object. */
  override createSession(
    ...given: Parameters<session.Store['createSession']>
  ): session.Session & SessionData {
    return this.#noteLoaded(super.createSession(...given));
  }

  /** Saves a session, unless it has been destroyed. */
  set(id: string, data: SessionData, done?: Done): void {
    this.#run(done, () => this.#save(keyOf(id), data));
  }

  /** Extends a session to the end of its cookie. That never undoes a save or a logout at another member. */
  override touch(id: string, data: SessionData, done?: Done): void {
    this.#run(done, async () => {
      const key = keyOf(id);
      const { text } = this.#sessions.copyOf(key);
      if (text === undefined) return;
      const held = JSON.parse(text) as SessionData;
      const loadedMs = this.#loadedLives.get(cookieOf(data));
      // Another request has changed the cookie's life since this one loaded it.
      if (hasLife(data, loadedMs) && !hasLife(held, loadedMs)) return;
      const ttlMs = this.#ttlOf(data);
      // A touch cannot move a deadline back.
      if (ttlMs <= 0 || maxAgeOf(data) < maxAgeOf(held) - DRIFT_MS)
        return this.#save(key, { ...held, cookie: data.cookie });
      this.#sessions.touch(key, ttlMs, Math.min(TOUCH_SHARE * ttlMs, MAX_TOUCH_STEP_MS));
    });
  }

  /** Ends a session for good, even one that has not arrived at this member. Later saves of its id are ignored. */
  destroy(id: string, done?: Done): void {
    this.#run(done, () => this.#end(keyOf(id)));
  }

  /** Lists this member's sessions, each with its `id`. Linear in their number. */
  override all(done: Done<(SessionData & { id: string })[]>): void {
    this.#run(done, () =>
      this.#sessions.keys().flatMap((key) => {
        const { text } = this.#sessions.copyOf(key);
        if (text === undefined) return [];
        return { ...(JSON.parse(text) as SessionData), id: decodeURIComponent(key) };
      }),
    );
  }

  /** Counts this member's sessions. Linear in their number. */
  override length(done: Done<number>): void {
    this.#run(done, () => this.#sessions.keys().length);
  }

  /** Destroys all sessions that this member holds. */
  override clear(done?: Done): void {
    this.#run(done, async () => {
      const { clock } = this.#network.node;
      for (const [at, key] of this.#sessions.keys().entries()) {
        this.#sessions.end(key);
        if (at % ENDS_PER_TURN === ENDS_PER_TURN - 1)
          await new Promise<void>((resolve) => clock.schedule(0, resolve));
      }
      await this.#sessions.spread();
    });
  }

  #noteLoaded<T extends SessionData>(data: T): T {
    this.#loadedLives.set(cookieOf(data), maxAgeOf(data));
    return data;
  }

  async #save(key: string, data: SessionData): Promise<void> {
    const ttlMs = this.#ttlOf(data);
    if (ttlMs <= 0) return this.#end(key);
    this.#sessions.write(key, JSON.stringify(data), ttlMs);
    await this.#sessions.spread();
  }

  async #end(key: string): Promise<void> {
    this.#sessions.end(key);
    await this.#sessions.spread();
  }

  /** The time that a session's cookie has left. */
  #ttlOf(data: SessionData): number {
    const { maxAge, expires, originalMaxAge } = cookieOf(data);
    const endsAt = typeof expires === 'string' ? Date.parse(expires) : Number(expires ?? NaN);
    const leftMs = endsAt - (this.#network.node.clock.wallTime?.() ?? NaN);
    const given = [maxAge, leftMs, originalMaxAge].find(Number.isFinite) ?? this.#ttlMs;
    return Math.min(Math.ceil(Number(given)), MAX_TTL_MS);
  }

  /** Starts the work at once, and calls back in a later turn. */
  #run<T>(done: Done<T> | undefined, work: () => T | Promise<T>): void {
    const { node } = this.#network;
    const unheard: Done<T> = (error) => {
      if (error !== null)
        node.logger.error({ error }, 'sessions: a call without a callback failed');
    };
    const call = guarded(done ?? unheard, (error) =>
      node.warnOfUsage('a callback of the session store threw', { error }),
    );
    new Promise<T>((resolve) => resolve(work())).then((result) => call(null, result), call);
  }
}

const ENDS_PER_TURN = 256;

/**
 * Creates a store for express-session: `session({ store: sessionStore(network), ... })`. It works until the node
 * leaves the network or closes.
 *
 * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_NAME_INVALID`, `ERR_TABLE_LIFETIME`, `ERR_NETWORK_NOT_JOINED`,
 * `ERR_CLOSED`
 */
export function sessionStore(network: Network, options: SessionStoreOptions = {}): SessionStore {
  return new SessionStore(network, options);
}

/** A member can serve a name only once, so its stores of one name share their tables. */
function sessionsOf(network: Network, name: string, waitMs: number): Sessions {
  const open = sharedState('sessions 1', () => new WeakMap<LocalNode, Map<string, Sessions>>());
  const byName = open.get(network.node) ?? new Map<string, Sessions>();
  const id = JSON.stringify([network.name, name]);
  const sessions = byName.get(id) ?? new Sessions(network, name, waitMs);
  open.set(network.node, byName.set(id, sessions));
  return sessions;
}

/** An id from `genid` may contain a slash, which keys may not. */
function keyOf(id: string): string {
  return encodeURIComponent(id);
}

function cookieOf(data: SessionData): CookieTimes {
  return (data as { cookie?: CookieTimes | null }).cookie ?? {};
}

function maxAgeOf(data: SessionData): number {
  const { originalMaxAge } = cookieOf(data);
  return typeof originalMaxAge === 'number' ? originalMaxAge : Infinity;
}

function hasLife(data: SessionData, ms = NaN): boolean {
  return maxAgeOf(data) >= ms - DRIFT_MS && maxAgeOf(data) <= ms + DRIFT_MS;
}

function checkMs(name: string, value: number, least: number, most: number): number {
  if (Number.isInteger(value) && value >= least && value <= most) return value;
  const text = `sessionStore: ${name} must be an integer from ${least} to ${most}`;
  throw new StateError('ERR_ARGUMENT_INVALID', text, { [name]: value });
}
