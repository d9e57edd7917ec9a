import type { Resource } from '../../memberlist/index.ts';
import type { Clock, Durations } from '../../runtime/index.ts';
import { GossipError, Histogram } from '../../runtime/index.ts';

/** How a call has ended for its caller. */
export type CallOutcome = 'ok' | 'failed' | 'refused' | 'lost' | 'timeout' | 'cancelled';
/** How a call has ended for the member that serves it. */
export type HandlerOutcome = 'ok' | 'failed' | 'refused' | 'cancelled';
type FlushOutcome = 'ok' | 'failed' | 'timeout' | 'cancelled';

type Counts<Key extends string> = Readonly<Record<Key, number>>;
/** Figures for up to 100 services, tables, channels or topics. */
type ByResource<Figures> = readonly (Resource & Readonly<Figures>)[];

/** The calls, flushes and unreadable values of one node. */
export interface OperationStats {
  /** The calls that this node has made. */
  readonly calls: Counts<CallOutcome>;
  readonly callDurations: Durations;
  readonly callsByService: ByResource<{ outcomes: Counts<CallOutcome>; totalMs: number }>;
  /** The calls that have reached a service of this node. */
  readonly handled: Counts<HandlerOutcome>;
  readonly handledByService: ByResource<{ outcomes: Counts<HandlerOutcome> }>;
  readonly flushes: Counts<FlushOutcome>;
  readonly flushDurations: Durations;
  /** How often a codec could not decode a value, by kind of resource. */
  readonly unreadable: Counts<Resource['kind']>;
  readonly unreadableByName: ByResource<{ count: number }>;
}

/**
 * A resource together with the key of its row in the statistics. The handle of a service keeps this object, so that the
 * key need not be built for each call.
 */
export interface KeyedResource extends Resource {
  readonly key: string;
}

export function keyed({ kind, network, name }: Resource): KeyedResource {
  return { kind, network, name, key: `${kind} ${network.length} ${network}${name}` };
}

/**
 * Counts the application's calls, flushes and unreadable values. It keeps totals, and a row of figures for each
 * resource (a service, table, channel or topic). The rows are limited, but the totals also include the resources that
 * have none.
 */
export class Operations {
  readonly #clock: Clock;
  readonly #calls = noCalls();
  readonly #callDurations = new Histogram();
  readonly #callsByService = new Rows(() => ({ outcomes: noCalls(), totalMs: 0 }));
  readonly #handled = noneHandled();
  readonly #handledByService = new Rows(() => ({ outcomes: noneHandled() }));
  readonly #flushes = { ok: 0, failed: 0, timeout: 0, cancelled: 0 };
  readonly #flushDurations = new Histogram();
  readonly #unreadable = { table: 0, topic: 0, channel: 0, service: 0 };
  readonly #unreadableByName = new Rows(() => ({ count: 0 }));

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  called(service: KeyedResource, outcome: CallOutcome, startedAt: number): void {
    const now = this.#clock.now();
    this.#calls[outcome] += 1;
    this.#callDurations.add(now - startedAt);
    const row = this.#callsByService.use(service, now);
    if (row === null) return;
    row.outcomes[outcome] += 1;
    row.totalMs += now - startedAt;
  }

  /** @param service - null if this node no longer serves the service. The call then counts only in the total */
  handled(service: KeyedResource | null, outcome: HandlerOutcome): void {
    this.#handled[outcome] += 1;
    // Pass a constant time, so that these rows never become idle. `serviceEnded` removes them instead.
    const row = service && this.#handledByService.use(service, 0);
    if (row !== null) row.outcomes[outcome] += 1;
  }

  flushed(outcome: FlushOutcome, startedAt: number): void {
    this.#flushes[outcome] += 1;
    this.#flushDurations.add(this.#clock.now() - startedAt);
  }

  unreadable(resource: Resource): void {
    this.#unreadable[resource.kind] += 1;
    const row = this.#unreadableByName.use(keyed(resource), this.#clock.now());
    if (row !== null) row.count += 1;
  }

