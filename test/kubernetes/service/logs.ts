import { fstatSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';

const LOOK_EVERY_MS = 200;

/** The output of all containers. It holds their files open, because the logs of a container are removed with it. */
export class Logs {
  readonly #open = new Map<string, number>();

  /** @param folder - the containers' `.log` files are somewhere below it */
  constructor(folder: string) {
    setInterval(() => {
      try {
        const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' });
        for (const path of paths.filter((each) => each.endsWith('.log') && !this.#open.has(each))) {
          this.#open.set(path, openSync(join(folder, path), 'r'));
        }
      } catch {
        // A container has just gone. The next look finds the others.
      }
    }, LOOK_EVERY_MS).unref();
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

  /** The last lines of each container, for a failure. */
  tail(): string {
    const tails = [...this.#open].map(([path, file]) => `== ${path}\n${textOf(file).slice(-800)}`);
    return tails.slice(-12).join('');
  }

  #lines(): string[] {
    return [...this.#open.values()].flatMap((file) => textOf(file).split('\n'));
  }
}

function textOf(file: number): string {
  const bytes = Buffer.alloc(fstatSync(file).size);
  return bytes.toString('utf8', 0, readSync(file, bytes, 0, bytes.length, 0));
}
