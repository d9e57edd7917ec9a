import type { PingMessage, PushPullNode } from '../../codec/index.ts';
import { equalBytes, startOf } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import { formatAddress, sameAddress } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import { aliveClaim, endpointOf, isLivePeer, isMember } from '../members/member.ts';
import type { PingContext } from '../packets/pinger.ts';

/*
 * Resolves conflicts over a node name. A name belongs to the process that the cluster lists (its holder). A node learns
 * at its first contact with the cluster whether another process holds its name. If so, the node keeps pinging the
 * holder, and asks the cluster again when the holder stops answering. Usually the holder is the node's own previous
 * run, and the conflict ends within a probe timeout.
 *
 * A peer's member list that shows this node under the name does not prove that the name is free. The node may be among
 * its own seeds, and so may other newcomers that have heard of this node but not of the holder. The name is free only
 * if a member that we asked for that purpose lists us, or if the holder has gone.
 *
 * A node that waits for its name answers no ping, so a peer that learned of it before learning of the holder moves the
 * name to the holder.
 *
 * A node can also lose its name, while it is frozen or cut off. The members that it pings then tell it which process
 * they list under that name. If that process answers, the node asks a member for its records, as at a first contact.
 */

type Context = Uses<'config' | 'delegates' | 'local' | 'ports' | 'table' | 'throttle'> &
  PingContext & {
    readonly claims: { announceNewStart(): void };
    readonly pushPull: { exchange(to: Address, isJoin: boolean, done: () => void): () => void };
  };

/**
 * The holder is asked for its records once in this many checks. Pings are not enough, because a process that has left
 * the cluster still answers them.
 */
const ASK_EVERY = 20;
/**
 * The check at which the holder is first asked for its records. It comes early, because those records correct the lists
 * of other processes that wait for a name.
 */
const FIRST_ASK = 2;
/** After this many checks, the name counts as taken even if its holder is silent. */
const SETTLING_CHECKS = 3;

