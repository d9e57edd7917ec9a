import type { NetworkEvent, NodeEvent, StopEntry } from '../../../codec/index.ts';
import { MAX_STOPS } from '../../../codec/index.ts';
import { speaksForOwners } from '../../go/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { Attachment } from '../../replica/peers/attachments.ts';
import type { NodeRecord } from '../../replica/peers/nodes.ts';
import type { EntryVersion } from '../../store/entry.ts';
import { LAST_POSITION } from '../../store/entry-pages.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';
import { EARLY_EVENT_MS } from './early-events.ts';

/*
 * A membership epoch is a member's time on a network, from a join to the next leave or stop. Its owned entries end with
 * it. Writes travel apart from joins and leaves, so either can overtake the other. Each join, leave and stop therefore
 * says up to which time of the member's table clock its owned writes are over (`endedUpTo`):
 *
 *   a live write at or below that time     is late, and is refused
 *   a leave below a write that we hold     is late, and waits for the join that must follow
 *
 * Both rules compare times of one name, which may come from two processes with different clocks: a predecessor, or a
 * rival that has lost the name. So neither is final. The owner itself can still send such a write, and such a leave
 * counts in the end. Deletes and lasting entries are never affected.
 *
 * A Go member can still send such a write too. It keeps the entry until the owner deletes it, and sends its syncs to the
 * owner's former address. So the owner learns of the entry only from a member that has accepted it.
 *
 * A successor's clock may be behind its predecessor's. So members tell a joiner of the latest stops, and it moves its
 * table clock past the one with its name. Its joins then end the predecessor's writes too.
 */

type Context = Uses<
  'attachments' | 'clock' | 'life' | 'localName' | 'nodes' | 'store' | 'tableClock'
>;

/** A write may arrive this long after the news that its membership epoch has ended. */
const LATE_MS = 10_000;

/** Tells the writes and leaves of a member's former membership epochs from those of its current one. */
export class EndedEpochs {
  readonly #state: Context;
  /** The latest postponed leave, by the attachment that it would end. */
  readonly #leaves = new WeakMap<Attachment, NetworkEvent>();

  constructor(state: Context) {
    this.#state = state;
  }

  /** Notes what a member says in its stop. */
  stopped(record: NodeRecord, { endedUpTo }: NodeEvent): void {
    const { clock, tableClock } = this.#state;
    if (endedUpTo !== undefined && tableClock.judge(endedUpTo) === 'ok')
      record.lastStop = { endedUpTo, at: clock.now() };
  }

  /** Moves the table clock past the stop of this node's predecessor, if a peer lists that. */
  heardOfStops(stops: readonly StopEntry[]): void {
    const { localName, tableClock } = this.#state;
    for (const { endedUpTo, node } of stops)
      if (node === localName && tableClock.judge(endedUpTo) === 'ok') tableClock.witness(endedUpTo);
  }

  /**
   * Whether an owned write belongs to a membership epoch that has ended.
   *
   * @param join - the attachment of the write's owner
   * @param sender - the member that has sent the write, if it is known
   */
  isOver(write: EntryVersion, join: Attachment, sender: string | undefined): boolean {
    if (write.isDeleted || write.time > (join.endedUpTo ?? -1)) return false;
    const isHeard = sender === write.owner || speaksForOwners(this.#state, sender);
    // Even such a copy can have been on its way since before the leave.
    return !isHeard || isRecent(this.#state, join.leftBeforeAt);
  }

  /** Whether we hold a write that a member has made after a leave, so that it must have joined again. */
  isOvertaken({ endedUpTo, network, node }: NetworkEvent): boolean {
    if (endedUpTo === undefined) return false;
    const later = { after: { ...LAST_POSITION, time: endedUpTo }, upTo: LAST_POSITION };
    return keyspacesFor(network, 'owner').some((keyspace) => {
      const entries = this.#state.store.findGroup(keyspace, node)?.entries;
      return entries?.entriesOf(later).next().done === false;
    });
  }

  /** Calls `apply` for an overtaken leave after a while. If the join has arrived by then, the leave is stale. */
  postpone(leave: NetworkEvent, apply: (leave: NetworkEvent) => void): void {
    const { attachments, life } = this.#state;
    const attachment = attachments.peer(leave.node, leave.network);
    if (attachment === undefined) return;
    const earlier = this.#leaves.get(attachment);
    if (earlier === undefined || earlier.time < leave.time) this.#leaves.set(attachment, leave);
    if (earlier === undefined)
      life.after(EARLY_EVENT_MS, () => apply(this.#leaves.get(attachment) ?? leave));
  }
}

/** The stops after which a write may still be on its way. */
export function recentStops(state: Uses<'clock' | 'nodes'>): StopEntry[] {
  const stops: StopEntry[] = [];
  for (const { lastStop, name } of state.nodes.inactive())
    if (lastStop !== null && isRecent(state, lastStop.at))
      stops.push({ node: name, endedUpTo: lastStop.endedUpTo });
  return stops.slice(-MAX_STOPS);
}

function isRecent({ clock }: Uses<'clock'>, at = -Infinity): boolean {
  return clock.now() - at < LATE_MS;
}
