import type { PingMessage } from '../../codec/index.ts';
import { equalBytes, NO_BYTES } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import { sameAddress, sharedAddressText, utf8 } from '../../runtime/index.ts';
import type { ClaimHandler } from '../claims/claims.ts';
import { isClosedPort } from '../health/closed-port.ts';
import type { Uses } from '../member-context.ts';
import { probeIntervalMs } from '../members/formulas.ts';
import type { MemberFacts, MemberRecord } from '../members/member.ts';
import { isMember } from '../members/member.ts';
import type { PingContext } from '../packets/pinger.ts';

type Context = Uses<'config' | 'counters' | 'delegates' | 'local' | 'ports' | 'table'> &
  PingContext & {
    readonly claims: Pick<ClaimHandler, 'dead'>;
    readonly longLived: { heardAt(member: string): number };
  };

/**
 * Declares a member dead when another process answers at the address where it used to answer.
 *
 * After a restart under a new name, the port is no longer closed, so with probes alone the former process
 * would stay a member for a whole suspicion timeout. The evidence here is two acks from one address, first from the
 * former process and then from the new one. An ack proves who is there, because a ping names its target and only that
 * node answers, in every release and in Go. An announcement is no evidence, because a live member may advertise an
 * address that is not its own. Such a member has never answered there, so it neither replaces another nor is replaced.
 *
 * A load balancer can put two live members behind one address, so the former process is pinged once more before it is
 * declared dead.
 */
export class AddressReuse {
  readonly #context: Context;
  /** By address, the node that has last answered a ping there. A record has at most one entry. */
  readonly #lastResponders = new Map<string, MemberRecord>();
  /** Members that still answered after another process had answered at their address. */
  readonly #sharing = new WeakSet<MemberRecord>();
  /**
   * The processes for which we have already searched for a successor at the same address. Gossip repeats a dead claim,
   * and each search reads the whole table.
   */
  readonly #searched = new WeakSet<MemberFacts>();
  readonly #underCheck = new Set<MemberRecord>();
  #verifyingCount = 0;

  constructor(context: Context) {
    this.#context = context;
    context.table.watch((record, what) => {
      if (what === 'forgotten') this.release(record);
    });
  }

  /**
   * Records that a member has answered a direct ping. If another member answered at that address before, checks whether
   * that earlier member is dead.
   */
  answered(record: MemberRecord): void {
    const former = this.#lastResponderAt(record.address);
    if (former === record || !isMember(record)) return;
    this.#lastResponders.set(sharedAddressText(record.address), record);
    if (former !== undefined) this.#endUnlessHeard(former);
  }

  /** Forgets that a node has answered at its address. Call it before the record takes another address. */
  release(record: MemberRecord): void {
    if (this.#lastResponderAt(record.address) === record)
      this.#lastResponders.delete(sharedAddressText(record.address));
  }

  /**
   * Called when a process has announced itself. The process is pinged if another one has answered at its address. A
   * `NetworkDB` also pings every process that joins through it. That way one member has seen the process answer, even
   * if the process crashes before its first probe.
   */
  announced(record: MemberRecord, isOwnJoiner: boolean): void {
    const former = this.#lastResponderAt(record.address);
    const isSeed = isOwnJoiner && this.#context.delegates.readiness !== undefined;
    if (former === undefined ? isSeed : former !== record)
      this.#verify(record, () => this.answered(record));
  }

  /** Calls back if another member answers at the address of one that a peer has declared dead. */
  ifReplaced(former: MemberRecord, run: () => void): void {
    const { facts } = former;
    if (this.#searched.has(facts)) return;
    this.#searched.add(facts);
    const isSuccessor = (each: MemberRecord): boolean =>
      each !== former && isMember(each) && sameAddress(each.address, former.address);
    const successor = this.#context.table.all().find(isSuccessor);
    if (successor === undefined) return;
    this.#verify(successor, () => {
      if (former.facts === facts) run();
    });
  }

