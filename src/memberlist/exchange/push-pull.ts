import type { PushPullMessage, PushPullNode, StreamMessage } from '../../codec/index.ts';
import type { Address, GossipError, Timer } from '../../runtime/index.ts';
import {
  formatAddress,
  GossipError as GossipErrorClass,
  hostFromBytes,
  randomFraction,
  StateError,
  Ticker,
} from '../../runtime/index.ts';
import { findIncompatible } from '../config/compatibility.ts';
import type { MemberContext } from '../member-context.ts';
import { callHook, requireBytes } from '../member-context.ts';
import { pushPullScaleMs } from '../members/formulas.ts';
import { warnOfLimit } from '../events/warnings.ts';
import type { Member } from '../members/member.ts';
import { MergedRecords, SaidRecords } from './settled-records.ts';
import type { PathOf } from '../claims/claims.ts';
import { asExchange } from '../claims/claims.ts';
import { FirstContacts } from './first-contacts.ts';
import { goesRound } from '../members/neighbours.ts';
import { watchStateSize } from './state-size.ts';
import type { StreamClient } from '../streams/stream-client.ts';
import type { ServedStream } from '../streams/stream-server.ts';

/** Called with the result of an exchange. */
export type PushPullCallback = (error: GossipError | null) => void;

/** Callbacks from push/pull to other components. */
export interface PushPullHooks {
  /** Merges records in order. @returns whether all of them were already known */
  readonly merge: (nodes: readonly PushPullNode[], pathOf: PathOf) => boolean;
  /** Gossips our record of a member. */
  readonly spread: (name: string) => void;
}

/**
 * Exchanges all member records and the delegate's state with a peer. Nodes use it to join and to
 * recover updates that gossip missed.
 *
 * Merging starts only after the whole message has been read and found compatible. It runs in slices,
 * so that thousands of records do not block the event loop.
 *
 * @remarks memberlist pushPullNode; SWIM leaves anti-entropy out
 */
export class PushPull {
  readonly #core: MemberContext;
  readonly #client: StreamClient;
  readonly #hooks: PushPullHooks;
  readonly #ticker: Ticker | null;
  readonly #turns = new Set<Timer>();
  #followUp: Timer | null = null;
  readonly #firstContacts: FirstContacts;
  #isBusy = false;
  #serving = 0;
  readonly #said: SaidRecords;
  readonly #merged: MergedRecords;

  constructor(core: MemberContext, client: StreamClient, hooks: PushPullHooks) {
    this.#core = core;
    this.#client = client;
    this.#hooks = hooks;
    this.#firstContacts = new FirstContacts(core, hooks.spread);
    this.#said = new SaidRecords(core);
    this.#merged = new MergedRecords(core);
    const { intervalMs } = core.config.pushPull;
    this.#ticker =
      intervalMs === false
        ? null
        : new Ticker(core.ports, {
            intervalMs: () => pushPullScaleMs(intervalMs, core.table.size),
            onTick: () => {
              this.#round();
            },
          });
  }

  start(): void {
    this.#ticker?.start();
  }

