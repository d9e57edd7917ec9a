import type { Timer } from '../../../runtime/index.ts';
import type { PerNetwork } from '../../network-states.ts';
import type { Uses } from '../../replica/context.ts';
import type { NodeRecord } from '../../replica/peers/nodes.ts';
import type { StoredEntry } from '../../store/entry.ts';
import { isLasting, keyspacesFor, networkOf } from '../../store/keyspaces.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import type { EvictedDeletes } from './evicted-deletes.ts';
import { FIRST_ASKED, inTurn } from './hand-over-order.ts';

/*
 * A leaving node hands its lasting entries (`lifetime: 'network'`) over to a member (`copies/hand-over/hand-over.ts`). It must
 * also deliver the deletes whose tombstones are gone, whoever made them: their writer may have stopped or crashed, and
 * this node may be the last that knows of them. That takes a search of the member's tables for deleted entries
 * (`evicted-deletes.ts`), unless the member has confirmed them.
 *
 * A full store evicts tombstones all the time, and a search would add several round trips to every stop. So while
 * lasting tombstones are being evicted, this node gets them confirmed in advance, by the members with which a hand-over
 * begins. It asks them roughly twice between the writing of a tombstone and its eviction, and never while the store is
 * below its limit. The timing affects only the cost: the hand-over still searches a member that has not answered.
 *
 * A process that joins gets its tables from the members, so it inherits what all of them have confirmed.
 */

type Context = Uses<
  'attachments' | 'life' | 'localName' | 'networks' | 'nodes' | 'tableClock' | 'versionVectors'
>;

/** How to ask a member whether it has applied the lasting deletes that this node knows of. */
export interface Asker {
  readonly canAsk: (member: string) => boolean;
  /** Makes one attempt. */
  readonly ask: (network: string, member: string, done: (isHeld: boolean) => void) => void;
}

/** What one member has confirmed. The times are Lamport times, as `EvictedDeletes.timeOf` gives them. */
interface Progress {
  /** The member has applied the deletes that this node knows of up to this time. */
  confirmedUpTo: number;
  askedUpTo: number;
  isAsking: boolean;
}

/** The evictions and confirmations of one network. The record begins when its first lasting tombstone is evicted. */
interface Ledger {
  /** The Lamport time of the newest evicted tombstone. */
  evicted: number;
  readonly members: WeakMap<NodeRecord, Progress>;
  timer: Timer | null;
}

/**
 * After an eviction, this node waits this long before it asks the members. That bounds the rate of attempts, even if
 * the tombstone limit is so small that every delete evicts one.
 */
const COLLECT_MS = 500;

/** Which members have confirmed the lasting deletes that this node knows of. */
export class ConfirmedDeletes {
  readonly #state: Context;
  readonly #evicted: EvictedDeletes;
  readonly #asker: Asker;
  readonly #ledgers: PerNetwork<Ledger>;

  constructor(state: Context, evicted: EvictedDeletes, asker: Asker) {
    this.#state = state;
    this.#evicted = evicted;
    this.#asker = asker;
    this.#ledgers = state.networks.untilLeave<Ledger>(
      () => ({ evicted: 0, members: new WeakMap(), timer: null }),
      ({ timer }) => timer?.cancel(),
    );
  }

  /** Whether this node knows of a delete that has no tombstone any more, and that the member has not confirmed. */
  mayLack(network: string, member: string): boolean {
    const ledger = this.#ledgers.get(network);
    if (ledger !== undefined) return ledger.evicted > this.#of(ledger, member).confirmedUpTo;
    // The version vectors also tell of evictions before this node's join.
    return keyspacesFor(network, 'network').some((it) => this.#state.versionVectors.hasEvicted(it));
  }

  /** Must be called for every evicted tombstone, whoever wrote it. */
  evicted(tombstone: StoredEntry): void {
    const { life, networks } = this.#state;
    const network = networkOf(tombstone.keyspace);
    if (!isLasting(tombstone.keyspace) || !networks.has(network)) return;
    const ledger = this.#ledgers.of(network);
    ledger.evicted = Math.max(ledger.evicted, this.#evicted.timeOf(tombstone));
    ledger.timer ??= life.after(COLLECT_MS, () => {
      ledger.timer = null;
      this.#askDue(network, ledger);
    });
  }

  holderAdded(network: string, member: string): void {
    const ledger = this.#ledgers.get(network);
    if (ledger === undefined) return;
    const { attachments } = this.#state;
    // A member that seems ready may be a new process, with an old tables file.
    const sources = attachments.isReady(network, member) ? [] : this.#readyOn(network);
    const times = sources.map((source) => this.#of(ledger, source).confirmedUpTo);
    const time = times.length === 0 ? 0 : Math.min(...times);
    const record = this.#state.nodes.get(member);
    if (record !== undefined)
      ledger.members.set(record, { confirmedUpTo: time, askedUpTo: time, isAsking: false });
  }

  #askDue(network: string, ledger: Ledger): void {
    const { attachments, life, localName, tableClock } = this.#state;
    if (life.hasLeft || attachments.held(network)?.isSynced !== true) return;
    // Ask only ready members. A joiner would get a second copy of what it is fetching.
    const members = inTurn(localName, this.#readyOn(network)).filter(this.#asker.canAsk);
    const halfway = (ledger.evicted + tableClock.time) / 2;
    for (const member of members.slice(0, FIRST_ASKED)) {
      const progress = this.#of(ledger, member);
      if (progress.isAsking || progress.askedUpTo >= halfway) continue;
      const time = this.#evicted.timeOfCheck();
      progress.askedUpTo = time;
      progress.isAsking = true;
      this.#asker.ask(network, member, (isHeld) => {
        progress.isAsking = false;
        if (isHeld) progress.confirmedUpTo = Math.max(progress.confirmedUpTo, time);
      });
    }
  }

  #readyOn(network: string): string[] {
    return otherHolders(this.#state, network).filter((it) =>
      this.#state.attachments.isReady(network, it),
    );
  }

  #of({ members }: Ledger, member: string): Progress {
    const record = this.#state.nodes.get(member);
    const known = record && members.get(record);
    const progress = known ?? { confirmedUpTo: 0, askedUpTo: 0, isAsking: false };
    if (record !== undefined) members.set(record, progress);
    return progress;
  }
}
