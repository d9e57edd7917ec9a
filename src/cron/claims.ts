import type { Network, Table } from '../networkdb/index.ts';
import { json } from '../networkdb/index.ts';
import type { Clock } from '../runtime/index.ts';

/*
 * Tracks which member has claimed each run of a task.
 *
 * Each member keeps one entry per task, listing its latest runs. An entry per run would leave a
 * tombstone per run, and a shared entry would lose one of two concurrent claims. Entries disappear
 * with their owner, but its runs must stay claimed for members with slower clocks, so received
 * claims are cached here.
 */

/** Maximum characters in a task name, which is part of an entry key. */
export const MAX_TASK_LENGTH = 200;

/** The entry of one member for one task. */
interface Claim {
  readonly task: string;
  /** When the runs were due, the latest first, in milliseconds since 1970. */
  readonly runs: readonly number[];
}

/** A run of a task. */
export interface Run {
  readonly task: string;
  /** When it is due by the clock of this member, in milliseconds since 1970. */
  readonly dueAt: number;
  /** Two runs count as the same if their due times differ by less than this many milliseconds. */
  readonly sameMs: number;
}

/** The claims on a network, as this member knows them. */
export class Claims {
  readonly #localName: string;
  readonly #clock: Clock;
  readonly #table: Table<Claim>;
  /** Runs by task and member. Both maps keep the most recently updated key last. */
  readonly #runs = new Map<string, Map<string, readonly number[]>>();
  readonly #listeners = new Set<() => void>();
  #isOver = false;

  constructor(network: Network) {
    this.#localName = network.node.name;
    this.#clock = network.node.clock;
    this.#table = network.table('cron', json(checkClaim));
    for (const { owner, value } of this.#table.entries()) this.#note(owner, value);
    void this.#follow();
  }

  /** Whether any member has claimed the run. */
  isTaken({ task, dueAt, sameMs }: Run): boolean {
    for (const runs of this.#runs.get(task)?.values() ?? []) {
      if (runs.some((run) => Math.abs(run - dueAt) < sameMs)) return true;
    }
    return false;
  }

  /** The member that claimed the task's latest run. Ties go to the lowest name, so all members agree. */
  holder(task: string): string | undefined {
    let holder: string | undefined;
    let latest = -Infinity;
    for (const [name, [run = -Infinity]] of this.#runs.get(task) ?? []) {
      if (run < latest || (run === latest && name > (holder ?? ''))) continue;
      [holder, latest] = [name, run];
    }
    return holder;
  }

  /** Claims a run for this member. @throws any error from `Table.set` */
  take({ task, dueAt }: Run): void {
    const former = this.#runs.get(task)?.get(this.#localName) ?? [];
    const claim = { task, runs: [dueAt, ...former].slice(0, MAX_RUNS) };
    this.#table.set(JSON.stringify([task, this.#localName]), claim);
    this.#note(this.#localName, claim);
  }

  /** Waits until a member claims the run. @returns false on timeout or when the node closes */
  taken(run: Run, withinMs: number): Promise<boolean> {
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
        if (this.#isOver || this.isTaken(run)) end(!this.#isOver);
      };
      this.#listeners.add(listener);
    });
  }

  async #follow(): Promise<void> {
    try {
      for await (const change of this.#table.watch({ overflow: 'resync' })) {
        if (change.kind === 'resync') continue;
        // If a member claims a run just before it leaves, the claim may arrive only in the delete event.
        this.#note(change.owner, change.kind === 'delete' ? change.previous : change.value);
        this.#notify();
      }
    } catch {
      // The simulated process crashed.
    }
    this.#isOver = true;
    this.#notify();
  }

  #note(member: string, { task, runs }: Claim): void {
    const claims = this.#runs.get(task) ?? new Map<string, readonly number[]>();
    putLast(claims, member, runs, MAX_MEMBERS);
    putLast(this.#runs, task, claims, MAX_TASKS);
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

function checkClaim(value: unknown): Claim {
  const { task, runs } = value as Partial<Claim>;
  const isList = Array.isArray(runs) && runs.length <= MAX_RUNS && runs.every(Number.isFinite);
  const isName = typeof task === 'string' && task.length <= MAX_TASK_LENGTH;
  if (!isName || !isList) throw new TypeError('invalid cron task claim');
  return { task, runs };
}

/** Runs published per task. Clocks may differ by this many periods before a run is duplicated. */
const MAX_RUNS = 8;
/** Number of recent claimants remembered per task. */
const MAX_MEMBERS = 8;
const MAX_TASKS = 4096;
