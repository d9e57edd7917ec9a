import type { PushPullNode } from '../../codec/index.ts';
import { equalBytes } from '../../codec/index.ts';
import type { Uses } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import type { PingContext } from '../packets/pinger.ts';

/*
 * Lets a member know that it counted as failed. The gossip of its death cannot reach it while it is cut off, so each
 * member that sees it return repeats the verdict to it alone. A verdict names an incarnation, and the member has a
 * higher one once it has heard it, so it reports one absence once.
 */

type Context = Uses<'config' | 'delegates' | 'local' | 'table'> & PingContext;

/** All members together send at least this many packets, since some may be lost. */
const MIN_NOTICES = 4;

/** The absences of other members, and of this one. */
export class Absences {
  readonly #context: Context;
  /** Oldest first. It outlasts the member table's records of the dead. */
  readonly #failed = new Map<string, Pick<MemberRecord, 'incarnation' | 'startId'>>();
  /** Verdicts below this incarnation have been reported, or were about a previous process. */
  #knownBelow = 0;
  #hasMetMember = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Another member was declared dead. */
  failed({ name, incarnation, startId, metadata }: MemberRecord): void {
    const { config, delegates } = this.#context;
    if (delegates.bearings?.hearsOfFailure(metadata) !== true) return;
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
  beforeMerge(): (record: PushPullNode) => void {
    const isFirstContact = !this.#hasMetMember;
    return ({ incarnation, startId, state }) => {
      const { local } = this.#context;
      const isPrevious = isFirstContact || !equalBytes(startId, local.startId);
      if (isPrevious) this.#knownBelow = local.incarnation;
      else if (state === 'dead') this.declaredDead(incarnation);
    };
  }

  /** A verdict about this node has arrived, and has been refuted. */
  declaredDead(incarnation: number): void {
    const { delegates, local } = this.#context;
    if (incarnation < this.#knownBelow) return;
    this.#knownBelow = local.incarnation;
    if (this.#hasMetMember) delegates.bearings?.onRejoin();
  }
}
