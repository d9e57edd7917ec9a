import { Child } from '../../testkit/child.ts';
import type { Order, Sample, Told } from './messages.ts';

/** Receives the events of a member process. */
export interface Hearer {
  failed(observer: MemberProcess, member: string): void;
  ended(member: MemberProcess): void;
}

/** The orders that the soak gives to one member. */
export class MemberProcess {
  readonly name: string;
  /** Resolves with the port once the member is on the network. */
  readonly started: Promise<number>;
  readonly #child: Child<Order, Told>;
  #isEnding = false;

  constructor(start: Extract<Order, { kind: 'start' }>, hearer: Hearer) {
    this.name = start.name;
    this.#child = Child.node(new URL('./member.js', import.meta.url), [], ['--expose-gc']);
    this.started = new Promise((resolve) => {
      this.#child.onMessage((told) => {
        if (told.kind === 'started') resolve(told.port);
        else if (told.kind === 'fail') hearer.failed(this, told.member);
      });
    });
    this.#child.onOutput((text) => process.stderr.write(text));
    void this.#child.exited.then(() => {
      if (!this.#isEnding) hearer.ended(this);
    });
    this.order(start);
  }

  order(order: Order): void {
    this.#child.send(order);
  }

  async sample(): Promise<Sample> {
    return (await this.#child.ask({ kind: 'sample' }, ({ kind }) => kind === 'sample')) as Sample;
  }

  async kill(): Promise<void> {
    this.#isEnding = true;
    await this.#child.stop('SIGKILL');
  }

  async leave(): Promise<void> {
    this.#isEnding = true;
    this.order({ kind: 'leave' });
    await this.#child.exited;
  }
}
