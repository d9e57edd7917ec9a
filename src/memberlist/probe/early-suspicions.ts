import { equalBytes } from '../../codec/index.ts';
import type { SuspicionReason } from '../delegates/suspicions.ts';
import type { Uses } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import { isMember, suspectClaim } from '../members/member.ts';
import type { PingContext } from '../packets/pinger.ts';

/*
 * An early suspicion is one that this node keeps to itself. It begins outside the periodic probes, after a link (a
 * long-lived TCP stream to a member) has broken or an acknowledgement of writes is overdue. It lets callers stop
 * waiting for a member that has probably crashed.
 *
 * Invariant: an early suspicion never makes a member be declared dead sooner. It has no timeout, leaves the member's
 * record as it is, and is not gossiped, because every member that heard it would start a timeout. Only the suspect is
 * told, so that it knows that writers may have gone on without it. Any sign of life ends the suspicion.
 */

type Context = Uses<'counters' | 'delegates' | 'events' | 'local' | 'ports' | 'table'> &
  PingContext & { readonly longLived: { heardAt(member: string): number } };

interface Entry extends Pick<MemberRecord, 'incarnation' | 'startId'> {
  readonly reason: Exclude<SuspicionReason, 'unreachable'>;
  readonly since: number;
}

/** The early suspicions of one node. */
export class EarlySuspicions {
  /** When this node last learnt that another may have suspected it, with or without gossiping that. */
  suspectedAt: number = -Infinity;
  /** Called when an early suspicion has begun, or the member has answered. @internal */
  onChange: ((member: string) => void) | null = null;
  readonly #context: Context;
  readonly #entries = new Map<MemberRecord, Entry>();
  /**
   * The members whose host accepted a probe's connection and kept it open, although the process did not answer. The
   * value is the member's incarnation at that time.
   */
  readonly #reachedHosts = new WeakMap<MemberRecord, number>();

  constructor(context: Context) {
    this.#context = context;
    context.table.watch((record) => {
      const entry = this.#entries.get(record);
      if (entry === undefined) return;
      const isSame =
        entry.incarnation === record.incarnation && equalBytes(entry.startId, record.startId);
      if (!isSame || !isMember(record)) this.#entries.delete(record);
    });
  }

  /** Why a member is suspected, whether or not that has been gossiped. Null if it is not suspected. */
  reasonFor(name: string): SuspicionReason | null {
    const { longLived, table } = this.#context;
    const record = table.get(name);
    if (record === undefined) return null;
    const entry = this.#entries.get(record);
    const isEarly = entry !== undefined && longLived.heardAt(name) <= entry.since;
    if (isEarly && entry.reason !== 'silent') return entry.reason;
    if (!isEarly && record.state !== 'suspect') return null;
    return this.#reachedHosts.get(record) === record.incarnation ? 'silent' : 'unreachable';
  }

  /**
   * Records how a probe's connection has ended. Only a connection that was held open without an answer shows a frozen
   * process. A refused or closed one does not, because a firewall or a sidecar also does that for a running process.
   */
  dialled(record: MemberRecord, wasHeld: boolean): void {
    if (wasHeld) this.#reachedHosts.set(record, record.incarnation);
    else this.#reachedHosts.delete(record);
  }

  has(record: MemberRecord): boolean {
    return this.#entries.has(record);
  }

  /** Whether the event `suspect` has been raised for the member's present silence. */
  wasReported(record: MemberRecord): boolean {
    return this.#entries.get(record)?.reason === 'silent';
  }

  /**
   * Suspects a member whose link has broken and whose port is closed. No `suspect` event is raised, because the member
   * may have left on purpose, and that news may still be on its way.
   */
  closedPort(record: MemberRecord, reason: 'closed' | 'refused'): void {
    if (!this.#entries.has(record)) this.#enter(record, reason);
  }

  /** Suspects a member that has not answered a probe outside the periodic ones. */
  missedProbe(record: MemberRecord): void {
    if (this.wasReported(record)) return;
    this.#enter(record, 'silent');
    if (record.state === 'alive') this.#context.events.suspected(record);
  }

  /**
   * Ends the early suspicion of a member that has answered. If the member has not refuted the suspicion, it may not
   * have heard of it, so it is told again.
   */
  answered(record: MemberRecord): void {
    this.#reachedHosts.delete(record);
    if (!this.#entries.delete(record)) return;
    this.#tell(record);
    this.onChange?.(record.name);
  }

  /** Notes that another member may suspect this node. */
  heardOfOwn(): void {
    this.suspectedAt = this.#context.ports.clock.now();
  }

  #enter(record: MemberRecord, reason: Entry['reason']): void {
    const { counters, delegates, ports } = this.#context;
    const { incarnation, name: node, startId } = record;
    if (!this.#entries.has(record)) counters.add('suspicions.early');
    this.#entries.set(record, { incarnation, startId, reason, since: ports.clock.now() });
    ports.logger.debug({ node, reason }, 'member is suspected early');
    this.#tell(record);
    delegates.readiness?.onSuspect();
    this.onChange?.(node);
  }

  #tell(record: MemberRecord): void {
    const { local, sender } = this.#context;
    sender.sendTogether(record.address, [suspectClaim(record, local)]);
  }
}
