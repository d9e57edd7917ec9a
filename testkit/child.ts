import type { ChildProcess, Serializable } from 'node:child_process';
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

/*
 * The one handle on child processes, for the demo, benchmarks and tests. No wait outlives the child, and no
 * child outlives this process.
 */

/** How a process ended. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

export interface ChildOptions {
  /** Added to this process's environment. */
  readonly env?: Readonly<Record<string, string>>;
  /** Its working directory. */
  readonly cwd?: string;
  /**
   * How messages travel: over Node's IPC channel, or as lines of JSON on standard input and output.
   *
   * @defaultValue not at all
   */
  readonly messages?: 'ipc' | 'lines';
}

const OUTPUT_KEPT = 4_000_000;
const TAIL_CHARS = 2_000;
const STOP_LIMIT_MS = 15_000;

const running = new Set<ChildProcess>();

// A paused child would not notice that its channel has closed.
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** A child process that takes orders and tells what happens. */
export class Child<Order = never, Told = never> {
  /** Resolves when the process has ended and its last message has been heard. */
  readonly exited: Promise<Exit>;
  readonly #process: ChildProcess;
  readonly #name: string;
  readonly #hearers = new Set<(told: Told) => void>();
  readonly #readers = new Set<(text: string) => void>();
  readonly #waits = new Set<(error: Error) => void>();
  #output = '';
  #isOver = false;

  /** Starts a program. One that cannot be started ends at once, with the reason as its output. */
  constructor([name = '', ...args]: readonly string[], options: ChildOptions = {}) {
    const { cwd, env, messages } = options;
    this.#name = [name, ...args].join(' ').slice(0, 200);
    const input = messages === 'lines' ? 'pipe' : 'ignore';
    const child = spawn(name, args, {
      stdio: messages === 'ipc' ? [input, 'pipe', 'pipe', 'ipc'] : [input, 'pipe', 'pipe'],
      cwd,
      serialization: 'advanced',
      env: { ...process.env, ...env },
    });
    this.#process = child;
    running.add(child);
    const keep = (text: string): void => this.#keep(text);
    child.on('error', (error) => keep(`${error.message}\n`));
    child.on('message', (told) => this.#hear(told as Told));
    // A broken pipe means that the process ends, which `close` reports.
    child.stdin?.on('error', () => undefined);
    child.stderr?.setEncoding('utf8').on('data', keep);
    if (messages !== 'lines' || child.stdout === null)
      child.stdout?.setEncoding('utf8').on('data', keep);
    else createInterface({ input: child.stdout }).on('line', (line) => this.#readLine(line));
    this.exited = new Promise((resolve) => {
      // At 'exit', the last messages may still be in the channel.
      child.once('close', (code, signal) => {
        running.delete(child);
        this.#isOver = true;
        for (const fail of [...this.#waits]) fail(this.#failure('has ended'));
        resolve({ code, signal });
      });
    });
  }

  /** Runs a module in Node, with an IPC channel. @param flags - for Node itself */
  static node<Order, Told>(
    module: URL,
    args: readonly string[] = [],
    flags: readonly string[] = [],
  ): Child<Order, Told> {
    return new Child([process.execPath, ...flags, fileURLToPath(module), ...args], {
      messages: 'ipc',
    });
  }

  /** The process id; 0 if it could not be started. */
  get pid(): number {
    return this.#process.pid ?? 0;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** What it has printed, apart from messages. */
  get output(): string {
    return this.#output;
  }

  /** The end of its output, for an error. */
  tail(): string {
    return this.#output.slice(-TAIL_CHARS).trim();
  }

  /** Hears every message from now on. */
  onMessage(hear: (told: Told) => void): void {
    this.#hearers.add(hear);
  }

  /** Reads all output from now on. */
  onOutput(read: (text: string) => void): void {
    this.#readers.add(read);
  }

  /** Sends an order, unless the process has ended. */
  send(order: Order): void {
    const child = this.#process;
    if (child.stdin !== null) child.stdin.write(`${JSON.stringify(order)}\n`);
    else if (child.connected) child.send(order as Serializable, () => undefined);
  }

  /** Waits for the next message that fits. @throws Error with the output, if the process ends or time is up */
  next(fits: (told: Told) => boolean = () => true, limitMs = Infinity): Promise<Told> {
    return this.#wait(this.#hearers, 'an answer', limitMs, (told) => (fits(told) ? told : null));
  }

  /** Sends an order, and waits as {@link next} does. */
  ask(order: Order, fits?: (told: Told) => boolean, limitMs?: number): Promise<Told> {
    const answer = this.next(fits, limitMs);
    this.send(order);
    return answer;
  }

  /** Waits until its output matches. Past output counts. @throws as {@link next} */
  async prints(pattern: RegExp, limitMs: number): Promise<RegExpExecArray> {
    const look = (): RegExpExecArray | null => pattern.exec(this.#output);
    return look() ?? this.#wait(this.#readers, String(pattern), limitMs, look);
  }

  /** Sends a signal, unless the process has ended. */
  kill(signal: NodeJS.Signals = 'SIGKILL'): void {
    if (!this.#isOver) this.#process.kill(signal);
  }

  /** Sends a signal and waits for the end. A process that takes longer than the limit is killed. */
  async stop(signal: NodeJS.Signals = 'SIGTERM', limitMs = STOP_LIMIT_MS): Promise<Exit> {
    this.kill(signal);
    const limit = setTimeout(() => this.kill(), limitMs);
    return this.exited.finally(() => clearTimeout(limit));
  }

  /** Waits for the end. @returns the exit code, or null after a signal @throws Error if time is up */
  ended(limitMs: number): Promise<number | null> {
    return new Promise((resolve, reject) => {
      const limit = setTimeout(
        () => reject(this.#failure(`still runs after ${limitMs} ms`)),
        limitMs,
      );
      void this.exited.then(({ code }) => {
        clearTimeout(limit);
        resolve(code);
      });
    });
  }

  #wait<Input, Found>(
    listeners: Set<(input: Input) => void>,
    what: string,
    limitMs: number,
    find: (input: Input) => Found | null,
  ): Promise<Found> {
    if (this.#isOver) return Promise.reject(this.#failure('has ended'));
    return new Promise((resolve, reject) => {
      const end = (): void => {
        clearTimeout(limit);
        listeners.delete(listen);
        this.#waits.delete(fail);
      };
      const listen = (input: Input): void => {
        const found = find(input);
        if (found === null) return;
        end();
        resolve(found);
      };
      const fail = (error: Error): void => {
        end();
        reject(error);
      };
      const giveUp = (): void => fail(this.#failure(`did not give ${what} within ${limitMs} ms`));
      const limit = limitMs === Infinity ? undefined : setTimeout(giveUp, limitMs);
      listeners.add(listen);
      this.#waits.add(fail);
    });
  }

  #failure(what: string): Error {
    return new Error(`${this.#name} ${what}${this.tail() === '' ? '' : `:\n${this.tail()}`}`);
  }

  #readLine(line: string): void {
    let told: Told;
    try {
      told = JSON.parse(line) as Told;
    } catch {
      return this.#keep(`${line}\n`);
    }
    this.#hear(told);
  }

  #hear(told: Told): void {
    for (const hear of [...this.#hearers]) hear(told);
  }

  #keep(text: string): void {
    this.#output = (this.#output + text).slice(-OUTPUT_KEPT);
    for (const read of [...this.#readers]) read(text);
  }
}
