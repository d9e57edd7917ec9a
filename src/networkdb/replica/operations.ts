import type { Place } from '../../memberlist/index.ts';
import type { Clock, Durations } from '../../runtime/index.ts';
import { GossipError, Histogram } from '../../runtime/index.ts';

/** How a call has ended for its caller. */
export type CallOutcome = 'ok' | 'failed' | 'refused' | 'lost' | 'timeout' | 'cancelled';
/** How a call has ended for the member that serves it. */
export type HandlerOutcome = 'ok' | 'failed' | 'refused' | 'cancelled';
type FlushOutcome = 'ok' | 'failed' | 'timeout' | 'cancelled';

type Counts<Key extends string> = Readonly<Record<Key, number>>;
/** Figures for up to 100 services, tables, channels or topics that are in use. */
type ByPlace<Figures> = readonly (Place & Readonly<Figures>)[];

/** The calls, flushes and unreadable values of one node. */
export interface OperationStats {
  /** The calls that this node has made. */
  readonly calls: Counts<CallOutcome>;
  readonly callDurations: Durations;
  readonly callsByService: ByPlace<{ outcomes: Counts<CallOutcome>; totalMs: number }>;
  /** The calls that have reached a service of this node. */
  readonly handled: Counts<HandlerOutcome>;
  readonly handledByService: ByPlace<{ outcomes: Counts<HandlerOutcome> }>;
  readonly flushes: Counts<FlushOutcome>;
  readonly flushDurations: Durations;
  /** Failures of codecs to decode. */
  readonly unreadable: Counts<Place['kind']>;
  readonly unreadableByName: ByPlace<{ count: number }>;
}

/** A place with its key for maps. A handle keeps it, so that a call makes no text. */
export interface KeyedPlace extends Place {
  readonly key: string;
}

export function keyed({ kind, network, name }: Place): KeyedPlace {
  return { kind, network, name, key: `${kind} ${network.length} ${network}${name}` };
}

/** Counts what the application does, in total and by name. The totals include the places that have no row. */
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

  called(service: KeyedPlace, outcome: CallOutcome, startedAt: number): void {
    const now = this.#clock.now();
    this.#calls[outcome] += 1;
    this.#callDurations.add(now - startedAt);
    const row = this.#callsByService.use(service, now);
    if (row === null) return;
    row.outcomes[outcome] += 1;
    row.totalMs += now - startedAt;
  }

  /** @param service - null if this node no longer serves it */
  handled(service: KeyedPlace | null, outcome: HandlerOutcome): void {
    this.#handled[outcome] += 1;
    // The row does not expire, because `serviceEnded` removes it.
    const row = service && this.#handledByService.use(service, Infinity);
    if (row !== null) row.outcomes[outcome] += 1;
  }

  flushed(outcome: FlushOutcome, startedAt: number): void {
    this.#flushes[outcome] += 1;
    this.#flushDurations.add(this.#clock.now() - startedAt);
  }

  unreadable(place: Place): void {
    this.#unreadable[place.kind] += 1;
    const row = this.#unreadableByName.use(keyed(place), this.#clock.now());
    if (row !== null) row.count += 1;
  }

  serviceEnded(service: KeyedPlace): void {
    for (const rows of [this.#callsByService, this.#handledByService, this.#unreadableByName])
      rows.delete(service);
  }

  /** Also removes the rows that are idle, or of other networks than these. */
  snapshot(networks: ReadonlySet<string>): OperationStats {
    const usedSince = this.#clock.now() - IDLE_MS;
    const copy = <Row extends { outcomes: object }>(row: Row): Row => ({
      ...row,
      outcomes: { ...row.outcomes },
    });
    return {
      calls: { ...this.#calls },
      callDurations: this.#callDurations.snapshot(),
      callsByService: this.#callsByService.retain(networks, usedSince).map(copy),
      handled: { ...this.#handled },
      handledByService: this.#handledByService.retain(networks, usedSince).map(copy),
      flushes: { ...this.#flushes },
      flushDurations: this.#flushDurations.snapshot(),
      unreadable: { ...this.#unreadable },
      unreadableByName: this.#unreadableByName.retain(networks, usedSince),
    };
  }
}

/** Classifies the error of a wait. @returns null unless its time was up, its signal aborted, or the node has gone */
export function interruptionOf(
  error: unknown,
  signal: AbortSignal | undefined,
): 'timeout' | 'cancelled' | null {
  // This is the name of our own error, and of the reason of `AbortSignal.timeout()`.
  if ((error as Error | null | undefined)?.name === 'TimeoutError') return 'timeout';
  if (signal?.aborted === true && error === signal.reason) return 'cancelled';
  const hasGone = error instanceof GossipError && ['ERR_CLOSED', 'ERR_LEFT'].includes(error.code);
  return hasGone ? 'cancelled' : null;
}

/** Figures for a limited number of places. A new place displaces none, because that would reset counters in use. */
class Rows<Figures extends object> {
  readonly #create: () => Figures;
  readonly #rows = new Map<string, { place: Place; figures: Figures; usedAt: number }>();

  constructor(create: () => Figures) {
    this.#create = create;
  }

  /** @returns null if there is no room for another place */
  use(place: KeyedPlace, usedAt: number): Figures | null {
    let row = this.#rows.get(place.key);
    if (row === undefined) {
      if (this.#rows.size >= MAX_ROWS) return null;
      const { key, ...named } = place;
      this.#rows.set(key, (row = { place: named, figures: this.#create(), usedAt }));
    }
    row.usedAt = usedAt;
    return row.figures;
  }

  delete({ key }: KeyedPlace): void {
    this.#rows.delete(key);
  }

  /** Keeps only the rows of some networks that were used lately. @returns those */
  retain(networks: ReadonlySet<string>, usedSince: number): (Place & Figures)[] {
    for (const [key, { place, usedAt }] of this.#rows)
      if (usedAt < usedSince || !networks.has(place.network)) this.#rows.delete(key);
    return Array.from(this.#rows.values(), ({ place, figures }) => ({ ...place, ...figures }));
  }
}

function noCalls(): Record<CallOutcome, number> {
  return { ok: 0, failed: 0, refused: 0, lost: 0, timeout: 0, cancelled: 0 };
}

function noneHandled(): Record<HandlerOutcome, number> {
  return { ok: 0, failed: 0, refused: 0, cancelled: 0 };
}

/** Each row is several time series, and a program may have a service for every client. */
const MAX_ROWS = 100;
const IDLE_MS = 600_000;
