import type { Network, Table } from '../../networkdb/index.ts';
import { CRON_TABLES, json } from '../../networkdb/index.ts';
import type { Clock } from '../../runtime/index.ts';
import type { Call, Run, Times } from './calls.ts';
import { beats, reservedAt, covers } from './calls.ts';

/*
 * Tracks which member has reserved each run of a task.
 *
 * Each member keeps one entry per task, listing its latest runs. An entry per run would leave a tombstone per run, and
 * a shared entry would lose one of two concurrent reservations. Entries disappear with their owner, but its runs must
 * stay reserved for members with slower clocks, so received reservations are cached here.
 *
 * When another member takes over a task with an interval timer, two runs are 0.5 to 1.5 periods apart, because the
 * members' timers fire at different moments.
 */

export const RESERVATIONS_TABLE: string = CRON_TABLES.reservations;

/** Maximum characters in a task name, which is part of an entry key. */
export const MAX_TASK_LENGTH = 200;

/** The entry of one member for one task. */
interface Reservation {
  readonly task: string;
  /** When the runs were due, the latest first, in milliseconds since 1970. */
  readonly runs: readonly number[];
  /** The times of each run in `runs`. */
  readonly times: readonly Times[];
}

/** The reservations on a network, as this member knows them. */
export class RunReservations {
  readonly #localName: string;
  readonly #clock: Clock;
  readonly #table: Table<Reservation>;
  /** Runs by task and member. Both maps keep the most recently updated key last. */
  readonly #runs = new Map<string, Map<string, readonly Run[]>>();
  readonly #listeners = new Set<() => void>();
  #isOver = false;

  constructor(network: Network) {
    this.#localName = network.node.name;
    this.#clock = network.node.clock;
    this.#table = network.table(RESERVATIONS_TABLE, json(checkReservation));
    for (const { owner, value } of this.#table.entries()) this.#note(owner, value);
    void this.#follow();
  }

  /** Whether any member has reserved a run that covers the call. */
  isTaken(call: Call): boolean {
    return this.#all(call.task).some((run) => covers(run, call, run.member === this.#localName));
  }

  /** Whether another member has a better reservation of the run that this member took for the call. */
  isBeaten(call: Call, own: Run): boolean {
    return this.#all(call.task).some(
      (run) => run.member !== own.member && covers(run, call, false) && beats(run, own),
    );
  }

  /**
   * The task's latest run. Ties go to the lowest name, so all members agree.
   *
   * @param until - ignores runs due after this, which come from a clock that is ahead
   */
  latest(task: string, until: number = Infinity): Run | undefined {
    let latest: Run | undefined;
    for (const run of this.#all(task)) {
      if (run.dueAt > until || (latest !== undefined && run.dueAt < latest.dueAt)) continue;
      if (run.dueAt !== latest?.dueAt || run.member < latest.member) latest = run;
    }
    return latest;
  }

  /** Reads this member's reservations again, since another coordinator on the node may have added one. */
  rereadOwn(task: string): void {
    const reservation = this.#table.get(this.#keyOf(task));
    if (reservation !== undefined) this.#note(this.#localName, reservation);
  }

  /** Reserves the call's run for this member. @throws any error from `Table.set` */
  take({ task, dueAt, at, plannedAt, periodMs }: Call, now: number): Run {
    const run: Run = { member: this.#localName, dueAt, times: [at, plannedAt + periodMs, now] };
    this.#write(task, [run, ...this.#own(task)].slice(0, MAX_RUNS));
    return run;
  }

  /** Takes a reservation back. @throws any error from `Table.set` */
  withdraw(task: string, own: Run): void {
    const kept = this.#own(task).filter((run) => reservedAt(run) !== reservedAt(own));
    this.#write(task, kept);
  }

  /** Waits until a member reserves the call's run. @returns false on timeout or when the node closes */
  taken(call: Call, withinMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (isTaken: boolean): void => {
        timer.cancel();
        this.#listeners.delete(listener);
        resolve(isTaken);
      };
      const timer = this.#clock.schedule(withinMs, () => {
        end(false);
      });
      const listener = (): void => {
        if (this.#isOver || this.isTaken(call)) end(!this.#isOver);
      };
      this.#listeners.add(listener);
    });
  }

  async #follow(): Promise<void> {
    try {
      // This signal never aborts, because the watch ends with the node. Without one, the node would take each new
      // coordinator's watch for a leak after a hot reload.
      const { signal } = new AbortController();
      for await (const change of this.#table.watch({ overflow: 'resync', signal })) {
        if (change.kind === 'resync') continue;
        // If a member reserves a run just before it leaves, the reservation may arrive only in the delete event.
        this.#note(change.owner, change.kind === 'delete' ? change.previous : change.value);
        this.#notify();
      }
    } catch {
      // The simulated process crashed.
    }
    this.#isOver = true;
    this.#notify();
  }

  #all(task: string): Run[] {
    return [...(this.#runs.get(task)?.values() ?? [])].flat();
  }

  #own(task: string): readonly Run[] {
    return this.#runs.get(task)?.get(this.#localName) ?? [];
  }

  #keyOf(task: string): string {
    return JSON.stringify([task, this.#localName]);
  }

  #write(task: string, own: readonly Run[]): void {
    const runs = own.map(({ dueAt }) => dueAt);
    const reservation = { task, runs, times: own.map(({ times }) => times) };
    this.#table.set(this.#keyOf(task), reservation);
    this.#note(this.#localName, reservation);
  }

  #note(member: string, { task, runs, times }: Reservation): void {
    const reservations = this.#runs.get(task) ?? new Map<string, readonly Run[]>();
    const list = runs.map((dueAt, at) => ({ member, dueAt, times: times[at] as Times }));
    putLast(reservations, member, list, MAX_MEMBERS);
    putLast(this.#runs, task, reservations, MAX_TASKS);
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}

/** Moves an entry to the end and evicts the oldest if the map exceeds `max`. */
function putLast<V>(map: Map<string, V>, key: string, value: V, max: number): void {
  map.delete(key);
  map.set(key, value);
  const [first] = map.keys();
  if (first !== undefined && map.size > max) map.delete(first);
}

function checkReservation(value: unknown): Reservation {
  const { task, runs, times } = value as Partial<Reservation>;
  const isList = Array.isArray(runs) && runs.length <= MAX_RUNS && runs.every(Number.isFinite);
  const isName = typeof task === 'string' && task.length <= MAX_TASK_LENGTH;
  const hasTimes =
    isList && Array.isArray(times) && times.length === runs.length && times.every(isTimes);
  if (!isName || !hasTimes) throw new TypeError('invalid cron task claim');
  return { task, runs, times };
}

function isTimes(value: unknown): boolean {
  return Array.isArray(value) && value.length === 3 && value.every(Number.isFinite);
}

/** How many runs a member lists per task. Clocks may differ by this many periods before a run is duplicated. */
const MAX_RUNS = 8;
/** For each task, the reservations of this many members are remembered. */
const MAX_MEMBERS = 8;
export const MAX_TASKS = 4096;
