import type { GossipError } from '../../runtime/index.ts';
import { isClosedPort } from '../health/closed-port.ts';
import type { Uses } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import { isMember } from '../members/member.ts';
import type { PingContext } from '../packets/pinger.ts';
import type { EarlySuspicions } from './early-suspicions.ts';

/*
 * Finds out why the other side has closed a link (a long-lived TCP stream to a member). The process may have been
 * killed, but a proxy, a change of keys or an idle timeout also closes links.
 *
 *   ping ──▶ an ack ends the check
 *   dial ──▶ at once, because a container's address goes soon after its process
 *   no ack within a twentieth of the probe timeout, and the port is closed ──▶ an early suspicion
 *
 * An early suspicion is one that is not gossiped (`early-suspicions.ts`). The member at the other end runs the same
 * check on this node. So until the ack comes, this node may be a suspect without knowing it.
 */

type Context = Uses<'config' | 'listening' | 'table'> &
  PingContext & {
    readonly early: Pick<EarlySuspicions, 'answered' | 'closedPort' | 'heardOfOwn' | 'reasonFor'>;
    readonly prober: {
      probeNow(name: string): boolean;
      probeQuietly(name: string): boolean;
    };
  };

/** The share of the probe timeout in which an ack prevents the suspicion. */
const ACK_SHARE = 0.05;
/**
 * In a cluster larger than this, the dial waits briefly for the ack. Otherwise a member that closes its links only to
 * change its key would be dialled by all the others at once.
 */
const MAX_MEMBERS_AT_ONCE = 16;
const HEAD_START_MS = 5;

/** Checks each member whose link has broken. */
export class BrokenLinks {
  readonly #context: Context;
  /** The running checks, each with what its dial has found so far. */
  readonly #checks = new Map<MemberRecord, { port?: 'closed' | 'refused' | 'open' }>();

  constructor(context: Context) {
    this.#context = context;
    context.table.watch((record) => {
      if (!isMember(record)) this.#checks.delete(record);
    });
  }

  /**
   * Whether the given member, or any member if none is given, has not answered since its link broke. That lasts a probe
   * interval at most.
   */
  isUnanswered(name?: string): boolean {
    if (name === undefined) return this.#checks.size > 0;
    const record = this.#context.table.get(name);
    return record !== undefined && this.#checks.has(record);
  }

  /** Whether the member's host has refused the dial of a running check. */
  foundClosedPort(record: MemberRecord): boolean {
    return this.#checks.get(record)?.port === 'refused';
  }

  /**
   * Starts a probe and a check of a member whose link has closed, although this node did not close it.
   *
   * @param wasDialled - whether this node had opened the link. Only that end accuses a silent member, as in all
   * releases, because a second accuser would shorten the suspicion timeout
   */
  broke(name: string, wasDialled: boolean): void {
    const { config, prober, table } = this.#context;
    const { intervalMs } = config.probe;
    const record = table.get(name);
    if (intervalMs === false || record === undefined || !isMember(record)) return;
    const isProbed = wasDialled ? prober.probeNow(name) : prober.probeQuietly(name);
    if (!this.#checks.has(record)) this.#check(record, intervalMs, isProbed);
  }

  #check(record: MemberRecord, intervalMs: number, mayDial: boolean): void {
    const { config, early, listening, pinger, sender, table } = this.#context;
    const check: { port?: 'closed' | 'refused' | 'open' } = {};
    const { incarnation } = record;
    const ackMs = ACK_SHARE * config.probe.timeoutMs;
    let isAckLate = false;
    const isRunning = (): boolean => this.#checks.get(record) === check;
    const judge = (): void => {
      if (!isAckLate || !isRunning() || record.incarnation !== incarnation) return;
      if (check.port === 'closed' || check.port === 'refused') early.closedPort(record, check.port);
    };
    const dial = (): void => {
      if (!mayDial || !isRunning() || !pinger.wantsStreamPing(record)) return;
      pinger.streamPing(record, intervalMs, (outcome, error) => {
        if (outcome !== 'silent') check.port = outcome === 'refused' ? 'refused' : 'open';
        else if (error !== null && isTurnedAway(error)) check.port = 'closed';
        judge();
      });
    };
    const ackLate = (): void => {
      isAckLate = true;
      judge();
    };
    const isLarge = table.memberCount() > MAX_MEMBERS_AT_ONCE;
    const seq = pinger.acks.register(intervalMs, {
      clock: listening,
      onAck: () => {
        if (isRunning()) this.#checks.delete(record);
        early.answered(record);
      },
      onExpire: () => {
        if (!isRunning()) return;
        this.#checks.delete(record);
        // The member lives, but packets were lost. A lost packet may have said that the member suspects this node, so
        // assume that it does.
        if (check.port !== undefined && early.reasonFor(record.name) === null) early.heardOfOwn();
      },
      late: [
        ...(isLarge ? [{ afterMs: Math.min(HEAD_START_MS, ackMs), run: dial }] : []),
        { afterMs: ackMs, run: ackLate },
      ],
    });
    this.#checks.set(record, check);
    sender.sendTogether(record.address, [pinger.message(seq, record.name)]);
    if (!isLarge) dial();
  }
}

/**
 * The system closes a killed process's sockets one by one, so its port can accept our dial and then reset it, even
 * before we see it open. A member at its limit of streams resets a dial too, but its ack ends the check.
 */
function isTurnedAway(error: GossipError): boolean {
  const isReset = error.code === 'ERR_DIAL_FAILED' && error.fields['reason'] === 'reset';
  return isReset || isClosedPort(error);
}
