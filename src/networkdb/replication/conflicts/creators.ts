import type { TableEventReader } from '../../../codec/index.ts';
import { encodeTableEventMessage, NO_HISTORY, WRITES_KIND } from '../../../codec/index.ts';
import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import type { EntryLocation, EntryVersion } from '../../store/entry.ts';
import { isLasting, networkOf } from '../../store/keyspaces.ts';
import { isValidName } from '../../store/names.ts';
import { isLostCreate } from '../local-writes/lost-creates.ts';
import { isLarge } from '../spread/groups.ts';
import type { Outboxes } from '../spread/outboxes/outboxes.ts';
import type { Conflicts } from './conflicts.ts';

/*
 * A member sees for itself that its `create()` has lost. But a lasting entry outlives its writer's leave of the network,
 * and the news of that leave may come late. So each node that holds both versions tells that writer. In a large network
 * that would take many connections, so there the notice waits for such news, and is dropped if none comes. The notice is
 * the winner's event, with the loser's time for a value.
 */

type Context = Uses<
  'attachments' | 'drop' | 'expiry' | 'life' | 'localName' | 'networks' | 'nodes'
>;

interface Notice {
  readonly network: string;
  readonly creator: string;
  readonly body: Uint8Array;
  /** The Lamport time of the write that has lost. */
  readonly time: number;
  /** How much longer it waits for the news of a leave. Time in which the creator is failed does not count. */
  waitMs: number;
  isOnItsWay: boolean;
}

const MAX_NOTICES = 10_000;
const RETRY_MS = 2_000;
/** A member that stays for this long has got the winner, and the news of a leave has reached everybody. */
const LEAVE_NEWS_MS = 60_000;

/** Reports each lost `create()` to its writer. */
export class Creators {
  readonly #state: Context;
  readonly #conflicts: Conflicts;
  readonly #outboxes: Outboxes;
  readonly #notices = new Set<Notice>();
  #retry: Timer | null = null;

  constructor(state: Context, conflicts: Conflicts, outboxes: Outboxes) {
    this.#state = state;
    this.#conflicts = conflicts;
    this.#outboxes = outboxes;
  }

  /** Call when a received version of a key has been compared with the stored one. @param order - above 0 if it wins */
  compared(at: EntryLocation, received: EntryVersion, held: EntryVersion, order: number): void {
    const [winner, loser] = order > 0 ? [received, held] : [held, received];
    const { keyspace, table, key } = at;
    if (order === 0 || !isLostCreate(this.#state, keyspace, winner, loser)) return;
    const [network, creator] = [networkOf(keyspace), loser.owner];
    if (creator === this.#state.localName) return this.#conflicts.note(at, winner, loser);
    if (!isLasting(keyspace) || !this.#isTellable(creator)) return;
    if (this.#notices.size >= MAX_NOTICES) return this.#state.drop('limit');
    const body = encodeTableEventMessage({
      ...{ kind: 'create', keyspace, table, key, owner: winner.owner, time: winner.time },
      ...{ value: String(loser.time), residualReapSeconds: 0, history: NO_HISTORY, serial: 0 },
    });
    const { time } = loser;
    this.#notices.add({ network, creator, body, time, waitMs: LEAVE_NEWS_MS, isOnItsWay: false });
    this.#sendAfter(0);
  }

  /** Handles a notice. */
  told(event: TableEventReader): void {
    const { keyspace, table, key, owner, time } = event;
    const isValid = isValidName('table', table) && isValidName('key', key);
    if (typeof time !== 'number' || !isValid || !isValidName('network', networkOf(keyspace)))
      return;
    const loser = { owner: this.#state.localName, time: Number(event.value) };
    // A write of this join is in the store, where the winner meets it.
    if (loser.time > (this.#state.attachments.held(networkOf(keyspace))?.endedUpTo ?? Infinity))
      return;
    this.#conflicts.note(event, { owner, time }, loser);
  }

  #isTellable(name: string): boolean {
    return isCurrent(this.#state, name) && this.#state.nodes.get(name)?.state !== 'left';
  }

  #sendAfter(ms: number): void {
    this.#retry ??= this.#state.life.after(ms, () => {
      this.#retry = null;
      for (const notice of this.#notices) this.#send(notice);
      if (this.#notices.size > 0) this.#sendAfter(RETRY_MS);
    });
  }

  #send(notice: Notice): void {
    const { attachments, networks, nodes } = this.#state;
    const { network, creator, body, time } = notice;
    if (!this.#isTellable(creator) || !networks.has(network) || notice.waitMs <= 0)
      return void this.#notices.delete(notice);
    if (notice.isOnItsWay || nodes.isFailed(creator)) return;
    const hasLeft = (attachments.peer(creator, network)?.endedUpTo ?? Infinity) >= time;
    if (!hasLeft && isLarge(this.#state, network)) return void (notice.waitMs -= RETRY_MS);
    notice.isOnItsWay = true;
    this.#outboxes.of(network, creator).ask('', WRITES_KIND.lostCreate, body, (ack) => {
      notice.isOnItsWay = false;
      if (ack !== null) this.#notices.delete(notice);
    });
  }
}
