import type { ChildProcess } from 'node:child_process';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

import type { Order, Sample, Told } from './messages.ts';

/** Receives the events of a member process. */
export interface Hearer {
  failed(observer: MemberProcess, member: string): void;
  ended(member: MemberProcess): void;
}

/** A handle on one member process. */
export class MemberProcess {
  readonly name: string;
  /** Resolves with the port once the member is on the network. */
  readonly started: Promise<number>;
  readonly #child: ChildProcess;
  #isEnding = false;
  #sampled: ((sample: Sample) => void) | null = null;

  constructor(start: Extract<Order, { kind: 'start' }>, hearer: Hearer) {
    this.name = start.name;
    const script = fileURLToPath(new URL('./member.js', import.meta.url));
    this.#child = fork(script, [], { execArgv: ['--expose-gc'] });
    this.started = new Promise((resolve) => {
      this.#child.on('message', (told: Told) => {
        if (told.kind === 'started') resolve(told.port);
        else if (told.kind === 'fail') hearer.failed(this, told.member);
        else this.#sampled?.(told);
      });
    });
    this.#child.once('exit', () => {
      if (!this.#isEnding) hearer.ended(this);
    });
    this.order(start);
  }

  order(order: Order): void {
    if (this.#child.connected) this.#child.send(order);
  }

  sample(): Promise<Sample> {
    return new Promise((resolve) => {
      this.#sampled = resolve;
      this.order({ kind: 'sample' });
    });
  }

  async kill(): Promise<void> {
    await this.#end(() => this.#child.kill('SIGKILL'));
  }

  async leave(): Promise<void> {
    await this.#end(() => {
      this.order({ kind: 'leave' });
    });
  }

  async #end(act: () => void): Promise<void> {
    this.#isEnding = true;
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const exit = once(this.#child, 'exit');
    act();
    await exit;
  }
}
