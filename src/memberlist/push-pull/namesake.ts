import type { PushPullNode } from '../../codec/index.ts';
import { equalBytes, startOf } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import { sameAddress } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import { endpointOf, isLivePeer, isMember } from '../members/member.ts';
import type { PingContext } from '../packets/pinger.ts';

/*
 * A name belongs to the process that the cluster lists. A node learns at its first contact whether that is another
 * one. It then watches that process, and asks the cluster again when it stops answering. Usually it is the node's
 * own previous run, and all is settled within a probe timeout.
 *
 * Not every list that names this node frees the name: the node may be among its own seeds, and so may other newcomers
 * that have heard only of it. Only the answer to such a check does, or the news that the holder has gone.
 */

type Context = Uses<'config' | 'delegates' | 'local' | 'ports' | 'table'> &
  PingContext & {
    readonly pushPull: { exchange(to: Address, isJoin: boolean, done: () => void): () => void };
  };

/** The holder is asked for its records at every so many checks, because a process that has left still answers. */
const ASK_EVERY = 20;
/** After this many checks, the name counts as taken even if its holder is silent. */
const SETTLING_CHECKS = 3;

/** The other process that holds this node's name. */
export class Namesake {
  holder: Address | null = null;
  readonly #context: Context;
  /** A process with our name that came to us while both were alone. It gives way. */
  #junior: Address | null = null;
  /** Whom the latest check asked for its records. */
  #asked: Address | null = null;
  /** Those who wait for the first result; null once it is known. */
  #waiting: (() => void)[] | null = null;
  #cancel: (() => void) | null = null;
  #isStopped = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Whether the records of an exchange that begins now decide who holds the name. */
  get isUndecided(): boolean {
    const { delegates, table } = this.#context;
    if (delegates.bearings === undefined || this.#isStopped) return false;
    return this.holder !== null || table.size <= 1;
  }

  /** Reads all records of a peer. @param dialled - the peer, if this node began the exchange */
  heard(nodes: readonly PushPullNode[], dialled: Address | null): void {
    const { local } = this.#context;
    const listed = nodes.find(({ name }) => name === local.name);
    if (listed === undefined || this.#isStopped) return;
    const address = endpointOf(listed.address, listed.port);
    const isOurStart = listed.startId.length > 0 && equalBytes(listed.startId, local.startId);
    if (address === null || !isMember(listed)) return this.#release();
    if (isOurStart || sameAddress(address, local.address)) {
      if (dialled !== null && this.#asked !== null && sameAddress(dialled, this.#asked))
        this.#release();
      return;
    }
    const isAlone = !nodes.some((node) => node !== listed && isMember(node));
    if (!isAlone || this.#givesWay(listed, address, dialled !== null)) this.#hold(address);
  }

  /** Whether a newcomer has the name of a member elsewhere. What it says of itself would be taken for that member's. */
  isTaken([newcomer]: readonly PushPullNode[]): boolean {
    const { delegates, table } = this.#context;
    if (delegates.bearings === undefined || newcomer === undefined) return false;
    const listed = table.get(newcomer.name);
    const address = endpointOf(newcomer.address, newcomer.port);
    if (listed === undefined || address === null) return false;
    return isMember(listed) && !sameAddress(listed.address, address);
  }

  /** See `Bearings.afterNameCheck`. */
  afterCheck(done: () => void): void {
    if (this.#waiting === null) done();
    else this.#waiting.push(done);
  }

  /** A name that is held stays so. */
  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
    this.#settle();
  }

  /** Of two that are alone, the one that started later gives way, or else the one that dialled first. */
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
    this.#check(1);
    this.#context.delegates.bearings?.onNameHolder();
  }

  #release(): void {
    if (this.holder === null) return;
    this.holder = this.#asked = null;
    this.#context.delegates.bearings?.onNameHolder();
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
    // A stream survives a lost packet.
    this.#cancel = pinger.streamPing({ name: local.name, address }, timeoutMs, (outcome) => {
      if (outcome === 'answered') {
        this.#settle();
        return count % ASK_EVERY === 0 ? ask(address) : again();
      }
      const [member] = table.pick(1, isLivePeer);
      if (member === undefined) this.#release();
      else ask(member.address);
    });
  }
}