/** Tracks whether another process holds this node's name, and waits until the name is free. */
export class NameConflictResolver {
  /** The other process that holds this node's name, or null. */
  holder: Address | null = null;
  readonly #context: Context;
  /** A process with our name that dialled us while both were alone. It must yield the name to us. */
  #junior: Address | null = null;
  /** Whom the latest check asked for its records. */
  #asked: Address | null = null;
  /**
   * The callbacks that wait to learn whether the holder still runs. Null if there is no holder, or once that is known.
   */
  #waiting: (() => void)[] | null = null;
  #cancel: (() => void) | null = null;
  /**
   * Whether the holder has answered. Members may then take our start id (the random id of this process) for one that
   * the holder has replaced, and ignore our claims. So we need a new id when the name is free.
   */
  #hasHolderAnswered = false;
  #isStopped = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Whether the records of a push/pull that begins now decide who holds the name.
   *
   * @param dialled - the peer, if this node begins the push/pull
   */
  isDecidedBy(dialled: Address | null): boolean {
    const { delegates, table } = this.#context;
    if (delegates.readiness === undefined || this.#isStopped) return false;
    return this.holder !== null || table.size <= 1 || this.#isAsked(dialled);
  }

  /**
   * Learns from a peer's full member list who holds this node's name.
   *
   * @param dialled - the peer, if this node began the push/pull
   */
  heard(nodes: readonly PushPullNode[], dialled: Address | null): void {
    const { local } = this.#context;
    const listed = nodes.find(({ name }) => name === local.name);
    if (listed === undefined || this.#isStopped) return;
    const address = endpointOf(listed.address, listed.port);
    const isOurStart = listed.startId.length > 0 && equalBytes(listed.startId, local.startId);
    // Without a start id, a failed member keeps its name for a while (`claims/claims.ts`).
    const keepsName = isMember(listed) || (listed.state === 'dead' && listed.startId.length === 0);
    if (keepsName && address !== null && !isOurStart && !sameAddress(address, local.address))
      this.#context.delegates.readiness?.onNameRefused();
    if (address === null || !isMember(listed)) return this.#release();
    if (isOurStart || sameAddress(address, local.address)) {
      if (this.#isAsked(dialled)) this.#release();
      if (!isOurStart && this.holder === null) this.#context.delegates.readiness?.onPredecessor();
      return;
    }
    const isAlone = !nodes.some((node) => node !== listed && isMember(node));
    if (!isAlone || this.#givesWay(listed, address, dialled !== null)) this.#hold(address);
  }

  /**
   * Whether a newcomer has the name of a member elsewhere. Its application state must then be ignored, or it would be
   * taken for that member's.
   */
  isTaken([newcomer]: readonly PushPullNode[]): boolean {
    const { delegates, table } = this.#context;
    if (delegates.readiness === undefined || newcomer === undefined) return false;
    const listed = table.get(newcomer.name);
    const address = endpointOf(newcomer.address, newcomer.port);
    if (listed === undefined || address === null) return false;
    return isMember(listed) && !sameAddress(listed.address, address);
  }

  /**
   * Whether to answer a ping. While another process holds our name, we answer no ping for that name except the holder's
   * own packets, so that the holder can report the conflict.
   */
  answers({ node, sourceNode }: PingMessage, way: 'packets' | 'streams'): boolean {
    const { name } = this.#context.local;
    return this.holder === null || node !== name || (way === 'packets' && sourceNode === name);
  }

  /** Tells the sender of a ping if this node lists another process under its name. */
  pingedBy(name: string, address: Address): void {
    const { delegates, sender, table, throttle } = this.#context;
    const listed = table.get(name);
    if (listed === undefined || sameAddress(listed.address, address) || !isMember(listed)) return;
    if (delegates.readiness?.isCurrent(listed.metadata) !== true || this.holder !== null) return;
    if (throttle.isDue('nameTaken', formatAddress(address)))
      sender.sendTogether(address, [aliveClaim(listed)]);
  }

  /**
   * Handles another running process that claims this node's name. If that process does not answer a ping for the name,
   * it is itself waiting for the name, and we do nothing. Otherwise we ask a member which of the two processes it
   * lists.
   */
  claimedBy(address: Address): void {
    const { config, delegates, local, pinger, pushPull, table } = this.#context;
    if (delegates.readiness === undefined || this.#isStopped || this.#cancel !== null) return;
    const end = (): void => {
      if (this.holder === null) this.#cancel = this.#asked = null;
    };
    const rival = { name: local.name, address };
    this.#cancel = pinger.streamPing(rival, config.probe.timeoutMs, (outcome) => {
      if (outcome !== 'answered') return end();
      const [member] = table.pick(1, isLivePeer);
      this.#asked = member?.address ?? address;
      this.#cancel = pushPull.exchange(this.#asked, member === undefined, end);
    });
  }

  /** Calls back once it is known whether the holder still runs. If there is no holder, calls back at once. */
  afterCheck(done: () => void): void {
    if (this.#waiting === null) done();
    else this.#waiting.push(done);
  }

  /** Stops checking. If another process holds the name, it goes on counting as the holder. */
  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
    this.#settle();
  }

  #isAsked(peer: Address | null): boolean {
    return peer !== null && this.#asked !== null && sameAddress(peer, this.#asked);
  }

  /**
   * Whether this node yields the name to another process when both are alone. The one that started later yields. If
   * that is unknown, the one that dialled first does.
   */
  #givesWay({ metadata }: PushPullNode, address: Address, isReply: boolean): boolean {
    const [ours, theirs] = [startOf(this.#context.local.metadata), startOf(metadata)];
    if (ours !== null && theirs !== null && ours !== theirs) return ours > theirs;
    if (!isReply) this.#junior = address;
    return this.#junior === null || !sameAddress(this.#junior, address);
  }

  #hold(address: Address): void {
    const wasHeld = this.holder !== null;
    this.holder = address;
    if (wasHeld) return;
    this.#waiting = [];
    this.#asked = null;
    this.#check(1);
    this.#context.delegates.readiness?.onNameHolder();
  }

  #release(): void {
    if (this.holder === null) return;
    this.#cancel?.();
    this.holder = this.#asked = this.#cancel = null;
    if (this.#hasHolderAnswered) this.#context.claims.announceNewStart();
    this.#hasHolderAnswered = false;
    this.#context.delegates.readiness?.onNameHolder();
    this.#settle();
  }

  #settle(): void {
    const waiting = this.#waiting ?? [];
    this.#waiting = null;
    for (const done of waiting) done();
  }

  #check(count: number): void {
    const { config, local, pinger, ports, pushPull, table } = this.#context;
    const { timeoutMs } = config.probe;
    const address = this.holder;
    this.#cancel?.();
    if (address === null) return;
    const again = (): void => {
      if (this.holder === null) return;
      if (count >= SETTLING_CHECKS) this.#settle();
      const timer = ports.clock.schedule(timeoutMs, () => this.#check(count + 1));
      this.#cancel = () => timer.cancel();
    };
    const ask = (peer: Address): void => {
      this.#asked = peer;
      this.#cancel = pushPull.exchange(peer, true, again);
    };
    // Ping over a stream, so that one lost packet does not make the holder look dead.
    this.#cancel = pinger.streamPing({ name: local.name, address }, timeoutMs, (outcome) => {
      if (outcome === 'answered') {
        this.#hasHolderAnswered = true;
        this.#settle();
        return count % ASK_EVERY === FIRST_ASK ? ask(address) : again();
      }
      const [member] = table.pick(1, isLivePeer);
      if (member === undefined) this.#release();
      else ask(member.address);
    });
  }
}
