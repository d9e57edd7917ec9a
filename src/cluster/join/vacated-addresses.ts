import type { Timer } from '../../runtime/index.ts';
import type { Peer, PingContext, Uses } from '../../memberlist/index.ts';
import { withoutMembers } from '../../memberlist/index.ts';
import type { SeedSurvey } from './seed-survey.ts';

type Context = Uses<'events' | 'ports' | 'table'> &
  Pick<PingContext, 'pinger'> & { readonly seeds: SeedSurvey };

/** An answer that does not list a member is no longer in any cache once the member is this old. */
const NEW_MS = 120_000;
/** A process whose seeds list only itself waits long enough for two pings. */
const PAUSE_MS = 1_500;
/** A larger cluster has not just been a single replica. */
const MAX_MEMBERS = 8;

/**
 * Lets a new member ping the addresses that others have left. An old answer of DNS may list only such an address. A
 * process that gets it next would take itself for the only replica, but a ping from a stranger tells it otherwise
 * (`SeedSurvey.probedBy`). The addresses of failed members are called anyway (`lost-members.ts`).
 */
export class VacatedAddresses {
  readonly #context: Context;
  #leavers: readonly Peer[] = [];
  #endsAt = 0;
  #timer: Timer | null = null;

  constructor(context: Context) {
    this.#context = context;
  }

  start(): void {
    const { events, ports, seeds, table } = this.#context;
    this.#endsAt = ports.clock.now() + NEW_MS;
    events.listeners.on('leave', ({ name, host, port, isLocal }) => {
      if (isLocal) return this.stop();
      if (!seeds.areLookedUp || table.memberCount() > MAX_MEMBERS) return;
      this.#leavers = [...this.#leavers, { name, address: { host, port } }].slice(-MAX_MEMBERS);
      if (this.#timer === null) this.#pingLater();
    });
  }

  stop(): void {
    this.#endsAt = 0;
    this.#timer?.cancel();
  }

  #pingLater(): void {
    const { pinger, ports, table } = this.#context;
    if (ports.clock.now() >= this.#endsAt) return;
    this.#timer = ports.clock.schedule(PAUSE_MS, () => {
      for (const leaver of this.#leavers)
        if (withoutMembers(table, [leaver.address]).length > 0)
          pinger.check(leaver, { timeoutMs: PAUSE_MS }, () => undefined);
      this.#pingLater();
    });
  }
}
