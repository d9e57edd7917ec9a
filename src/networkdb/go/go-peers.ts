import type { Uses } from '../replica/context.ts';
import { takesAttachments } from './rules.ts';
import { isGo } from '../replica/peers/kinds.ts';
import type { Push, Syncs } from './ports.ts';

/*
 * Helps the Go nodes on our networks to converge in bounded time, with two kinds of extra bulk sync:
 *
 *   visits      Go spreads entries too large for a packet only by bulk sync with a random peer. So each
 *               of our sync rounds also visits one Go node, round-robin.
 *   reminders   As of Docker 29.7.2, Go drops a failed member's entries and attachments, and rejects
 *               entries without an attachment. When the member returns, we resend both.
 *
 * An attachment is the record that a node is on a network.
 *
 * On each network, the Go nodes are dealt out in name order to the non-Go members, so that each is served by one of
 * them. While members disagree on who is on the network, a Go node may be served twice or not at all. In the latter
 * case it relies on its own sync rounds.
 */

type Context = Uses<'attachments' | 'counters' | 'life' | 'localName' | 'nodes'>;

/**
 * How long reminders wait for the news of a member's return to spread. Before that, a Go node would still consider the
 * member failed, and reject its entries.
 */
const SETTLE_MS = 1_500;

/** Maximum number of queued reminders. */
const MAX_REMINDERS = 256;

/** Serves the Go nodes assigned to this node. */
export class GoPeers {
  readonly #state: Context;
  readonly #bulkSync: Syncs;
  readonly #waiting: Push[] = [];
  /**
   * The Go nodes with which a sync is running. On a slow path a sync may last into the next round, and starting a
   * second one would send everything twice.
   */
  readonly #visited = new Set<string>();
  #isSending = false;
  #turn = 0;

  constructor(state: Context, bulkSync: Syncs) {
    this.#state = state;
    this.#bulkSync = bulkSync;
  }

  /**
   * Syncs tables with the next Go node.
   *
   * @param met - the peers that this round has already synced with, which are skipped
   */
  visit(met: ReadonlySet<string>): void {
    const share = [...this.#share(new Set())];
    for (let tries = 0; tries < share.length; tries += 1) {
      const [peer, networks] = share[this.#turn % share.length] as [string, string[]];
      this.#turn += 1;
      if (met.has(peer) || this.#visited.has(peer)) continue;
      this.#visited.add(peer);
      this.#bulkSync.request(peer, networks, 'all', () => this.#visited.delete(peer));
      return;
    }
  }

  /**
   * Schedules a resend of entries and attachments after failed members return, for the Go nodes on either side of the
   * outage.
   */
  returned(names: readonly string[]): void {
    this.#state.life.after(SETTLE_MS, () => this.#remind(new Set(names)));
  }

  #remind(returned: ReadonlySet<string>): void {
    const { attachments, counters } = this.#state;
    for (const [peer, networks] of this.#share(returned)) {
      if (takesAttachments(this.#state, peer)) continue; // Only older Go versions drop state.
      const known = new Set(networks.flatMap((network) => attachments.members(network)));
      known.delete(peer);
      const owners = [...known].filter((name) => returned.has(peer) || returned.has(name));
      if (owners.length === 0) continue;
      if (this.#waiting.length < MAX_REMINDERS) this.#waiting.push({ peer, networks, owners });
      else counters.add('tables.sync.tellFailed');
    }
    if (!this.#isSending) this.#sendNext();
  }

  #sendNext(): void {
    const next = this.#waiting.shift();
    this.#isSending = next !== undefined;
    if (next !== undefined && !this.#state.life.isClosed)
      this.#bulkSync.tell(next, () => this.#sendNext());
  }

  /**
   * Returns the Go nodes assigned to this node, with their networks.
   *
   * @param except - non-Go members to exclude from the assignment
   */
  #share(except: ReadonlySet<string>): Map<string, string[]> {
    const { attachments, localName } = this.#state;
    const share = new Map<string, string[]>();
    for (const network of attachments.joinedNetworks()) {
      const members = attachments.members(network);
      const goNodes = members.filter((name) => name !== localName && isGo(this.#state, name));
      if (goNodes.length === 0) continue;
      const goNames = new Set(goNodes);
      const ours = members.filter((name) => !goNames.has(name) && !except.has(name));
      const rank = ours.indexOf(localName);
      for (const [at, peer] of goNodes.entries()) {
        if (at % ours.length !== rank) continue;
        const networks = share.get(peer) ?? [];
        networks.push(network);
        share.set(peer, networks);
      }
    }
    return share;
  }
}
