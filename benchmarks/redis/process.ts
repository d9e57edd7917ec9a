import type { ChildProcess } from 'node:child_process';
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import { until } from '../clusters/cluster.ts';

const PATIENCE_MS = 60_000;

/** A child process of either side, with the latest value of each field it reported. `address` signals readiness. */
export class Process<Order extends object, Told extends { readonly address?: string }> {
  readonly #child: ChildProcess;
  told: Partial<Told> = {};
  #waiting: { readonly key: keyof Told; readonly done: (told: Told) => void } | null = null;

  private constructor(child: ChildProcess) {
    this.#child = child;
    child.on('message', (told: Told) => {
      this.told = { ...this.told, ...told };
      const waiting = this.#waiting;
      if (waiting === null || !(waiting.key in told)) return;
      this.#waiting = null;
      waiting.done(told);
    });
  }

  /** @param program - path relative to this file, such as `member.js` */
  static async start<Order extends object, Told extends { readonly address?: string }>(
    program: string,
    args: readonly string[],
  ): Promise<Process<Order, Told>> {
    const path = fileURLToPath(new URL(program, import.meta.url));
    const started = new Process<Order, Told>(fork(path, args, { serialization: 'advanced' }));
    await until(() => started.told.address !== undefined, 'a process that is ready', PATIENCE_MS);
    return started;
  }

  async ask(order: Order, key: keyof Told): Promise<Told> {
    return new Promise((done) => {
      this.#waiting = { key, done };
      this.#child.send(order);
    });
  }

  /** Kills or freezes the process. */
  kill(signal: 'SIGKILL' | 'SIGSTOP' = 'SIGKILL'): void {
    this.#child.kill(signal);
  }
}
