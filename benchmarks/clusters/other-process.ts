import type { ChildProcess } from 'node:child_process';
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import type { WireName } from '../../src/memberlist/public.ts';
import type { LoopDelay } from './loop-delay.ts';

/* A second process with one member in it. */

/** A command from the parent. */
export type ChildOrder =
  | {
      readonly do: 'start';
      readonly at: number;
      readonly wire: WireName;
      readonly entries: number;
      /** Entries in the warm-up network. */
      readonly warmUp: number;
      readonly valueBytes: number;
      /** Port of the member to join, or 0 for none. */
      readonly port: number;
    }
  /** Resets the counters and starts monitoring the event loop. */
  | { readonly do: 'watch' }
  | { readonly do: 'report' };

/** The child's reply. Each command fills different fields. */
export interface ChildAnswer {
  readonly port?: number;
  readonly sentBytes?: number;
  readonly delay?: LoopDelay | null;
}

/** A handle on the child process. */
export class OtherProcess {
  readonly #child: ChildProcess;
  #port = 0;

  private constructor() {
    this.#child = fork(fileURLToPath(new URL('./child.js', import.meta.url)));
  }

  static async start(
    order: Omit<Extract<ChildOrder, { do: 'start' }>, 'do'>,
  ): Promise<OtherProcess> {
    const other = new OtherProcess();
    other.#port = (await other.ask({ do: 'start', ...order })).port ?? 0;
    return other;
  }

  /** The member's port. */
  get port(): number {
    return this.#port;
  }

  async ask(order: ChildOrder): Promise<ChildAnswer> {
    return new Promise((resolve, reject) => {
      const onExit = (): void => reject(new Error('the other process has ended'));
      this.#child.once('exit', onExit);
      this.#child.once('message', (answer: ChildAnswer) => {
        this.#child.off('exit', onExit);
        resolve(answer);
      });
      this.#child.send(order);
    });
  }

  /** Sends SIGKILL. */
  kill(): void {
    this.#child.kill('SIGKILL');
  }
}
