import type { Links } from '../../links/links.ts';
import type { Uses } from '../../replica/context.ts';
import type { StoreContext, Write } from '../../replica/write.ts';
import { currentWrite, writeOf } from '../../replica/write.ts';
import { isLasting, keyspaceOf } from '../../store/keyspaces.ts';
import type { Audience, Audiences } from './audience.ts';
import { NEW_MEMBER_MS } from './audience.ts';
import type { GossipSender } from './gossip/gossip.ts';
import { groupsOf } from './groups.ts';
import type { HeldTouches } from './held-touches.ts';
import type { Outboxes } from './outboxes/outboxes.ts';
import type { KeptWrite, WriteNumbers } from './write-numbers.ts';

/*
 * A flush (`flush/`) counts only what a member confirms over its own link, and reconciles with the member if a write is
 * not accounted for (`outboxes/ack-progress.ts`). To spare it that reconciliation, the keys of writes that went another
 * way are kept, and those writes are queued on the links when a flush begins.
 */

type Context = StoreContext & Uses<'attachments' | 'clock' | 'localName'>;

/** What the router knows of the paths, and its ways to send a write. `router.ts` describes each. */
interface Routes {
  linkWorks(member: string, audience: Audience): boolean;
  linksReplacePackets(audience: Audience): boolean;
  inPlaceOfPackets(write: Write, audience: Audience): void;
  detour(member: string, write: Write, audience: Audience): void;
}

interface Parts {
  readonly gossip: Pick<GossipSender, 'unsent'>;
  readonly links: Links;
  readonly numbers: WriteNumbers;
  readonly outboxes: Outboxes;
  readonly audiences: Audiences;
  readonly touches: HeldTouches;
}

/** Gets the latest local writes onto the links on which a flush confirms them. */
export class KeptWrites {
  readonly #state: Context;
  readonly #routes: Routes;
  readonly #gossip: Parts['gossip'];
  readonly #links: Links;
  readonly #numbers: WriteNumbers;
  readonly #outboxes: Outboxes;
  readonly #audiences: Audiences;
  readonly #touches: HeldTouches;

  constructor(state: Context, parts: Parts, routes: Routes) {
    this.#state = state;
    this.#routes = routes;
    this.#gossip = parts.gossip;
    this.#links = parts.links;
    this.#numbers = parts.numbers;
    this.#outboxes = parts.outboxes;
    this.#audiences = parts.audiences;
    this.#touches = parts.touches;
  }

  /**
   * Queues the latest local writes that did not go by link on the links of the members that a flush asks, so that the
   * members can confirm them there. If the flush asks only one member of several, the writes' keys are kept for
   * a later flush to the others.
   *
   * @param tables - the tables that are flushed, or undefined for all
   */
  beforeFlush(network: string, members: readonly string[], tables?: readonly string[]): void {
    const { attachments } = this.#state;
    this.#touches.release();
    const only =
      members.length === 1 && attachments.holderCount(network) > 2 ? members[0] : undefined;
    if (only !== undefined && this.#links.supports(only))
      return this.#fillGaps(network, [only], this.#numbers.kept(network));
    const linked = members.filter((name) => this.#links.isUsable(name));
    const linkedMembers = linked.filter((name) => attachments.isMember(network, name));
    const kept = this.#numbers.takeKept(network);
    const writes = kept.flatMap((location) => {
      if (location.forwarded !== undefined) return [];
      const message = this.#gossip.unsent(location);
      if (message === undefined) return currentWrites(this.#state, [location]);
      return writeOf(location, message, location.at, location.number);
    });
    for (const write of writes) {
      const audience = this.#audiences.of(write.keyspace);
      const linkedCount = isLasting(write.keyspace) ? linked.length : linkedMembers.length;
      if (linkedCount === audience.peers.length && this.#routes.linksReplacePackets(audience)) {
        this.#routes.inPlaceOfPackets(write, audience);
        continue;
      }
      for (const member of linked) this.#outboxes.send(member, write, 'store');
      // The flush need not wait for the mending of a lost packet, where a third member can pass the write on.
      for (const member of members) {
        if (!this.#routes.linkWorks(member, audience) && audience.peers.includes(member))
          this.#routes.detour(member, write, audience);
      }
    }
    const forwarded = kept.filter((write) => write.forwarded !== undefined);
    if (forwarded.length === 0) return;
    this.#bypassForwarders(network, new Set(linked), tables);
    this.#fillGaps(network, members, forwarded);
  }

  /** Keeps the key of a local write that has not gone over every member's own link. */
  keep(write: Write, { network, peers }: Audience, forwarded?: KeptWrite['forwarded']): void {
    const forgotten = this.#numbers.keep(write, forwarded);
    if (forgotten === null) return;
    const wantsAll = (member: string): boolean =>
      (this.#outboxes.find(network, member)?.progress.keptCompleteUpTo ?? 0) >=
      this.#numbers.latest(network);
    this.#fillGaps(network, peers.filter(wantsAll), forgotten);
  }

  /**
   * Takes the writes that are still queued for a forwarder, and sends them directly to each member of its group, so
   * that a flush can confirm them. Skipped just after a member has joined, because a forwarder also reaches members
   * that we do not know yet.
   */
  #bypassForwarders(
    network: string,
    asked: ReadonlySet<string>,
    tables: readonly string[] | undefined,
  ): void {
    const { clock, localName } = this.#state;
    // Use the keyspace of owned entries. Every release knows it, so its audience has all members.
    const audience = this.#audiences.of(keyspaceOf(network, 'owner'));
    if (clock.now() - audience.grewAt < NEW_MEMBER_MS) return;
    const isReached = (member: string): boolean =>
      asked.has(member) && this.#links.isOpen(member) && this.#routes.linkWorks(member, audience);
    for (const { members, recipients } of groupsOf(audience, localName).others) {
      if (!members.every(isReached)) continue;
      const unsent = members.flatMap(
        (member) => this.#outboxes.find(network, member)?.takeBack(recipients, tables) ?? [],
      );
      for (const write of currentWrites(this.#state, unsent))
        for (const member of members) this.#outboxes.send(member, write, 'store');
    }
  }

  /**
   * Fills the gaps in some members' acknowledgement progress: the kept writes that their links have not carried. A
   * small write is queued on those links. For a large one, the flush will first ask whether it has arrived.
   */
  #fillGaps(network: string, members: readonly string[], kept: readonly KeptWrite[]): void {
    const outboxes = members.map((member) => this.#outboxes.of(network, member));
    for (const location of kept) {
      const open = outboxes.filter(({ progress }) => progress.isGap(location.number));
      if (location.forwarded === 'large') for (const outbox of open) outbox.addForwarded(location);
      else if (open.length > 0)
        for (const write of currentWrites(this.#state, [location]))
          for (const { member } of open)
            if (this.#links.isUsable(member)) this.#outboxes.send(member, write, 'store');
    }
  }
}

/** Returns what is stored for each key now, under the number of the kept write. */
export function currentWrites(
  state: StoreContext & Uses<'clock'>,
  kept: readonly (KeptWrite | Write)[],
): readonly Write[] {
  return kept.flatMap((location) => {
    const write = currentWrite(state, location, state.clock.now());
    return write === null ? [] : writeOf(location, write.message, write.at, location.number);
  });
}
