import { readUint32 } from '../codec/index.ts';
import { equalBytes } from '../codec/index.ts';
import type { Address, GossipError, StateError, WaitOptions } from '../runtime/index.ts';
import { isLoopbackHost } from '../runtime/index.ts';
import type { MemberComponents } from './components.ts';
import type {
  Identity,
  LocalUpdate,
  MemberSender,
  News,
  Pings,
  RecordWatcher,
  Suspicions,
  WarningCode,
  WarningTraits,
} from '../memberlist/index.ts';
import {
  assertStreamSize,
  asUserMessage,
  checkPresence,
  isClosedPort,
  isMember,
  SpareStreams,
  untilGossiped,
} from '../memberlist/index.ts';
import { bootstrapBlockers } from './join/bootstrap-blockers.ts';
import type { ReadinessEvidence } from './join/readiness-evidence.ts';
import { isDelisted, listsOnlyUs } from './join/seed-blockers.ts';
import type { ListOrigin } from './join/seed-source.ts';
import type { OpenState } from './open-state.ts';
import type { MemberQueries } from './query-client.ts';
import { QueryClient } from './query-client.ts';

const PORT_CHECK_MS = 2_000;

/** What the layer above and the simulator need of a member, beyond the public calls of `Memberlist`. */
export class MemberInternals {
  /** Long-lived streams. */
  readonly longLived: MemberComponents['longLived'];
  /** Sends the table layer's packets. */
  readonly sender: MemberSender;
  /** Asks members about themselves. */
  readonly queries: MemberQueries;
  /** The evidence from which the layer above decides whether this node is ready. */
  readonly readiness: ReadinessEvidence;
  readonly streams: SpareStreams;
  readonly identity: Identity;
  readonly news: News;
  readonly pings: Pings;
  readonly suspicions: Suspicions;
  readonly #parts: MemberComponents;
  readonly #openState: OpenState;

  constructor(parts: MemberComponents, openState: OpenState) {
    this.#parts = parts;
    this.#openState = openState;
    this.sender = parts.sender;
    this.longLived = parts.longLived;
    this.streams = new SpareStreams(parts);
    this.queries = QueryClient.of(parts);
    this.readiness = {
      bootstrapBlockers: (joining) => bootstrapBlockers(parts, joining),
      isDelisted: ({ host }) => isDelisted(parts, host),
      outnumbering: () => parts.absent.outnumbering(),
      wasRejected: () => parts.seeds.wasRejected,
      shutOut: () => parts.keyManager.shutOut.reason,
      seedHosts: () => new Set(parts.seeds.hosts().map(({ host }) => host)),
      checkPort: (member, done) =>
        void parts.pinger.streamPing(member, PORT_CHECK_MS, (outcome, error) => {
          const isClosed = outcome === 'refused' || (error !== null && isClosedPort(error));
          if (isClosed) parts.rejoin.lost.noteAttempt(member.name, true);
          done(isClosed);
        }),
      isAmongStrangers: () => parts.localProcesses.skipsStrangers && !parts.keyring.isEnabled,
      addServiceName: (name) => parts.localProcesses.addName(name),
      enterNetwork: (network) => parts.networkMarkers.enter(network),
      leaveNetwork: (network) => parts.networkMarkers.leave(network),
      afterMarkerReads: (done) => parts.networkMarkers.afterReads(done),
      isOnlySeed: () => listsOnlyUs(parts),
      searchedMs: () => parts.seeds.searchedMs,
      awaitSeeds: () => parts.seedLoop.reschedule(),
      keepAskingClosedPorts: () => parts.seedLoop.doubtClosedPorts(),
    };
    this.identity = {
      address: () => parts.local.address,
      // A member on loopback reaches no other machine.
      isThisMachine: (host) =>
        host === parts.local.address.host ||
        [host, parts.local.address.host].some(isLoopbackHost) ||
        parts.ports.transport.interfaceAddresses().some((it) => it.host === host),
      processOf: (member) => {
        const startId = parts.table.get(member)?.startId;
        return startId?.length === 4 ? readUint32(startId, 0) : 0;
      },
      nameHolder: () => parts.nameConflicts.holder,
      afterNameCheck: (done) => parts.nameConflicts.afterCheck(done),
    };
    this.news = {
      tell: ({ key, message, ...piece }) =>
        parts.teller.tell({ ...piece, message: asUserMessage(message), key: `user ${key}` }),
      hasHeard: (member, key) => parts.teller.hasHeard(member, `user ${key}`),
      wasTold: (message) => parts.newsListener.wasTold(message),
    };
    this.pings = {
      roundTrip: (member, timeoutMs, done) => {
        const record = parts.table.get(member);
        if (record === undefined) done(false);
        else parts.pinger.ping(record, timeoutMs, (roundTripMs) => done(roundTripMs !== null));
      },
      roundTripMsTo: (member) => {
        const measuredMs = parts.roundTrips.msTo(parts.table.get(member)?.address.host ?? '');
        const usualMs = parts.prober.roundTripMs || parts.roundTrips.lastMs;
        return Math.min(measuredMs ?? usualMs, parts.config.probe.timeoutMs);
      },
      answers: (peer, options, done) => {
        const byStream = options.byStream && parts.config.probe.streamFallback !== false;
        checkPresence(parts.pinger, peer, { ...options, byStream }, done);
      },
      probeAnsweredAt: (member) => parts.prober.answeredAt(member),
      overdue: (member) => void parts.prober.probeQuietly(member),
    };
    this.suspicions = {
      silentMembers: () => parts.rollCall.silentMembers(),
      reasonFor: (member) => parts.early.reasonFor(member),
      watch: (listener) => {
        parts.table.watch(({ name }) => listener(name));
        parts.early.onChange = listener;
      },
      accusedSince: (member) => {
        const record = parts.table.get(member);
        return record?.state === 'suspect' ? record.stateChangedAt : Infinity;
      },
      hasBrokenLink: (member) => parts.brokenLinks.isUnanswered(member),
      suspectedAt: () => parts.early.suspectedAt,
      suspectAfterMs: () => parts.config.probe.intervalMs || Infinity,
    };
  }