  /**
   * Called when a stream with a ping for this member was closed without an answer. A proxy does that. So does a node
   * with another name, which may not have announced itself because it has no seed. To tell them apart, this sends a
   * ping without a name, which any node answers.
   */
  declined(record: MemberRecord): void {
    const { config, pinger } = this.#context;
    const { address } = record;
    if (this.#lastResponderAt(address) !== record) return;
    pinger.streamPing({ name: '', address }, config.probe.timeoutMs, (_outcome, _error, ack) => {
      const name = ack?.payload;
      if (name === undefined || this.#lastResponderAt(address) !== record) return;
      if (name.length === 0) this.#answeredNamelessly(record);
      else if (!equalBytes(name, utf8(record.name))) this.#endUnlessHeard(record);
    });
  }

  /** What the ack to a ping over a stream carries: this node's name, if the ping asks who is there. */
  ackPayload({ node }: PingMessage): Uint8Array {
    return node === '' ? utf8(this.#context.local.name) : NO_BYTES;
  }

  /**
   * Handles an ack that names no node, as Go sends it. The ack may be the member's own. So we
   * ping the member by name again, and if that stream is closed too, give it a whole probe interval to answer.
   */
  #answeredNamelessly(record: MemberRecord): void {
    const { config, pinger } = this.#context;
    pinger.streamPing(record, config.probe.timeoutMs, (_outcome, error) => {
      if (error !== null && isClosedPort(error) && this.#lastResponderAt(record.address) === record)
        this.#endUnlessHeard(
          record,
          Math.max(FORMER_PROCESS_CHECK.timeoutMs, probeIntervalMs(config)),
        );
    });
  }

  #lastResponderAt(address: Address): MemberRecord | undefined {
    return this.#lastResponders.get(sharedAddressText(address));
  }

  /** Calls back if a member answers at its address. */
  #verify(record: MemberRecord, answered: () => void): void {
    const { config, pinger } = this.#context;
    const { address } = record;
    if (this.#verifyingCount >= MAX_CHECKS || config.probe.intervalMs === false) return;
    this.#verifyingCount += 1;
    pinger.check(record, NEW_PROCESS_CHECK, (hasAnswered) => {
      this.#verifyingCount -= 1;
      if (hasAnswered && sameAddress(record.address, address)) answered();
    });
  }

  #endUnlessHeard(record: MemberRecord, timeoutMs = FORMER_PROCESS_CHECK.timeoutMs): void {
    const { claims, counters, local, longLived, pinger, ports } = this.#context;
    const isBusy = this.#underCheck.has(record) || this.#underCheck.size >= MAX_CHECKS;
    if (isBusy || !isMember(record) || this.#sharing.has(record)) return;
    this.#underCheck.add(record);
    const { address, incarnation, name: node, startId } = record;
    const startedAt = ports.clock.now();
    const end = (hasAnswered: boolean): void => {
      for (const cancel of cancels) cancel();
      this.#underCheck.delete(record);
      if (hasAnswered) return void this.#sharing.add(record);
      const isUnchanged = record.incarnation === incarnation && equalBytes(record.startId, startId);
      if (!isUnchanged || !isMember(record) || longLived.heardAt(node) > startedAt) return;
      counters.add('claims.replaced');
      ports.logger.info({ node, ...address }, 'another process has the address of a member');
      claims.dead({ type: 'dead', incarnation, node, from: local.name });
    };
    const cancels = [pinger.check(record, { ...FORMER_PROCESS_CHECK, timeoutMs }, end)];
    if (!pinger.wantsStreamPing(record)) return;
    const byStream = pinger.streamPing(record, timeoutMs, (outcome) => {
      if (outcome === 'answered') end(true);
    });
    cancels.push(byStream);
  }
}

/** A process that has just started may be too busy to answer at once. */
const NEW_PROCESS_CHECK = { timeoutMs: 5_000, tries: 6, retryMs: 150 };
/**
 * The timing of the last pings to a process whose address another has taken. The timeout is short with every profile,
 * because the evidence of death is the successor's answer, and not the silence after these pings.
 */
const FORMER_PROCESS_CHECK = { timeoutMs: 300, tries: 6, retryMs: 30 };
/** Maximum concurrent checks of each kind. Further members are left to the probes. */
const MAX_CHECKS = 64;
