import type { AliveMessage, DeadMessage, PushPullNode } from '../../codec/index.ts';
import { equalBytes } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import { formatAddress } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import type { PingContext } from '../packets/pinger.ts';

/*
 * Lets a member know that it counted as failed. The claim that it is dead cannot reach it while it is cut off, so each
 * member that sees it return sends it that claim directly. The member then raises its incarnation above the claim's, so
 * it reports each failure only once. If all members that saw the failure have been replaced meanwhile, it is not told.
 *
 * A member that receives nothing wrongly declares all others dead. So we believe such a claim only if we list its
 * accuser as alive, or if a ping shows that its sender can be reached again.
 */

type Context = Uses<'config' | 'delegates' | 'local' | 'ports' | 'table'> & PingContext;

/** All members together send a returning member at least this many notices, since some may be lost. */
const MIN_NOTICES = 4;
/** The most senders of dead claims that are pinged at a time. */
const MAX_SENDER_PINGS = 8;

/** Tells returning members that they counted as failed, and tells the layer above when this node did. */
export class RejoinNotices {
  readonly #context: Context;
  /** The members that have failed, oldest first. The member table forgets them too soon for this purpose. */
  readonly #failed = new Map<string, Pick<MemberRecord, 'incarnation' | 'startId'>>();
  /** Dead claims about this node below this incarnation have been reported, or were about a previous process. */
  #knownBelow = 0;
  #hasMetMember = false;
  /** The pings to senders of dead claims, by address. */
  readonly #senderPings = new Map<
    string,
    { readonly since: number; readonly cancel: () => void }
  >();

  constructor(context: Context) {
    this.#context = context;
  }

  /** Remembers that another member was declared dead, so that it can be told if it returns. */
  failed({ name, incarnation, startId, metadata }: MemberRecord): void {
    const { config, delegates } = this.#context;
    if (delegates.readiness?.isCurrent(metadata) !== true) return;
    this.#failed.set(name, { incarnation, startId });
    const [oldest = name] = this.#failed.keys();
    if (this.#failed.size > config.limits.maxMembers) this.#failed.delete(oldest);
  }

  /** Whether the very process of a claim has been declared dead. */
  hasFailed({ node, startId }: AliveMessage): boolean {
    const failed = this.#failed.get(node);
    return failed !== undefined && startId.length > 0 && equalBytes(failed.startId, startId);
  }

  /**
   * Called when another node becomes a member. If that same process had been declared dead, sends it the dead claim.
   */
  joined(record: MemberRecord): void {
    const { local, sender, table } = this.#context;
    const failed = this.#failed.get(record.name);
    this.#hasMetMember = true;
    if (failed === undefined) return;
    this.#failed.delete(record.name);
    const { incarnation, startId } = failed;
    // A start id identifies a process. Without one, only a refutation shows that the process has not been restarted.
    const isSame =
      startId.length > 0 ? equalBytes(startId, record.startId) : record.incarnation > incarnation;
    if (!isSame) return;
    const notice = { type: 'dead', incarnation, node: record.name, from: local.name } as const;
    for (let sent = 0; sent < MIN_NOTICES; sent += Math.max(1, table.memberCount() - 1)) {
      sender.sendTogether(record.address, [notice]);
    }
  }

  /**
   * Returns a function that takes a peer's record of this node, and tells the layer above if the record says dead. Call
   * `beforeMerge` before merging a push/pull, because the merge changes whether this node has ever known another
   * member. Call the returned function once the record of this node has been merged.
   */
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

  /** Handles a packet's claim that this node is dead. The caller has already refuted it. */
  heardDeadClaim({ from, incarnation }: DeadMessage, sender: Address): void {
    const { delegates, local, table } = this.#context;
    if (delegates.readiness === undefined || from === local.name) return;
    const accuser = table.get(from);
    const isBelieved = !this.#hasMetMember || accuser?.state === 'alive';
    if (isBelieved) this.#declaredDead(incarnation, [from]);
    else if (incarnation >= this.#knownBelow)
      this.#ifHears(sender, () => this.#declaredDead(incarnation, [from]));
  }

  /**
   * Pings an address over a stream, and calls back if it answers or refuses the connection. A dial that began during a
   * partition may hang, so a new one replaces it.
   */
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