  /** Joins the workers at the other ports of `bindPorts`, if that is set. */
  async joinSameHost(wait: WaitOptions = {}): Promise<void> {
    this.#openState.assertOpen();
    if (this.#parts.config.bindPorts === null) return;
    await this.#openState.await('the workers on this host', wait, (done) => {
      this.#parts.sameHost.join(done);
      return null;
    });
  }

  /** Calls back once the peers of `rejoin.peersFile` have been tried, or a join has succeeded. */
  afterSavedPeers(done: () => void): void {
    this.#openState.assertOpen();
    this.#parts.rejoin.afterFirstSearch(done);
  }

  /** Records where the list of seeds comes from (`join/seed-source.ts`). */
  setSeedOrigin(origin: ListOrigin): void {
    this.#parts.seeds.setOrigin(origin);
  }

  /** Runs a push/pull with a member now. `done` is told whether the member's state has been merged. */
  pushPull(member: string, done: (hasSucceeded: boolean) => void): void {
    this.#parts.pushPull.runNow(member, done);
  }

  /** Ends the retries of a failed join. */
  endJoinRetry(): void {
    this.#parts.seedLoop.settleJoin();
  }

  /** Says whether the seeds come from a source. While the node then has no other member, it keeps asking them. */
  followSeedSource(isFollowed: boolean): void {
    this.#parts.seedLoop.followSource(isFollowed);
  }

  /** If another process holds this node's name, stops waiting for the name to become free. */
  giveUpName(): void {
    this.#parts.nameConflicts.stop();
  }

  /** Like `updateNode` without the wait, and only if the metadata has changed. */
  announceMetadata(isUrgent = false): void {
    this.#openState.assertActive();
    const metadata = this.#parts.localMetadata();
    if (equalBytes(metadata, this.#parts.local.metadata)) return;
    this.#parts.claims.announce(metadata, undefined, isUrgent);
  }

  /**
   * `sendReliable` with a callback and to any endpoint, for layers that must not await.
   *
   * @param readsBrotli - whether the recipient has said that it reads Brotli frames
   * @returns a function that cancels the send
   */
  sendStream(
    to: Address,
    message: Uint8Array,
    done: (error: GossipError | null) => void,
    readsBrotli = false,
  ): () => void {
    this.#openState.assertOpen();
    assertStreamSize(this.#parts, message);
    return this.streams.send(to, message, readsBrotli, done);
  }

  /**
   * Signals that the delegate has new broadcasts, to be gossiped within 5 ms. Does nothing after close.
   */
  nudge(): void {
    this.#parts.gossip.nudge();
  }

  /** Waits until a higher layer's update has been gossiped often enough. */
  async untilGossiped(wait: WaitOptions, update: LocalUpdate): Promise<void> {
    this.#openState.assertOpen();
    return untilGossiped(this.#parts, this.#openState.waiters, wait, update);
  }

  /** Counts an event dropped because of a slow reader, in this layer or a higher one. */
  countLostEvent(): void {
    this.#parts.counters.add('events.lost');
  }

  /** Emits a warning for a higher layer. Does nothing after close. */
  warn(
    code: WarningCode,
    message: string,
    fields: Readonly<Record<string, unknown>>,
    traits?: WarningTraits,
  ): void {
    if (this.#openState.phase !== 'closed') this.#parts.events.warn(code, message, fields, traits);
  }

  /** Records an event of a higher layer for `networkdb events`, as `LocalNode.recordEvent` describes. */
  recordEvent(kind: string, text: string, subject?: string): void {
    this.#parts.journal.record(kind, text, subject);
  }

  /** Whether exactly these nodes are members. Avoids the copies that `members()` makes. */
  hasMembers(names: readonly string[]): boolean {
    this.#openState.assertOpen();
    const { table } = this.#parts;
    if (table.memberCount() !== names.length) return false;
    return names.every((name) => {
      const record = table.get(name);
      return record !== undefined && isMember(record);
    });
  }

  /** Calls the watcher for every existing record, and then for every change. */
  watchRecords(watcher: RecordWatcher): void {
    const { table } = this.#parts;
    for (const record of table.all()) watcher(record, 'changed');
    table.watch((record, what) => {
      if (what !== 'reencoded') watcher(record, what);
    });
  }

  /** The checksums that a push/pull compares. For simulations. */
  pushPullSums(): Readonly<Record<'records' | 'state', Uint8Array>> {
    this.#openState.assertOpen();
    return this.#parts.pushPull.sums(1);
  }

  /** Marks the simulated process as dead. Calls throw and pending promises reject; nothing else runs. */
  abandon(death: () => StateError): void {
    this.#openState.death = death;
    this.#openState.waiters.abandonAll(death());
  }
}
