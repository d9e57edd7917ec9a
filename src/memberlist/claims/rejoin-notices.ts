import type { DeadMessage, PushPullNode } from '../../codec/index.ts';
import { equalBytes } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import { formatAddress } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import type { PingContext } from '../packets/pinger.ts';

/*
 * Lets a member know that it counted as failed. The claim that it is dead (the verdict) cannot reach it while it is cut
 * off, so each member that sees it return sends it that claim directly. The member then raises its incarnation above
 * the claim's, so it reports each absence only once.
 *
 * A member that receives nothing declares all others dead. So its verdicts count only if it repeats them once it can
 * receive again.
 */

type Context = Uses<'config' | 'delegates' | 'local' | 'ports' | 'table'> & PingContext;

/** All members together send at least this many packets, since some may be lost. */
const MIN_NOTICES = 4;
/** Senders of verdicts that are pinged at a time. */
const MAX_SENDER_PINGS = 8;

/** The absences of other members, and of this one. */
export class RejoinNotices {
  readonly #context: Context;
  /** Oldest first. It outlasts the member table's records of the dead. */
  readonly #failed = new Map<string, Pick<MemberRecord, 'incarnation' | 'startId'>>();
  /** Verdicts below this incarnation have been reported, or were about a previous process. */
  #knownBelow = 0;
  #hasMetMember = false;
  /** The pings to senders of verdicts, by address. */
  readonly #senderPings = new Map<
    string,
    { readonly since: number; readonly cancel: () => void }
  >();

  constructor(context: Context) {
    this.#context = context;
  }

  /** Another member was declared dead. */
  failed({ name, incarnation, startId, metadata }: MemberRecord): void {
    const { config, delegates } = this.#context;
    if (delegates.readiness?.hearsOfFailure(metadata) !== true) return;
    this.#failed.set(name, { incarnation, startId });
    const [oldest = name] = this.#failed.keys();
    if (this.#failed.size > config.limits.maxMembers) this.#failed.delete(oldest);
  }

  /** Another node has become a member. */
  joined(record: MemberRecord): void {
    const { local, sender, table } = this.#context;
    const failed = this.#failed.get(record.name);
    this.#hasMetMember = true;
    if (failed === undefined) return;
    this.#failed.delete(record.name);
    const { incarnation, startId } = failed;
    // Without start ids, only a refutation shows that it is the same process.
    const isSame =
      startId.length > 0 ? equalBytes(startId, record.startId) : record.incarnation > incarnation;
    if (!isSame) return;
    const verdict = { type: 'dead', incarnation, node: record.name, from: local.name } as const;
    for (let sent = 0; sent < MIN_NOTICES; sent += Math.max(1, table.memberCount() - 1)) {
      sender.sendTogether(record.address, [verdict]);
    }
  }

  /** Returns the step that reads a peer's record of this node. Take it before a merge, and call it after. */
  beforeMerge(nodes: readonly PushPullNode[]): (record: PushPullNode) => void {
    const isFirstContact = !this.#hasMetMember;
    return ({ incarnation, startId, state }) => {
      const { local } = this.#context;
      const isPrevious = isFirstContact || !equalBytes(startId, local.startId);
      if (isPrevious) this.#knownBelow = local.incarnation;
      else if (state === 'dead') {
        const alive = nodes.filter((node) => node.state === 'alive').map(({ name }) => name);
        this.#declaredDead(incarnation, alive);
      }
    };
  }

  /** A verdict about this node has arrived in a packet, and has been refuted. */
  heardVerdict({ from, incarnation }: DeadMessage, sender: Address): void {
    const { delegates, local, table } = this.#context;
    if (delegates.readiness === undefined || from === local.name) return;
    const accuser = table.get(from);
    const isBelieved = !this.#hasMetMember || accuser?.state === 'alive';
    if (isBelieved) this.#declaredDead(incarnation, [from]);
    else if (incarnation >= this.#knownBelow)
      this.#ifHears(sender, () => this.#declaredDead(incarnation, [from]));
  }

  /** Calls back unless an address is silent. A dial from before a path healed may hang, so a new one replaces it. */
  #ifHears(sender: Address, run: () => void): void {
    const { config, pinger, ports } = this.#context;
    const since = ports.clock.now();
    const key = formatAddress(sender);
    const former = this.#senderPings.get(key);
    if (former === undefined && this.#senderPings.size >= MAX_SENDER_PINGS) return;
    if (former !== undefined && since - former.since < config.probe.timeoutMs) return;
    former?.cancel();
    const cancel = pinger.streamPing(
      { name: '', address: sender },
      config.limits.streamTimeoutMs,
      (outcome) => {
        this.#senderPings.delete(key);
        if (outcome !== 'silent') run();
      },
    );
    this.#senderPings.set(key, { since, cancel });
  }

  #declaredDead(incarnation: number, witnesses: readonly string[]): void {
    const { delegates, local } = this.#context;
    if (incarnation < this.#knownBelow) return;
    this.#knownBelow = local.incarnation;
    if (this.#hasMetMember) delegates.readiness?.onRejoin(witnesses);
  }
}
