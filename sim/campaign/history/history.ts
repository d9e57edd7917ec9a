import type { Event, Kind, EntryRef, Stamped } from './events.ts';
import type { Release } from '../../../testkit/released-program.ts';
import { placeText } from './events.ts';

/** One process from its start to its end. */
export interface ProcessLife {
  readonly id: string;
  readonly name: string;
  readonly release: Release;
  readonly start: Event<'start'>;
  /** Its first step towards the end: a leave, a close or a kill. Null while it runs. */
  stop: Event | null;
  end: Event<'end'> | null;
  /** When its clock went wrong, as a position in the history. */
  wrongSince: number;
  readonly stays: Stay[];
}

/** The time that a process spends on a network, from a call of `joinNetwork()` until it leaves or stops. */
export interface Stay {
  readonly life: ProcessLife;
  readonly network: string;
  readonly entering: Event;
  entered: Event | null;
  /** Null while it lasts. */
  over: Event | null;
  /** What happened in it. */
  readonly events: Event[];
}

/** What holds for a whole run. */
export interface Conditions {
  /** How long members remember failed members and deletes. */
  readonly reapEntryMs: number;
  /** The time between a member's push/pulls. */
  readonly pushPullMs: number;
  /** Whether links can be opened before the calm. */
  readonly hasLinks: boolean;
  /** Whether limits are so low that gossip drops events, which only a later sync repairs. */
  readonly isCramped: boolean;
  /** Whether the whole run is calm: no loss, no failure, no slow path. */
  readonly isPrompt: boolean;
}

/** The events of a run in their true order, with the indexes that checks need. */
export class History {
  readonly conditions: Conditions;
  readonly events: Event[] = [];
  readonly lives = new Map<string, ProcessLife>();
  readonly stays: Stay[] = [];
  readonly #byKind = new Map<Kind, Event[]>();
  readonly #writes = new Map<string, Event<'wrote'>[]>();
  readonly #stayOf = new Map<Event, Stay>();

  constructor(conditions: Conditions) {
    this.conditions = conditions;
  }

  add(stamped: Stamped): void {
    const event: Event = { ...stamped, n: this.events.length };
    this.events.push(event);
    listAt(this.#byKind, event.kind).push(event);
    if (event.kind === 'wrote') listAt(this.#writes, placeText(event)).push(event);
    if (event.kind === 'start') {
      const { life: id, name, release } = event;
      const open = { stop: null, end: null, wrongSince: Infinity, stays: [] };
      this.lives.set(id, { id, name, release, start: event, ...open });
    }
    const life = this.lives.get(event.life);
    if (life !== undefined) this.#follow(life, event);
  }

  /** The events of one kind. */
  of<K extends Kind>(kind: K): readonly Event<K>[] {
    return (this.#byKind.get(kind) ?? []) as unknown as Event<K>[];
  }

  /** All writes to a place. */
  writesTo(place: EntryRef): readonly Event<'wrote'>[] {
    return this.#writes.get(placeText(place)) ?? [];
  }

  /** @throws Error for an event of the runner */
  lifeOf({ life }: { readonly life: string }): ProcessLife {
    const found = this.lives.get(life);
    if (found === undefined) throw new Error(`the history has no start of '${life}'`);
    return found;
  }

  /** The stay in which an event about a network happened; undefined if it came after the stay. */
  stayOf(event: Event): Stay | undefined {
    return this.#stayOf.get(event);
  }

  /** The stays on a network that lasted from before one position to after another. */
  staysDuring(network: string, from: number, to = from): readonly Stay[] {
    return this.stays.filter(
      (stay) => stay.network === network && stay.entering.n < from && lastsUntil(stay, to),
    );
  }

  /** The reads after the last rest. */
  get finalReads(): readonly Event<'read'>[] {
    const since = this.of('rest').at(-1)?.n ?? Infinity;
    return this.of('read').filter(({ n, why }) => n > since && why === 'rest');
  }

  /** Whether nothing has been lost or delayed since the event. */
  isCalmAt({ n }: { readonly n: number }): boolean {
    return this.conditions.isPrompt || this.#isInCalm(n);
  }

  /** Whether the cluster has been calm since the event, and able to open links. */
  hasLinksAt({ n }: { readonly n: number }): boolean {
    const { isPrompt, hasLinks } = this.conditions;
    return (isPrompt && hasLinks) || this.#isInCalm(n);
  }

  #isInCalm(n: number): boolean {
    return n > (this.of('calm')[0]?.n ?? Infinity) && n < (this.of('stirred')[0]?.n ?? Infinity);
  }

  #follow(life: ProcessLife, event: Event): void {
    if (event.kind === 'wrongClock') life.wrongSince = Math.min(life.wrongSince, event.n);
    if (event.kind === 'end') life.end = event;
    if (event.kind === 'leaving' || event.kind === 'closing' || event.kind === 'end') {
      life.stop ??= event;
      for (const stay of life.stays) stay.over ??= event;
    }
    if (!('network' in event)) return;
    const { network } = event;
    if (event.kind === 'entering') {
      const stay = { life, network, entering: event, entered: null, over: null, events: [] };
      life.stays.push(stay);
      this.stays.push(stay);
    }
    const stay = life.stays.findLast((each) => each.network === network);
    if (stay?.over !== null) return;
    stay.events.push(event);
    this.#stayOf.set(event, stay);
    if (event.kind === 'entered') stay.entered = event;
    if (event.kind === 'exited') stay.over = event;
  }
}

/** Whether a stay had not ended at a position. */
export function lastsUntil({ over }: Stay, n: number): boolean {
  return over === null || over.n > n;
}

/** The events of one kind in a stay. */
export function during<K extends Kind>(stay: Stay, kind: K): readonly Event<K>[] {
  return stay.events.filter((event) => event.kind === kind) as unknown as Event<K>[];
}

/** The members that a stay listed as peers at a position. */
export function peersAt(stay: Stay, n: number): readonly string[] {
  const last = stay.events.findLast((event) => event.kind === 'peers' && event.n < n);
  return last?.kind === 'peers' ? last.names : [];
}

/** The list under a key, which is created if it is missing. */
export function listAt<Key, Item>(map: Map<Key, Item[]>, key: Key): Item[] {
  return map.getOrInsert(key, []);
}
