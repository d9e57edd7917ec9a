import type { Address, WaitOptions, LooseOptions } from '../runtime/index.ts';
import {
  checkWait,
  closedError,
  constructorError,
  formatAddress,
  StateError,
  TimeoutError,
  tolerateFields,
  Waiters,
  waitFields,
} from '../runtime/index.ts';
import { MemberComponents } from './components.ts';
import type {
  BroadcastOptions,
  EventStreamOptions,
  Listener,
  Member,
  MemberEventMap,
  MemberlistConfig,
  MemberlistDelegates,
  MemberlistOptions,
  MemberRecord,
  MessageTarget,
  Ports,
} from '../memberlist/index.ts';
import {
  assertStreamSize,
  checkDelegates,
  confined,
  EVENT_STREAM_FIELDS,
  EventStream,
  hookFailed,
  hostDelegates,
  isConfined,
  isMember,
  NO_KEY_NOTICE,
  queueBroadcast,
  requireBytes,
  resolveMemberlistConfig,
  resolvePorts,
  resolveTarget,
  runtimeOf,
  toMember,
  ignoredVariables,
  withKeys,
  withSelectedAddress,
} from '../memberlist/index.ts';
import type { JoinTarget } from './join/join-targets.ts';
import { createJoin } from './join/join.ts';
import type { SavedKeys } from './keys/key-file.ts';
import { openKeyFile } from './keys/key-file.ts';
import { shownKeyPath } from './keys/key-path.ts';
import { RingKeys } from './keys/keyring-api.ts';
import type { RotateKeyOptions } from './keys/rotate-key.ts';
import { rotateKey } from './keys/rotate-key.ts';
import { SAVING_MS } from './keys/rotation-coordinator.ts';
import type { KeyRotationResult } from './keys/rotation-coordinator.ts';
import { MemberInternals } from './internals.ts';
import { OpenState } from './open-state.ts';
import { confirmSaving } from './queries/confirm-saving.ts';
import { addedKeys, askWitnesses, keyStatus } from './queries/key-status.ts';
import type { MemberlistStats } from './stats.ts';
import { collectStats } from './stats.ts';

/** How a start deals with a key file whose disk hangs. */
interface Opening {
  readonly signal?: AbortSignal | undefined;
  /** Gets the words for the file that the start waits for, and then null. */
  readonly onFile?: ((file: string | null) => void) | undefined;
}

/**
 * A cluster member. It tracks which nodes are alive and carries application data.
 *
 * This class manages the lifecycle and turns callbacks into promises. The protocol is implemented in
 * `claims.ts`, `probe.ts`, `gossip.ts` and `push-pull.ts`.
 */
export class Memberlist implements AsyncDisposable {
  /** The encryption keys, for rotation at run time. */
  readonly keyring: RingKeys;
  /** What the layer above and the simulator use. @internal */
  readonly internals: MemberInternals;
  readonly #parts: MemberComponents;
  readonly #openState: OpenState;
  #joins = 0;
  #leaving: Promise<void> | null = null;

