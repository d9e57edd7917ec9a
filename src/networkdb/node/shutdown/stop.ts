import type { Timer } from '../../../runtime/index.ts';
import { CallScope } from '../../../runtime/index.ts';

/** What a stop does to its node. */
export interface Stoppable {
  /** Drains the node. Resolves when its ownership watches have reported the keys that it gave up. */
  drain(): Promise<void>;
  /** Resolves when listeners have received their backlog, or after a timeout. Null if they have no backlog. */
  finishReads(): Promise<unknown> | null;
  /** Resolves when the add-ons' `beforeStop` listeners have ended, or after a timeout. Null if there are none. */
  prepareAddOns(): Promise<unknown> | null;
  /** Starts the timer that warns of a callback that does not finish. */
  warnLater(): Timer;
  /** Resolves when no job of an add-on runs, or after a timeout. */
  finishJobs(): Promise<void>;
  /** Leaves the cluster. Does nothing if the node is closed. */
  leave(): Promise<void>;
  /** Resolves with an error if changes are lost. */
  close(): Promise<Error | null>;
}

/**
 * An orderly stop. It drains the node, waits for the application's callbacks and the add-ons' jobs, leaves the cluster,
 * and closes the node. Each step runs even if an earlier one has failed.
 */
export class Stop {
  /** Resolves when the node is closed, with an error if changes are lost or its leave has failed. */
  readonly ended: Promise<{ readonly error: unknown } | null>;
  /**
   * Resolves when listeners have received their backlog, and add-ons have turned requests away; null if there is nothing
   * to wait for. The callbacks wait for this, because they close the servers and subscriptions that both are meant for.
   */
  readonly #prepared: Promise<unknown> | null;
  readonly #callbacks: Promise<unknown>[] = [];
  /** While code runs inside a callback, this holds the function that ends the stop's wait for that callback. */
  readonly #inside = new CallScope<() => void>();

  constructor(node: Stoppable) {
    const [reads, drained, addOns] = [node.finishReads(), node.drain(), node.prepareAddOns()];
    this.#prepared = addOns === null ? reads : Promise.all([reads, addOns]);
    this.ended = this.#run(node, drained);
  }

  /**
   * Runs a callback, and resolves when the node is closed. The leave waits for the callback, unless the leave has
   * already begun.
   *
   * @throws the callback's error, or else that of `ended`
   */
  async after(callback: (() => unknown) | undefined): Promise<void> {
    // If a callback has called `stop()` again, stop waiting for that callback. Otherwise it would wait for itself.
    this.#inside.current?.();
    let endWait: () => void = () => undefined;
    this.#callbacks.push(new Promise<void>((resolve) => (endWait = resolve)));
    if (this.#prepared !== null) await this.#prepared;
    const result = new Promise((resolve) =>
      resolve(callback && this.#inside.run(endWait, callback)),
    );
    result.then(endWait, endWait);
    const failure = await this.ended;
    await result;
    if (failure !== null) throw failure.error;
  }

  async #run(node: Stoppable, drained: Promise<void>): Promise<{ readonly error: unknown } | null> {
    // `after()` adds the first callback just after the constructor returns. This await lets it do so before the loop.
    await drained;
    const warning = node.warnLater();
    for (const callback of this.#callbacks) await callback;
    warning.cancel();
    await node.finishJobs();
    const failure = await node.leave().then(
      () => null,
      (error: unknown) => ({ error }),
    );
    const loss = await node.close();
    return loss === null ? failure : { error: loss };
  }
}
