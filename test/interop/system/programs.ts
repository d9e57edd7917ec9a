import type { ChildProcess, StdioOptions } from 'node:child_process';
import { spawn } from 'node:child_process';

import { hasProgram } from './needs.ts';
import { until } from './until.ts';

/*
 * Starts external programs and stops them by process id. Keeps their output for checks and errors.
 */

const PATH = `${process.env['PATH'] ?? ''}:/usr/sbin:/sbin`;
const TIE = ['setpriv', '--pdeathsig', 'KILL', '--'];
const STOP_LIMIT_MS = 15_000;
const LOG_TAIL_CHARS = 2_000;

export interface ProgramOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** Opens a channel for `process.send` beside its output. */
  readonly ipc?: boolean;
  /** Kills the program when this process exits for any reason. */
  readonly endsWithUs?: boolean;
}

/** A running program and its output. */
export class Program {
  readonly child: ChildProcess;
  #said = '';
  #isOver = false;

  constructor(command: readonly string[], options: ProgramOptions = {}) {
    const tie = options.endsWithUs === true && hasProgram('setpriv') ? TIE : [];
    const [name = '', ...args] = [...tie, ...command];
    const stdio: StdioOptions = ['ignore', 'pipe', 'pipe'];
    if (options.ipc === true) stdio.push('ipc');
    this.child = spawn(name, args, { stdio, env: { ...process.env, PATH, ...options.env } });
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.#said += text;
      });
    }
    this.child.once('error', (error) => {
      this.#said += `${error.message}\n`;
      this.#isOver = true;
    });
    this.child.once('close', () => {
      this.#isOver = true;
    });
  }

  /** The combined stdout and stderr so far. */
  get said(): string {
    return this.#said;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  get pid(): number {
    return this.child.pid ?? 0;
  }

  /** Waits for matching output. @throws Error with the output, on timeout or early exit */
  async hears(pattern: RegExp, limitMs: number): Promise<RegExpExecArray> {
    const look = (): RegExpExecArray | null => {
      const match = pattern.exec(this.#said);
      if (match === null && this.#isOver) throw new Error(`ended early:\n${this.tail()}`);
      return match;
    };
    return until(String(pattern), look, limitMs, () => this.tail());
  }

  /** Returns the last part of the output. */
  tail(): string {
    return this.#said.slice(-LOG_TAIL_CHARS);
  }

  /** Sends `signal`, then SIGKILL if the program does not exit in time. */
  async stop(signal: NodeJS.Signals = 'SIGTERM', limitMs: number = STOP_LIMIT_MS): Promise<void> {
    if (this.#isOver) return;
    this.child.kill(signal);
    try {
      await this.ended(limitMs);
    } catch {
      this.child.kill('SIGKILL');
      await this.ended(limitMs);
    }
  }

  /** Waits for the exit. @returns the exit code, or null after a signal */
  async ended(limitMs: number): Promise<number | null> {
    await until(
      'the end of a program',
      () => this.#isOver,
      limitMs,
      () => this.tail(),
    );
    return this.child.exitCode;
  }
}

/**
 * Runs a program to completion.
 *
 * @returns its combined stdout and stderr
 * @throws Error with the output if it fails or times out
 */
export async function run(command: readonly string[], limitMs = 60_000): Promise<string> {
  const program = new Program(command);
  try {
    const code = await program.ended(limitMs);
    if (code === 0) return program.said;
    throw new Error(`${command.join(' ')}\nended with ${String(code)}:\n${program.tail()}`);
  } finally {
    await program.stop('SIGKILL');
  }
}