  stop(): void {
    this.#ticker?.stop();
    this.#followUp?.cancel();
    this.#followUp = null;
    for (const turn of this.#turns) turn.cancel();
    this.#turns.clear();
  }

  /**
   * Sends our full state to one node and merges its reply.
   *
   * @param isJoin - tells the delegates on both sides that this is a join
   * @returns a function that cancels the exchange without calling `done`
   */
  exchange(to: Address, isJoin: boolean, done: PushPullCallback): () => void {
    const { config, counters, ports } = this.#core;
    counters.add('pushPulls.started');
    ports.logger.debug({ ...to, isJoin }, 'starting a push/pull');
    const options = { wantsReply: true, timeoutMs: config.limits.streamTimeoutMs };
    let isWanted = true;
    const contact = isJoin ? this.#firstContacts.begin() : null;
    const tell: PushPullCallback = (error) => {
      contact?.end();
      if (isWanted) done(error);
    };
    const giveUp = this.#client.exchange(to, this.#localState(isJoin), options, (error, reply) => {
      if (error !== null) return tell(error);
      if (reply?.type !== 'pushPull') {
        const text = `${formatAddress(to)} answered a push/pull with an unexpected message`;
        return tell(new GossipErrorClass('ERR_REMOTE', text, { reply: reply?.type }));
      }
      this.#merge(reply, isJoin, contact?.pathsOf(reply.nodes) ?? asExchange, tell);
    });
    return () => {
      isWanted = false;
      contact?.end();
      giveUp();
    };
  }

  /** Exchanges that are being served. */
  get servedCount(): number {
    return this.#serving;
  }

  /**
   * Serves a peer's request. The request holds its slot until the stream has closed and the merge has
   * finished, which also bounds the number of pending merges.
   *
   * @returns the reply: our state as it was before theirs is merged
   */
  serve(request: PushPullMessage, stream: ServedStream): StreamMessage {
    const { config, counters, ports } = this.#core;
    const { maxConcurrentPushPulls: limit } = config.limits;
    if (this.#serving >= limit) {
      counters.add('pushPulls.refused');
      const text = `${limit} push/pulls are being served; more are refused`;
      warnOfLimit(this.#core, 'limits.maxConcurrentPushPulls', text, { limit });
      return { type: 'error', reason: 'busy', text: 'too many push/pulls at once' };
    }
    counters.add('pushPulls.served');
    const reply = this.#localState(request.join);
    this.#serving += 1;
    let unfinished = 2;
    const finishOne = (): void => {
      unfinished -= 1;
      if (unfinished === 0) this.#serving -= 1;
    };
    stream.whenClosed(finishOne);
    // A joiner without peers sends only its own record.
    const pathOf = request.join && request.nodes.length === 1 ? asNewcomer : asExchange;
    this.#merge(request, request.join, pathOf, (error) => {
      finishOne();
      if (error === null) return;
      counters.add('pushPulls.incompatible');
      ports.logger.warn({ code: error.code, ...error.fields }, 'a served push/pull was not merged');
    });
    return reply;
  }

  /**
   * Schedules one more exchange soon after a join. Nodes that join at the same moment can miss each
   * other, and the next regular round may be half a minute away.
   *
   * Large clusters that pass announcements around the ring (`newcomers.ts`) skip this. There the joiner's
   * neighbours fill the gaps, and a mass start would cause one redundant exchange per node. The first regular
   * round still comes within half a minute, because it was scheduled while this node was alone.
   */
  followUp(): void {
    if (this.#ticker === null || this.#followUp !== null) return;
    const { config, ports, table } = this.#core;
    if (goesRound(config) && table.size > MOST_FOLLOWED_UP) return;
    const { clock, random } = ports;
    const delayMs = FOLLOW_UP_MS * (1 + randomFraction(random));
    this.#followUp = clock.schedule(delayMs, () => {
      this.#followUp = null;
      this.#round();
    });
  }

  #round(): void {
    if (this.#isBusy) return;
    const [target] = this.#core.table.pick(
      1,
      (record) => record.state === 'alive' && !record.isLocal,
    );
    if (target === undefined) return;
    this.#isBusy = true;
    this.exchange(target.address, false, (error) => {
      this.#isBusy = false;
      if (error === null) return;
      this.#core.counters.add('pushPulls.failed');
      this.#core.ports.logger.warn({ node: target.name, code: error.code }, 'push/pull failed');
    });
  }

  #localState(isJoin: boolean): PushPullMessage {
    const { delegates } = this.#core;
    const state = callHook(
      this.#core,
      'localState',
      () => requireBytes(delegates.user?.localState?.(isJoin) ?? NO_BYTES, 'localState'),
      NO_BYTES,
    );
    const nodes = this.#said.now(isJoin);
    const message = { type: 'pushPull', join: isJoin, nodes, userState: state } as const;
    watchStateSize(this.#core, 'sent', message);
    return message;
  }

  #merge(message: PushPullMessage, isJoin: boolean, pathOf: PathOf, done: PushPullCallback): void {
    const { nodes, userState } = message;
    watchStateSize(this.#core, 'received', message);
    if (!isJoin && this.#merged.has(nodes)) {
      this.#core.counters.add('pushPulls.unchanged');
      this.#mergeUserState(userState, isJoin);
      return done(null);
    }
    const error = this.#incompatibility(nodes) ?? this.#refusal(nodes, isJoin);
    if (error !== null) return done(error);
    const { version } = this.#core.table;
    const merge: Merge = { nodes, pathOf, isOldNews: true };
    this.#mergeSlice(merge, 0, () => {
      if (merge.isOldNews) this.#merged.add(nodes, version);
      this.#mergeUserState(userState, isJoin);
      done(null);
    });
  }

  #mergeUserState(userState: Uint8Array, isJoin: boolean): void {
    if (userState.length === 0) return;
    const { user } = this.#core.delegates;
    const merge = (): void => user?.mergeRemoteState?.(userState, isJoin);
    callHook(this.#core, 'mergeRemoteState', merge, undefined);
  }

  #mergeSlice(merge: Merge, start: number, done: () => void): void {
    const { nodes, pathOf } = merge;
    const end = start + MERGE_SLICE;
    if (!this.#hooks.merge(nodes.slice(start, end), pathOf)) merge.isOldNews = false;
    this.#core.counters.add('pushPulls.slices');
    if (end >= nodes.length) return done();
    const turn = this.#core.ports.clock.afterPendingInput(() => {
      this.#turns.delete(turn);
      this.#mergeSlice(merge, end, done);
    });
    this.#turns.add(turn);
  }

  #refusal(nodes: readonly PushPullNode[], isJoin: boolean): GossipError | null {
    const { admission } = this.#core.delegates;
    if (!isJoin || admission?.admitMerge === undefined) return null;
    const members = nodes.map((node) => remoteMember(node, this.#core.local.name));
    if (callHook(this.#core, 'admitMerge', () => admission.admitMerge?.(members) ?? true, false))
      return null;
    this.#core.counters.add('pushPulls.mergeRefused');
    return new StateError('ERR_MERGE_REFUSED', 'the admission delegate refused to merge', {
      nodes: members.length,
    });
  }

  #incompatibility(nodes: readonly PushPullNode[]): GossipError | null {
    const outsider = findIncompatible(nodes, this.#said.versions());
    if (outsider === null) return null;
    const { name: node, versions } = outsider;
    const text = `${node || 'a member'} uses a protocol version that not all members support`;
    return new GossipErrorClass('ERR_REMOTE', text, { node, versions: [...versions] });
  }
}

/** A merge in progress. */
interface Merge {
  readonly nodes: readonly PushPullNode[];
  readonly pathOf: PathOf;
  /** Whether every record so far was already known. */
  isOldNews: boolean;
}

const asNewcomer: PathOf = () => 'newcomer';

function remoteMember(node: PushPullNode, localName: string): Member {
  const { name, state, incarnation, metadata, port } = node;
  const host = hostFromBytes(node.address) ?? '';
  return Object.freeze({
    name,
    host,
    port,
    state,
    incarnation,
    metadata: metadata.slice(),
    isLocal: name === localName,
  });
}

/** Minimum delay before the exchange that follows a join. The maximum is twice that. */
const FOLLOW_UP_MS = 500;
/** Up to this many members, exchanges are cheap and frequent, so a join always gets a follow-up. */
const MOST_FOLLOWED_UP = 32;
/** Records merged per turn of the event loop. */
const MERGE_SLICE = 128;
const NO_BYTES = new Uint8Array(0);