  serviceEnded(service: KeyedResource): void {
    for (const rows of [this.#callsByService, this.#handledByService, this.#unreadableByName])
      rows.delete(service);
  }

  /**
   * Returns a copy of all figures. As a side effect, it deletes the rows of every network that is not in `networks`.
   *
   * @param networks - the networks that this node is on
   */
  snapshot(networks: ReadonlySet<string>): OperationStats {
    const copy = <Row extends { outcomes: object }>(row: Row): Row => ({
      ...row,
      outcomes: { ...row.outcomes },
    });
    return {
      calls: { ...this.#calls },
      callDurations: this.#callDurations.snapshot(),
      callsByService: this.#callsByService.retain(networks).map(copy),
      handled: { ...this.#handled },
      handledByService: this.#handledByService.retain(networks).map(copy),
      flushes: { ...this.#flushes },
      flushDurations: this.#flushDurations.snapshot(),
      unreadable: { ...this.#unreadable },
      unreadableByName: this.#unreadableByName.retain(networks),
    };
  }
}

/**
 * Tells whether a wait ended by a timeout, or was cancelled because its signal aborted or the node left or closed.
 *
 * @returns null for any other error
 */
export function interruptionOf(
  error: unknown,
  signal: AbortSignal | undefined,
): 'timeout' | 'cancelled' | null {
  // Both our own timeout error and the abort reason of `AbortSignal.timeout()` have this name.
  if ((error as Error | null | undefined)?.name === 'TimeoutError') return 'timeout';
  if (signal?.aborted === true && error === signal.reason) return 'cancelled';
  const hasGone = error instanceof GossipError && ['ERR_CLOSED', 'ERR_LEFT'].includes(error.code);
  return hasGone ? 'cancelled' : null;
}

interface Row<Figures> {
  readonly resource: Resource;
  readonly figures: Figures;
  usedAt: number;
}

/**
 * Holds a row of figures for each of a limited number of resources. A counter that restarts from zero hides rare
 * failures. So an idle row is displaced only when another resource needs the room. A displaced row is kept aside, and
 * continues from its former figures if its resource is used again.
 */
class Rows<Figures extends object> {
  readonly #create: () => Figures;
  readonly #rows = new Map<string, Row<Figures>>();
  /** The displaced rows, oldest first. */
  readonly #displaced = new Map<string, Row<Figures>>();
  /**
   * No row can be idle before this time. Knowing that saves a search of all rows each time that a resource without a
   * row is used.
   */
  #idleAt = -Infinity;

  constructor(create: () => Figures) {
    this.#create = create;
  }

  /** @returns null if there is no room for another row */
  use(resource: KeyedResource, now: number): Figures | null {
    const row = this.#rows.get(resource.key) ?? this.#admit(resource, now);
    if (row === undefined) return null;
    row.usedAt = now;
    return row.figures;
  }

  delete({ key }: KeyedResource): void {
    this.#rows.delete(key);
    this.#displaced.delete(key);
  }

  /** Deletes the rows of all networks that are not in `networks`. @returns the remaining rows, except displaced ones */
  retain(networks: ReadonlySet<string>): (Resource & Figures)[] {
    for (const rows of [this.#rows, this.#displaced])
      for (const [key, { resource }] of rows) if (!networks.has(resource.network)) rows.delete(key);
    return Array.from(this.#rows.values(), ({ resource, figures }) => ({
      ...resource,
      ...figures,
    }));
  }

  #admit({ key, kind, network, name }: KeyedResource, now: number): Row<Figures> | undefined {
    const former = this.#displaced.get(key);
    if (this.#rows.size >= MAX_ROWS && !this.#displaceIdlest(now)) return former;
    const row = former ?? {
      resource: { kind, network, name },
      figures: this.#create(),
      usedAt: now,
    };
    this.#displaced.delete(key);
    this.#rows.set(key, row);
    return row;
  }

  /** Displaces the least recently used row, if it has been idle for `IDLE_MS`. @returns whether it did */
  #displaceIdlest(now: number): boolean {
    if (now < this.#idleAt) return false;
    const [key, row] = [...this.#rows].reduce((a, b) => (b[1].usedAt < a[1].usedAt ? b : a));
    this.#idleAt = row.usedAt + IDLE_MS;
    if (now < this.#idleAt) return false;
    this.#rows.delete(key);
    const [oldest = key] = this.#displaced.set(key, row).keys();
    if (this.#displaced.size > MAX_DISPLACED) this.#displaced.delete(oldest);
    return true;
  }
}

function noCalls(): Record<CallOutcome, number> {
  return { ok: 0, failed: 0, refused: 0, lost: 0, timeout: 0, cancelled: 0 };
}

function noneHandled(): Record<HandlerOutcome, number> {
  return { ok: 0, failed: 0, refused: 0, cancelled: 0 };
}

/**
 * The rows are limited because each becomes several time series in the metrics, and a program may have a service for
 * every client.
 */
const MAX_ROWS = 100;
const MAX_DISPLACED = 1_000;
const IDLE_MS = 600_000;