  private constructor(parts: MemberComponents) {
    if (!(parts instanceof MemberComponents)) throw constructorError('Memberlist');
    this.#parts = parts;
    this.#openState = new OpenState(parts.ports.clock);
    this.keyring = new RingKeys(
      parts,
      () => this.#openState.assertOpen(),
      (key: string) => this.#whileOpen('keyring.status', keyStatus(parts, key)),
    );
    this.internals = new MemberInternals(parts, this.#openState);
  }

  /**
   * Starts a member and binds its sockets. Call `join` to connect it to a cluster.
   *
   * Unless the options have keys or a transport, it takes the keys from `CLUSTER_KEYS` and `NETWORKDB_KEY_FILE`. Without
   * a key it stays on loopback, unless it has `allowUnencrypted`. If it takes them, it warns of the other variables, which
   * it ignores.
   *
   * @throws ConfigError with `ERR_CONFIG_INVALID`, listing every problem
   * @throws TransportError with `ERR_ADDRESS_IN_USE` or `ERR_ADDRESS_UNAVAILABLE`
   * @throws StateError with `ERR_VALUE_TOO_LARGE` when the delegate's metadata is above 512 bytes
   */
  static async create(
    loose: LooseOptions<MemberlistOptions> = {},
    delegates: MemberlistDelegates = {},
  ): Promise<Memberlist> {
    const { isTaken, keyConflict, options } = withKeys(loose as MemberlistOptions);
    const config = resolveMemberlistConfig(options);
    const onRejection = (hook: string, error: unknown): void => {
      // A hook may reject while the member still starts.
      starting.then((started) => hookFailed(started.#parts, hook, error), ignore);
    };
    const ports = resolvePorts(runtimeOf(options), config.dns);
    const starting = Memberlist.start(config, ports, hostDelegates(delegates, onRejection));
    const memberlist = await starting;
    try {
      if (keyConflict !== null) memberlist.#parts.warn.usage(keyConflict, {});
      for (const text of isTaken ? ignoredVariables('Memberlist.create()', options) : [])
        memberlist.#parts.warn.usage(text, {}, { isNote: true });
      checkDelegates(delegates, memberlist.#parts.warn);
      await memberlist.internals.joinSameHost();
    } catch (error) {
      await memberlist.close();
      throw error;
    }
    return memberlist;
  }

  /**
   * Like `create`, with a configuration that a higher layer has already resolved.
   *
   * @internal
   */
  static async start(
    given: MemberlistConfig,
    ports: Ports,
    delegates: MemberlistDelegates,
    { signal, onFile }: Opening = {},
  ): Promise<Memberlist> {
    const config = confined(withSelectedAddress(given, ports.transport), ports.transport);
    const { keyFile } = config.encryption;
    let saved: SavedKeys | null = null;
    if (keyFile !== null) {
      onFile?.(`the key file ${shownKeyPath(keyFile)}`);
      // A read cannot be cancelled. But it changes nothing, so the start need not wait for one that hangs.
      const reading = openKeyFile(keyFile, { config, delegates, ports });
      saved = await new Waiters(ports.clock).track('the key file', reading, { signal });
      onFile?.(null);
    }
    const parts = new MemberComponents(config, ports, delegates, saved);
    const memberlist = new Memberlist(parts);
    ports.clock.onCrash?.((death) => memberlist.internals.abandon(death));
    try {
      memberlist.#openState.assertOpen();
      const bound = await memberlist.#openState.await<Address>('binding', {}, (done) => {
        parts.listen(done);
        return null;
      });
      parts.start(bound);
      // The warning waits until the caller can attach a listener.
      if (isConfined(config, ports.transport) && !(given.bindAddress ?? given.advertiseAddress))
        ports.clock.afterPendingInput(() =>
          memberlist.internals.warn('WARN_UNENCRYPTED', NO_KEY_NOTICE, {}),
        );
    } catch (error) {
      await memberlist.close();
      throw error;
    }
    return memberlist;
  }

  /** This node's name. */
  get name(): string {
    return this.#parts.local.name;
  }

  /** This node as its peers see it. */
  get localMember(): Member {
    return toMember(this.#parts.local);
  }

  /** Local health, from 0 (healthy) to `awareness.maxMult - 1`. */
  get healthScore(): number {
    return this.#parts.awareness.score;
  }

  /** The number of alive or suspect nodes, including this one. */
  get memberCount(): number {
    return this.#parts.table.memberCount();
  }

  /** Returns the alive and suspect nodes, including this one, sorted by name. */
  members(): readonly Member[] {
    this.#openState.assertOpen();
    return this.#sorted(isMember);
  }

  /** Returns all known nodes, including those that failed or left, sorted by name. */
  nodes(): readonly Member[] {
    this.#openState.assertOpen();
    return this.#sorted(() => true);
  }

  /** Returns the named node in any state, or undefined if it is unknown. */
  member(name: string): Member | undefined {
    this.#openState.assertOpen();
    const record = this.#parts.table.get(name);
    return record === undefined ? undefined : toMember(record);
  }

  /**
   * Joins a cluster by contacting the targets and merging their state. If the call fails or times out, the member
   * tries the unreachable targets again after a second, and then with backoff.
   *
   * @param targets - `host`, `host:port`, `[v6]:port`; names are resolved to all their addresses
   * @returns number of addresses that answered, 1 or more unless the list was empty
   * @throws GossipError with `ERR_JOIN_FAILED` when none answered; `fields.attempts` says why for each,
   * and `cause` holds the errors
   * @throws StateError with `ERR_ARGUMENT_INVALID`, `ERR_NODE_NAME_REQUIRED`, `ERR_LEFT` or `ERR_CLOSED`
   */
  async join(targets: readonly JoinTarget[], wait: WaitOptions = {}): Promise<number> {
    this.#openState.assertActive();
    tolerateFields(waitFields('join'), wait, this.#parts.warn);
    return this.#join(targets, wait, () => {
      this.#parts.seeds.setTargets(targets);
    });
  }

  /**
   * Rejoins the cluster after a leave, as the same process, with a higher incarnation and fresh metadata
   * from the delegate. All other state is kept.
   *
   * The announcement replaces a leave that is still being gossiped. A later `leave` starts a new one.
   *
   * @param targets - defaults to up to eight members or, if none remain, known dead nodes and the targets
   * of the last `join`
   * @returns number of addresses that answered; 0 if there were none to contact
   * @throws StateError with `ERR_NOT_LEFT` if this node has not left, `ERR_JOIN_RUNNING` if a join from
   * before the leave is still running, `ERR_CLOSED`, `ERR_ARGUMENT_INVALID`, `ERR_NODE_NAME_REQUIRED` or
   * `ERR_VALUE_TOO_LARGE` (metadata); nothing has changed
   * @throws GossipError with `ERR_JOIN_FAILED` if none answered; TimeoutError with `ERR_TIMEOUT`; the signal's
   * reason. The node is active again regardless, so you can retry with `join`.
   * @remarks In Go, a process that left cannot rejoin (its alive messages are ignored). Nor can a
   * `NetworkDB`, since it also leaves each network: create a new instance instead.
   */
  async rejoin(targets?: readonly JoinTarget[], wait: WaitOptions = {}): Promise<number> {
    this.#openState.assertOpen();
    tolerateFields(waitFields('rejoin'), wait, this.#parts.warn);
    if (this.#openState.phase !== 'left') {
      throw new StateError('ERR_NOT_LEFT', 'this node has not left its cluster');
    }
    if (this.#joins > 0) {
      throw new StateError(
        'ERR_JOIN_RUNNING',
        'a join that started before leave() is still running',
      );
    }
    const { rejoin, claims } = this.#parts;
    const metadata = this.#parts.localMetadata();
    return this.#join(targets === undefined ? rejoin.lastKnown() : targets, wait, () => {
      this.#openState.phase = 'open';
      this.#leaving = null;
      if (targets !== undefined) this.#parts.seeds.setTargets(targets);
      claims.rejoin(metadata);
    });
  }

  /**
   * Sets the seeds. Seeds that are not members are contacted now and then every `rejoin.bootstrapIntervalMs`.
   * They replace the targets of the last `join`, and the next `join` replaces them in turn.
   *
   * @param targets - same format as for `join`; may be empty; copied
   * @throws StateError with `ERR_ARGUMENT_INVALID` (nothing has changed), `ERR_LEFT` or `ERR_CLOSED`
   */
  setBootstrap(targets: readonly JoinTarget[]): void {
    this.#openState.assertActive();
    this.#parts.seedLoop.setTargets(targets);
  }

  /**
   * Replaces the key across the cluster without losing a member or a message. See `NetworkDB.rotateKey`.
   *
   * @throws the same errors as `NetworkDB.rotateKey`
   */
  async rotateKey(options: RotateKeyOptions): Promise<KeyRotationResult> {
    this.#openState.assertActive();
    const questions = {
      confirmSaving: async () => confirmSaving(this.#parts),
      addedKeys: async () => addedKeys(this.#parts),
    };
    const result = await rotateKey(this.#parts, this.#openState.waiters, questions, options);
    if (!options.revoke) return result;
    // The rotation is over, so a close meanwhile only ends the questions.
    const { absent } = this.#parts;
    const asked = [askWitnesses(this.#parts).then((it) => it.absent), absent.reportedNames()];
    const away = await this.#whileOpen('a key rotation', Promise.all(asked)).catch(() =>
      absent.names(),
    );
    const missing = new Set([...result.missing, ...away.flat()]);
    return Object.freeze({ ...result, missing: Object.freeze([...missing].sort()) });
  }

  /** Waits for some work, unless the member is closed first. */
  #whileOpen<Result>(what: string, work: Promise<Result>, wait?: WaitOptions): Promise<Result> {
    return this.#openState.waiters.track(what, work, wait);
  }

  /** Lets a running `save` of `rotateKey()` finish, and allows no further one. @internal */
  finishSaves(): Promise<unknown> | null {
    const saves = this.#parts.keyManager.coordinator.endSaves();
    return saves && this.#whileOpen('save()', saves, { timeoutMs: SAVING_MS }).catch(ignore);
  }

  /**
   * Waits until the cluster has at least `count` members, including this one.
   *
   * @returns the members at that moment
   * @throws TimeoutError with `ERR_TIMEOUT`; the signal's reason; StateError with `ERR_CLOSED`
   */
  async waitForMembers(count: number, wait: WaitOptions = {}): Promise<readonly Member[]> {
    this.#openState.assertOpen();
    tolerateFields(waitFields('waitForMembers'), wait, this.#parts.warn);
    const { listeners } = this.#parts.events;
    const check = (): void => {
      if (this.memberCount >= count) waiter.resolve(this.#sorted(isMember));
    };
    if (!Number.isSafeInteger(count)) {
      throw new StateError('ERR_ARGUMENT_INVALID', 'the member count must be an integer', {
        count,
      });
    }
    const progress = (): string => `only ${this.memberCount} of ${count} members`;
    const waiter = this.#openState.waiters.create<readonly Member[]>(progress, wait, () => {
      listeners.off('join', check);
    });
    if (waiter.isOpen) listeners.on('join', check);
    check();
    return waiter.promise;
  }

  /**
   * Gets fresh metadata from the delegate and announces it.
   *
   * @returns once the announcement has been gossiped often enough, or immediately if there are no peers
   * @throws StateError with `ERR_VALUE_TOO_LARGE`, `ERR_LEFT` or `ERR_CLOSED`; nothing has changed
   * @throws TimeoutError with `ERR_TIMEOUT`, or the signal's reason: the announcement is under way
   */
  async updateNode(wait: WaitOptions = {}): Promise<void> {
    this.#openState.assertActive();
    tolerateFields(waitFields('updateNode'), wait, this.#parts.warn);
    const { claims } = this.#parts;
    const metadata = this.#parts.localMetadata();
    const enqueue = (done: () => void): void => {
      claims.announce(metadata, done);
    };
    return this.internals.untilGossiped(wait, { what: 'the new metadata to be gossiped', enqueue });
  }

  /**
   * Measures the round-trip time to a member or an address.
   *
   * @returns milliseconds
   * @param wait - the timeout defaults to the probe timeout
   * @throws StateError with `ERR_MEMBER_UNKNOWN`, `ERR_ARGUMENT_INVALID`, `ERR_NODE_NAME_REQUIRED` or `ERR_CLOSED`
   * @throws TimeoutError with `ERR_NO_PING_RESPONSE`, or the signal's reason
   */
  async ping(to: MessageTarget, wait: WaitOptions = {}): Promise<number> {
    this.#openState.assertOpen();
    tolerateFields(waitFields('ping'), wait, this.#parts.warn);
    checkWait(wait);
    const { config, pinger } = this.#parts;
    const peer = resolveTarget(this.#parts, to);
    const timeoutMs = wait.timeoutMs ?? config.probe.timeoutMs;
    return this.#openState.await<number>('a ping', { signal: wait.signal }, (done) =>
      pinger.ping(peer, timeoutMs, (roundTripMs) => {
        if (roundTripMs !== null) return done(null, roundTripMs);
        const node = peer.name || formatAddress(peer.address);
        const text = `${node} did not answer within ${timeoutMs} ms`;
        done(new TimeoutError('ERR_NO_PING_RESPONSE', text, { node, timeoutMs }));
      }),
    );
  }

  /** Returns the size of the largest `sendBestEffort` message that fits within `maxPacketBytes`. */
  packetRoomBytes(): number {
    this.#openState.assertOpen();
    return this.#parts.sender.packetRoomBytes;
  }

  /**
   * Sends one packet directly to a member or an address, without acknowledgement or retry.
   *
   * @throws StateError with `ERR_PACKET_TOO_LARGE` (both sizes in `fields`), `ERR_MEMBER_UNKNOWN`,
   * `ERR_ARGUMENT_INVALID`, `ERR_NODE_NAME_REQUIRED` or `ERR_CLOSED`
   */
  sendBestEffort(to: MessageTarget, message: Uint8Array): void {
    this.#openState.assertOpen();
    const { address } = resolveTarget(this.#parts, to);
    this.#parts.sender.sendUserMessage([address], requireBytes(message, 'a message'));
  }

  /**
   * Sends one message to a member or an address over a new stream.
   *
   * @returns once the peer's kernel has accepted all of it; the peer may still fail to process it
   * @throws StateError with `ERR_MESSAGE_TOO_LARGE`, `ERR_MEMBER_UNKNOWN`, `ERR_ARGUMENT_INVALID`,
   * `ERR_NODE_NAME_REQUIRED` or `ERR_CLOSED`; TransportError; TimeoutError
   */
  async sendReliable(
    to: MessageTarget,
    message: Uint8Array,
    wait: WaitOptions = {},
  ): Promise<void> {
    this.#openState.assertOpen();
    tolerateFields(waitFields('sendReliable'), wait, this.#parts.warn);
    const { address } = resolveTarget(this.#parts, to);
    assertStreamSize(this.#parts, message);
    await this.#openState.await(`a message to be sent to ${formatAddress(address)}`, wait, (done) =>
      // Copy the message, because it is encoded later, and the caller may reuse its buffer meanwhile.
      this.internals.sendStream(address, new Uint8Array(message), done),
    );
  }

  /**
   * Queues a message for gossip. Recipients get it through `onUserMessage`, possibly more than once.
   *
   * Gossip is not multicast. This node sends the message `retransmitMult x ceil(log10(members + 1))` times
   * to random members, which reaches everyone only in a small cluster. In a large one, each recipient must
   * call `broadcast` again for messages that it has not seen before.
   *
   * @throws StateError with `ERR_PACKET_TOO_LARGE` (both sizes in `fields`), `ERR_ARGUMENT_INVALID`, `ERR_LEFT` or
   * `ERR_CLOSED`; nothing was queued
   */
  broadcast(message: Uint8Array, options: BroadcastOptions = {}): void {
    this.#openState.assertActive();
    queueBroadcast(this.#parts, message, options);
    this.internals.nudge();
  }

  /**
   * Drops queued user broadcasts, most-sent first, until `keep` remain.
   *
   * @throws StateError with `ERR_CLOSED`
   */
  pruneBroadcasts(keep: number): void {
    this.#openState.assertOpen();
    this.#parts.userQueue.prune(keep);
  }

  /**
   * Announces that this node is leaving, and waits until that has been gossiped often enough.
   *
   * The node keeps responding until `close()`, and can return with `rejoin()`. A second call waits for
   * the same leave.
   *
   * @param wait - the timeout defaults to 5 s
   * @throws TimeoutError with `ERR_TIMEOUT`: the announcement was sent but may not have reached every member
   */
  async leave(wait: WaitOptions = {}): Promise<void> {
    this.#openState.assertOpen();
    tolerateFields(waitFields('leave'), wait, this.#parts.warn);
    checkWait(wait);
    this.#leaving ??= this.#leave({ ...wait, timeoutMs: wait.timeoutMs ?? LEAVE_TIMEOUT_MS });
    return this.#leaving;
  }

  /**
   * Stops all sockets, streams, timers and pending waits without notifying peers. Idempotent.
   *
   * It first waits for a leave in progress. Without a leave, peers detect the shutdown as a failure.
   */
  async close(): Promise<void> {
    if (this.#openState.death !== null) return;
    this.#openState.closing ??= this.#close();
    return this.#openState.closing;
  }

  /** Leaves (at most 1 s), then closes. */
  async [Symbol.asyncDispose](): Promise<void> {
    const isOpen = this.#openState.phase !== 'closed';
    if (isOpen) await this.leave({ timeoutMs: DISPOSE_LEAVE_MS }).catch(() => undefined);
    await this.close();
  }

  /** Adds an event listener; see {@link MemberEventMap}. */
  on<Name extends keyof MemberEventMap>(
    name: Name,
    listener: Listener<MemberEventMap[Name]>,
  ): this {
    this.#openState.assertOpen();
    this.#parts.events.listeners.on(name, listener);
    return this;
  }

  /** Adds a listener for the next such event. */
  once<Name extends keyof MemberEventMap>(
    name: Name,
    listener: Listener<MemberEventMap[Name]>,
  ): this {
    this.#openState.assertOpen();
    this.#parts.events.listeners.on(name, listener, true);
    return this;
  }

  /** The same as {@link Memberlist.off}. `once()` and `on()` of `node:events` need it. */
  removeListener<Name extends keyof MemberEventMap>(
    name: Name,
    listener: Listener<MemberEventMap[Name]>,
  ): this {
    return this.off(name, listener);
  }

  /** Removes an event listener. */
  off<Name extends keyof MemberEventMap>(
    name: Name,
    listener: Listener<MemberEventMap[Name]>,
  ): this {
    this.#parts.events.listeners.off(name, listener);
    return this;
  }

  /**
   * Returns all future events as a stream for `for await`. Up to `buffer` events are buffered for a slow
   * reader. Beyond that, the oldest are dropped, reported as `lost` and counted in `events.lost`.
   *
   * @returns a stream that ends on `close`, on abort, or when the loop exits
   * @throws StateError with `ERR_ARGUMENT_INVALID` or `ERR_CLOSED`
   */
  events(options: EventStreamOptions = {}): EventStream<MemberEventMap> {
    this.#openState.assertOpen();
    tolerateFields(EVENT_STREAM_FIELDS, options, this.#parts.warn);
    return new EventStream(this.#parts.events.listeners, options, () => {
      this.internals.countLostEvent();
    });
  }

  /** Returns the current sizes and counters. */
  stats(): MemberlistStats {
    this.#openState.assertOpen();
    return collectStats(this.#parts);
  }

  /** @param begin - runs after all validation and before any target is contacted */
  #join(targets: readonly JoinTarget[], wait: WaitOptions, begin: () => void): Promise<number> {
    checkWait(wait);
    const { seedLoop } = this.#parts;
    let hasSucceeded = false;
    const joiner = createJoin(this.#parts, targets, (error, contacted) => {
      hasSucceeded = error === null;
      if (error === null && this.memberCount > 1) this.#parts.rejoin.endFirstSearch();
      if (error === null) waiter.resolve(contacted);
      else waiter.reject(error);
    });
    this.#joins += 1;
    const waiter = this.#openState.waiters.create<number>('the join to finish', wait, () => {
      this.#joins -= 1;
      joiner.abandon();
      seedLoop.joinEnded(joiner, !hasSucceeded && wait.signal?.aborted !== true);
    });
    if (!waiter.isOpen) return waiter.promise;
    begin();
    seedLoop.joinStarted(joiner);
    this.#parts.ownAddress.review();
    joiner.run();
    return waiter.promise;
  }

  async #leave(wait: WaitOptions): Promise<void> {
    const onEnd = this.#parts.gossip.hurry();
    this.#openState.phase = 'left';
    this.#parts.seedLoop.settleJoin();
    const { claims, streamGossip } = this.#parts;
    const enqueue = (done: () => void): void => claims.leave(() => streamGossip.tellLeave(done));
    const what = 'the leave announcement to be gossiped';
    const gossiped = this.internals.untilGossiped(wait, { what, enqueue, onEnd });
    if (this.#parts.config.rejoin.peersFile === null) return gossiped;
    const saved = this.#openState.await('the peers file', wait, (done) => {
      void this.#parts.rejoin.savePeers().then(() => done(null));
      return null;
    });
    // A slow disk does not fail the leave. If the wait times out, `close` still waits for the peers file to be saved.
    await Promise.all([gossiped, saved.catch(() => undefined)]);
  }

  async #close(): Promise<void> {
    await this.#leaving?.catch(() => undefined);
    if (this.#openState.death !== null) return;
    this.#openState.phase = 'closed';
    this.#openState.waiters.failAll(closedError());
    await this.#parts.stop();
  }

  #sorted(wanted: (record: MemberRecord) => boolean): readonly Member[] {
    const found = this.#parts.table.all().filter(wanted).map(toMember);
    return found.sort((a, b) => (a.name < b.name ? -1 : 1));
  }
}

function ignore(): void {
  // Another call rejects with the same error, as `create` does after a failed start.
}

const LEAVE_TIMEOUT_MS = 5000;
const DISPOSE_LEAVE_MS = 1000;
