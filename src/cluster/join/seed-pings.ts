import type { Address } from '../../runtime/index.ts';
import type { PingContext, Uses } from '../../memberlist/index.ts';
import { isOwnHost } from './own-host.ts';

/*
 * A DNS name can list a thousand members, and each would send the same member list. So once a join has that list, it
 * only pings a seed at whose address a member is listed. The ping names that member, and its ack counts as the seed's
 * answer. Without an ack, the address gets its exchange after all: the member may be behind a partition, packets may be
 * blocked, or another process may have taken over the address. So does one whose ack reports a silent replica.
 */

/** What {@link SeedPings} uses. */
export type SeedPingsContext = Pick<PingContext, 'pinger'> &
  Uses<'delegates' | 'endpoints' | 'listening' | 'local' | 'ports'>;

/** The most answers that are due at once. Node reads this many packets in a turn, so its socket's buffer holds them. */
const MAX_DUE = 32;

const TIMES = { timeoutMs: 240, tries: 3, retryMs: 80 };

/** The pings of one round of contacts. */
export class SeedPings {
  readonly #context: SeedPingsContext;
  readonly #onRoom: () => void;
  /** The pings that have not been repeated yet. A repeated one makes room, so that silent members time out together. */
  readonly #due = new Set<Address>();

  /** @param onRoom - called when an overdue ping has made room for another */
  constructor(context: SeedPingsContext, onRoom: () => void) {
    this.#context = context;
    this.#onRoom = onRoom;
  }

  get hasRoom(): boolean {
    return this.#due.size < MAX_DUE;
  }

  /**
   * Returns the member at an address, if its ack may replace an exchange. It cannot unless some member is ready,
   * because only the exchange shows whether this one has tables. Nor can it on this node's own host, where the
   * exchange shows who else runs there.
   */
  memberAt(address: Address): string | undefined {
    const { delegates, endpoints } = this.#context;
    if ((delegates.readiness?.readyMember() ?? 'none') === 'none') return undefined;
    return isOwnHost(this.#context, address.host) ? undefined : endpoints.find(address)?.name;
  }

  /**
   * @param done - called with whether an ack has replaced the exchange
   * @returns a function that cancels the ping without calling `done`
   */
  ping(name: string, address: Address, done: (isEnough: boolean) => void): () => void {
    const { delegates, listening, pinger } = this.#context;
    this.#due.add(address);
    const overdue = listening.schedule(TIMES.retryMs, () => {
      this.#due.delete(address);
      this.#onRoom();
    });
    const end = (): void => {
      overdue.cancel();
      this.#due.delete(address);
    };
    // The ack may overtake the merge of the first exchange, which shows whether some member is ready.
    const judge = (hasAnswered: boolean): void => {
      const ready = hasAnswered ? delegates.readiness?.readyMember() : 'none';
      if (ready !== 'unread') return done(ready === 'known');
      const turn = listening.afterPendingInput(() => judge(true));
      cancel = () => turn.cancel();
    };
    let cancel = pinger.check({ name, address }, TIMES, (hasAnswered, ack) => {
      end();
      judge(hasAnswered && ack?.hasSilentReplica !== true);
    });
    return () => {
      end();
      cancel();
    };
  }
}
