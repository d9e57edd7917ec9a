import type { CronCoordinator } from '../../../src/add-ons/cron/index.ts';
import type { Network } from '../../../src/networkdb/index.ts';
import type { EventFields } from '../history/events.ts';
import { TICKER } from '../history/events.ts';
import { Bulletins } from './bulletins.ts';
import type { Caller } from './caller.ts';
import { Calls } from './calls.ts';
import { Directory } from './directory.ts';
import { Limits } from './limits.ts';
import { Logins } from './logins.ts';
import { AUDIT, Messages } from './messages.ts';
import { Shards } from './shards.ts';
import { SlowWatch } from './slow-watch.ts';
import { SubscribedCopy } from './subscriptions.ts';
import { Tables } from './tables.ts';
import { Visitors } from './visitors.ts';

/** Everything that a service opens on one network. A part is null if the run lacks its feature. */
export class Site {
  readonly network: Network;
  readonly tables: Tables;
  readonly messages: Messages | null;
  readonly visitors: Visitors | null;
  readonly calls: Calls | null;
  readonly bulletins: Bulletins | null;
  readonly limits: Limits | null;
  readonly logins: Logins | null;
  readonly directory: Directory | null;
  readonly #subscribedCopy: SubscribedCopy | null;
  readonly #slowWatch: SlowWatch | null;
  readonly #shards: Shards | null;
  readonly #caller: Caller;
  readonly #cron: CronCoordinator | null;
  readonly #ending = new AbortController();

  /** @param draw - decides what the service watches */
  constructor(caller: Caller, network: Network, draw: number) {
    const { has, cronCoordinator } = caller;
    const { signal } = this.#ending;
    this.#caller = caller;
    this.network = network;
    this.#awaitReadiness();
    this.tables = new Tables(caller, network, signal);
    this.messages = has('messages') ? new Messages(caller, network) : null;
    this.visitors = has('presence') ? new Visitors(caller, network, signal) : null;
    this.calls = has('calls') ? new Calls(caller, network) : null;
    this.bulletins = has('order') ? new Bulletins(caller, network, signal) : null;
    this.#shards = has('shards') ? new Shards(caller, network, signal) : null;
    this.limits = has('limits') ? new Limits(caller, network, signal) : null;
    this.logins = has('sessions') ? new Logins(caller, network) : null;
    this.directory = has('registry') ? new Directory(caller, network, signal, draw) : null;
    // The pings of a gateway could hide a fault of the plain list, so some members have none under the faults.
    if (draw % 4 !== 1) this.directory?.openGateway();
    if (draw % 5 !== 0) this.directory?.register(draw % 3 !== 0);
    this.#subscribedCopy = has('listeners') ? new SubscribedCopy(network, signal) : null;
    const overflow = draw % 8 === 0 ? 'end' : 'resync';
    const isSlow = has('burst') && draw % 4 === 0;
    this.#slowWatch = isSlow ? new SlowWatch(caller, network, overflow, signal) : null;
    if (draw % 11 !== 0) this.calls?.serve(signal);
    this.#cron = has('cron') ? cronCoordinator(network) : null;
    if (draw % 3 !== 0) this.tables.follow('t0');
    for (const [i, channel] of this.messages?.names.entries() ?? []) {
      const isSlowReader =
        (channel === TICKER || (channel === AUDIT && has('flood'))) && draw % 5 < 3;
      if ((draw + i) % 7 !== 0) this.messages?.listen(channel, isSlowReader);
      if (has('listeners') && draw % 3 !== 1) this.messages?.toggleSubscription(channel);
    }
  }

  /** Asks whether this member should do a run of the scheduled task. @param run - when it is due, as an ISO date */
  async schedule(run: string): Promise<void> {
    if (this.#cron === null) return;
    const { record } = this.#caller;
    const network = this.network.name;
    record({ kind: 'due', network, run, isJoining: this.network.standing === 'joining' });
    record({ kind: 'elected', network, run, isOurs: await this.#cron.shouldRun(`report:${run}`) });
  }

  read(why: EventFields['read']['why']): void {
    const { network, tables } = this;
    const parts =
      why === 'rest'
        ? [
            this.visitors,
            this.#shards,
            this.limits,
            this.#slowWatch,
            this.#subscribedCopy,
            this.directory,
          ]
        : [];
    this.#caller.record({
      ...{ kind: 'read', network: network.name, why },
      peers: network.peers(),
      tables: tables.read(),
      ...parts.reduce((fields, part) => ({ ...fields, ...part?.read() }), {}),
    });
  }

  /** Ends the watches and leaves the network. */
  leave(): void {
    for (const channel of this.messages?.names ?? []) this.messages?.stopListening(channel);
    this.#ending.abort();
    this.network.leave();
  }

  #awaitReadiness(): void {
    const { network } = this;
    const review = (): void => {
      if (network.standing === 'joining') return;
      unfollow();
      if (network.standing !== 'left')
        this.#caller.record({ kind: 'ready', network: network.name });
    };
    const unfollow = network.node.onStanding(review);
    this.#ending.signal.addEventListener('abort', () => unfollow());
    review();
  }
}
