import { fstatSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';

const LOOK_EVERY_MS = 200;
/** The schedule of the example's task. */
const TASK_EVERY_MS = 5_000;

/** The output of all containers. It holds their files open, because the logs of a container are removed with it. */
export class Logs {
  readonly #open = new Map<string, number>();

  /** @param folders - the containers' `.log` files are somewhere below them */
  constructor(...folders: readonly string[]) {
    setInterval(() => folders.forEach((folder) => this.#look(folder)), LOOK_EVERY_MS).unref();
  }

  /** When each run of the task was due, from a date on and in order. */
  runsSince(dateMs: number): number[] {
    const dates = this.#lines().flatMap((line) => /report for ([\dT:.-]+Z)/.exec(line)?.[1] ?? []);
    return dates
      .map((date) => Date.parse(date))
      .filter((at) => at >= dateMs)
      .sort((a, b) => a - b);
  }

  /** The runs that took place more than once. */
  repeatedRunsSince(dateMs: number): string[] {
    const runs = this.runsSince(dateMs);
    return runs
      .filter((at, index) => at === runs[index - 1])
      .map((at) => new Date(at).toISOString());
  }

  /**
   * The runs that nobody took, between the last run before a date and the latest. A run does not count if node-cron
   * says that it has skipped it, which it does when a busy machine delays its timer.
   */
  missedRunsSince(dateMs: number): string[] {
    const runs = this.runsSince(0);
    const skipped = this.#lines().flatMap(
      (line) => /missed execution at ([^!]+)!/.exec(line)?.[1] ?? [],
    );
    const known = new Set([...runs, ...skipped.map((date) => Date.parse(date))]);
    const first = runs.findLast((at) => at < dateMs) ?? runs[0] ?? 0;
    const missed: string[] = [];
    for (let at = first; at < (runs.at(-1) ?? 0); at += TASK_EVERY_MS)
      if (!known.has(at)) missed.push(new Date(at).toISOString());
    return missed;
  }

  /** The last lines of each container, for a failure. */
  tail(): string {
    const tails = [...this.#open].map(([path, file]) => `== ${path}\n${textOf(file).slice(-800)}`);
    return tails.slice(-12).join('');
  }

  #look(folder: string): void {
    try {
      const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
      for (const path of names.map((name) => join(folder, name)))
        if (path.endsWith('.log') && !this.#open.has(path))
          this.#open.set(path, openSync(path, 'r'));
    } catch {
      // A container has just gone. The next look finds the others.
    }
  }

  #lines(): string[] {
    return [...this.#open.values()].flatMap((file) => textOf(file).split('\n'));
  }
}

function textOf(file: number): string {
  const bytes = Buffer.alloc(fstatSync(file).size);
  return bytes.toString('utf8', 0, readSync(file, bytes, 0, bytes.length, 0));
}
