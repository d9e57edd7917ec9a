import type { Address } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import type { PingContext } from '../packets/pinger.ts';

type Context = Uses<'config' | 'delegates'> & PingContext;

/** Finds out whether a process answers to a name. It runs one check for each name, so the member table bounds it. */
export class NameChecks {
  readonly #context: Context;
  readonly #running = new Set<string>();

  constructor(context: Context) {
    this.#context = context;
  }

  /** Pings an address for a name. Does nothing while that name is being checked. */
  run(name: string, address: Address, done: (answers: boolean) => void): void {
    const { config, delegates, pinger } = this.#context;
    if (this.#running.has(name)) return;
    this.#running.add(name);
    const end = (answers: boolean): void => {
      for (const cancel of cancels) cancel();
      this.#running.delete(name);
      done(answers);
    };
    const { timeoutMs } = config.probe;
    const cancels = [pinger.check({ name, address }, { timeoutMs }, end)];
    // One lost packet must not decide who has a name, so a `NetworkDB` also pings over a stream.
    if (delegates.readiness === undefined) return;
    const byStream = pinger.streamPing({ name, address }, timeoutMs, (outcome) => {
      if (outcome === 'answered') end(true);
    });
    cancels.push(byStream);
  }
}
