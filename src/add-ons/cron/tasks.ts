import type { AddOnReport, Network, Table } from '../../networkdb/index.ts';
import { CRON_TABLES, utf8 } from '../../networkdb/index.ts';
import type { Call } from './calls.ts';
import { MAX_TASKS } from './run-reservations.ts';

/*
 * The tasks that this member schedules. It lists them in a table from their first call on, so that a takeover need
 * not wait for members that have no such task.
 */

/** What this member knows of one of its tasks. */
export interface Task {
  call: Call;
  /** Of this member's latest run. Null if there is none, or if the scheduler runs the job itself. */
  outcome: 'running' | 'ok' | 'failed' | null;
  ranAt: number | null;
  tookMs: number | null;
  error: string | null;
  runs: number;
  failures: number;
  /** Runs that were due here and that nobody took. */
  missed: number;
  isMissing: boolean;
}

export class Tasks {
  readonly #network: Network;
  readonly #table: Table<string>;
  /** The most recently called task is last. */
  readonly #tasks = new Map<string, Task>();

  constructor(network: Network) {
    this.#network = network;
    this.#table = network.table(CRON_TABLES.schedulers, utf8());
  }

  /** This member's previous call for a task. */
  latestCall(task: string): Call | undefined {
    return this.#tasks.get(task)?.call;
  }

  /** Notes a call. @throws any error from `Table.set` */
  called(call: Call): Task {
    const { name } = this.#network.node;
    this.#table.set(keyOf(call.task, name), '');
    const task = this.#tasks.get(call.task) ?? { ...NEVER_RUN, call };
    task.call = call;
    this.#tasks.delete(call.task);
    this.#tasks.set(call.task, task);
    const [oldest] = this.#tasks.keys();
    if (oldest !== undefined && this.#tasks.size > MAX_TASKS) {
      this.#tasks.delete(oldest);
      if (this.isScheduledBy(oldest, name)) this.#table.delete(keyOf(oldest, name));
    }
    return task;
  }

  isScheduledBy(task: string, member: string): boolean {
    return this.#table.has(keyOf(task, member));
  }

  /** A row per task for the operators' tools. */
  *rows(): Generator<AddOnReport & { readonly task: string }> {
    for (const { call, ...state } of this.#tasks.values()) {
      yield { kind: 'task', network: this.#network.name, task: call.task, ...state };
    }
  }
}

function keyOf(task: string, member: string): string {
  return JSON.stringify([task, member]);
}

const NEVER_RUN = {
  outcome: null,
  ranAt: null,
  tookMs: null,
  error: null,
  runs: 0,
  failures: 0,
  missed: 0,
  isMissing: false,
} as const;
