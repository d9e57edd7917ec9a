import type { Uses } from '../../replica/context.ts';
import type { CopyChange } from '../../replica/copy-state.ts';
import { isReady, keeperOrigin, wasReady } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import type { FailedHolder } from '../../replica/peers/failure-reports.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { countMachines } from '../../replica/peers/machines.ts';
import { isSuspectedHere } from '../../replica/peers/membership.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import type { Replication } from '../../replication/index.ts';
import { holdersBeyond } from '../readiness/kept-copies.ts';
import { endDoubt, OldFiles } from '../readiness/old-files.ts';
import type { Standings } from '../readiness/standings.ts';
import type { Agenda } from './agenda.ts';

/*
 * Decides what a keeper's copy is worth. Only a live one makes a joiner ready, and ends its wait for silent holders.
 *
 * It is old after a start from a file, a stall, or being counted as failed. It becomes live with a live holder's copy,
 * or with that of every holder while none is silent. It is unwitnessed from when a holder fails, and leaves this side
 * without a majority, until another holder is live. `replica/copy-state.ts` has the states.
 *
 * A member that flushes during a short stall gets a stand-in. So a keeper that has then lost only one host is unwitnessed too.
 * A keeper without room for a write is `fetching` again, and goes. A keeper compares by a bulk sync, like a member. One request carries many networks.
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'life'
  | 'localName'
  | 'membership'
  | 'networkClock'
  | 'nodes'
  | 'options'
  | 'replica'
  | 'store'
>;

type Parts = Pick<Replication, 'bulkSync' | 'clusterGossip' | 'unknown'> & {
  readonly state: Context;
  readonly standings: Pick<Standings, 'isAnyReady'>;
};

const NETWORKS_PER_SYNC = 128;
/** The pause before the next try doubles between these. */
const MIN_RETRY_MS = 1_000;
const MAX_RETRY_MS = 30_000;
/** Other keepers that start from their files with this one have announced themselves after this long. */
const MEETING_MS = 2_000;
/** A member that was heard this recently shows that this node is not cut off. Declaring a failure takes longer. */
const WITNESS_MS = 5_000;

/** A keeper's way to being live. */
interface Attempt {
  readonly startedAt: number;
  /** The holders that have sent their entries, and those that have failed to. */
  readonly compared: Set<string>;
  readonly failed: Set<string>;
  readonly oldFiles: OldFiles;
  /** Whether the keeper was live until a stall, and has not been away otherwise. */
  hasOnlyStalled: boolean;
  isSyncing: boolean;
  retryAt: number;
  retryMs: number;
}

/** Keeps the states of this node's keepers. */
export class Freshness {
  readonly #parts: Parts;
  readonly #agenda: Agenda;
  readonly #attempts = new WeakMap<OwnAttachment, Attempt>();
  /** By source: the keepers that wait for a request. A source stays listed while one is running. */
  readonly #queues = new Map<string, { readonly waiting: OwnAttachment[]; isRunning: boolean }>();
  /** By failed holder: the copies that wait to hear whether its port is closed. */
  readonly #portChecks = new Map<string, OwnAttachment[]>();

  constructor(parts: Parts, agenda: Agenda) {
    this.#parts = parts;
    this.#agenda = agenda;
  }

  review(own: OwnAttachment): void {
    const { network } = own;
    const keeps = own.copy.name;
    if (isReady(own.copy)) {
      const [beyond] = holdersBeyond(this.#parts.state, network);
      if (beyond !== undefined && keeps === 'live') this.#doubt(own, beyond);
      if (beyond === undefined && keeps === 'unwitnessed' && this.#hasWitnessedHolder(network))
        this.#change(own, { name: 'witnessed', isWitnessed: true });
      return;
    }
    const attempt = this.#attemptOf(own);
    attempt.oldFiles.noteHolders();
    const now = this.#parts.state.clock.now();
    if (attempt.isSyncing) return;
    if (now < attempt.retryAt) return this.#agenda.after(network, attempt.retryAt - now);
    const source = this.#nextSource(own, attempt);
    if (source !== undefined) {
      attempt.isSyncing = true;
      this.#queues.getOrInsert(source, { waiting: [], isRunning: false }).waiting.push(own);
    } else if (keeps === 'old' && this.#isNobodySilent(own, attempt))
      this.#change(own, { name: 'ready', at: now });
    else if (keeps === 'old' && attempt.hasOnlyStalled && this.#hasLostOneHost(network))
      this.#change(own, { name: 'ready', at: now, as: 'unwitnessed' });
    else
      this.#agenda.after(
        network,
        Math.min(Math.max(MIN_RETRY_MS, now - attempt.startedAt), MAX_RETRY_MS),
      );
  }

  /** Sends the requests that reviews have queued. */
  sendRequests(): void {
    for (const source of this.#queues.keys()) this.#request(source);
  }

  /** Call this when this node may have missed writes. */
  wasAway(own: OwnAttachment, how: 'stalled' | 'failed' | 'doubted'): void {
    const wasLive = isReady(own.copy) || this.#attempts.get(own)?.hasOnlyStalled === true;
    this.#attempts.delete(own);
    this.#attemptOf(own).hasOnlyStalled = wasLive && how === 'stalled';
    this.#change(own, { name: how === 'doubted' ? how : 'away' });
    this.#agenda.soon(own.network);
  }

  /** Call this when this keeper had no room for a write. */
  lacksWrites(own: OwnAttachment): void {
    this.#change(own, { name: 'refused' });
  }

  /** Call this when a stopping holder has confirmed that this keeper has its whole copy. */
  gotCopy(own: OwnAttachment, isOld: boolean): void {
    if (own.hasRefusedWrites !== true)
      this.#change(own, { name: 'copied', isOld, at: this.#parts.state.clock.now() });
  }

  /** Call this when another holder has failed. This node may be a live keeper, or have been one before its join. */
  holderFailed(own: OwnAttachment, holder: string): void {
    const { state } = this.#parts;
    const isServing =
      own.copy.name === 'live' ||
      (own.copy.name === 'joining' && own.copy.origin.keptAs === 'live');
    if (!isServing || this.#liveHolders(own.network).length > 0 || this.#reachesAnybody(holder))
      return;
    const record = state.nodes.get(holder);
    if (record !== undefined) this.#doubt(own, record);
  }

  #doubt(own: OwnAttachment, record: Pick<FailedHolder, 'address' | 'name'>): void {
    const { state } = this.#parts;
    const holder = record.name;
    this.#change(own, { name: 'witnessed', isWitnessed: false });
    if (this.#portChecks.getOrInsert(holder, []).push(own) > 1) return;
    // A closed port shows that the holder was within reach, and has crashed.
    state.membership.readiness.checkPort(record, (isClosed) => {
      for (const it of isClosed ? (this.#portChecks.get(holder) ?? []) : [])
        this.#change(it, { name: 'witnessed', isWitnessed: true });
      this.#portChecks.delete(holder);
    });
  }

  #reachesAnybody(except: string): boolean {
    const { clock, localName, nodes } = this.#parts.state;
    const isHeard = (name: string): boolean =>
      clock.now() - (nodes.get(name)?.heardAt ?? -Infinity) < WITNESS_MS;
    return nodes.names('active').some((it) => it !== localName && it !== except && isHeard(it));
  }

  #liveHolders(network: string): string[] {
    const { state } = this.#parts;
    return otherHolders(state, network).filter(
      (it) => isCurrent(state, it) && state.attachments.isReady(network, it),
    );
  }

  #hasFailedHolder(network: string): boolean {
    return this.#parts.state.replica.failureReports.holders(network).length > 0;
  }

  #hasLostOneHost(network: string): boolean {
    return countMachines(this.#parts.state.replica.failureReports.holders(network)) === 1;
  }

  #hasWitnessedHolder(network: string): boolean {
    const { attachments } = this.#parts.state;
    return this.#liveHolders(network).some(
      (it) => attachments.peer(it, network)?.keeps !== 'unwitnessed',
    );
  }

  #attemptOf(own: OwnAttachment): Attempt {
    return this.#attempts.getOrInsertComputed(own, () => ({
      startedAt: this.#parts.state.clock.now(),
      compared: new Set(),
      failed: new Set(),
      oldFiles: new OldFiles(this.#parts.state, own),
      hasOnlyStalled: false,
      isSyncing: false,
      retryAt: -Infinity,
      retryMs: MIN_RETRY_MS,
    }));
  }

  #nextSource(own: OwnAttachment, { compared, failed, oldFiles }: Attempt): string | undefined {
    const { state } = this.#parts;
    const { network } = own;
    const origin = keeperOrigin(own.copy);
    const live = this.#liveHolders(network).filter((it) => oldFiles.trusts(it));
    // A node that has left in the middle of its join only passes its writes on, and one without room can fetch no more.
    const isNeedless =
      (own.copy.name === 'fetching' && origin?.kind !== 'asked') || own.hasRefusedWrites === true;
    if (isNeedless && live.length > 0) return undefined;
    // This node may not have heard yet that the asker is a holder.
    const asker =
      origin?.kind === 'asked' && state.nodes.isActive(origin.by) ? origin.by : undefined;
    if (
      own.copy.name === 'fetching' &&
      asker !== undefined &&
      !compared.has(asker) &&
      !failed.has(asker)
    )
      return asker;
    const others = otherHolders(state, network).filter(
      (it) =>
        isCurrent(state, it) &&
        !compared.has(it) &&
        state.attachments.peer(it, network)?.keeps !== 'fetching',
    );
    const sources = live.length > 0 ? live : others;
    return (
      sources.find((it) => !failed.has(it) && !isSuspectedHere(state.membership, it)) ?? sources[0]
    );
  }

  #isNobodySilent({ copy, network }: OwnAttachment, { oldFiles, startedAt }: Attempt): boolean {
    const { standings, state, unknown } = this.#parts;
    const { attachments, clock, membership, nodes } = state;
    if (this.#hasFailedHolder(network) || unknown.mayBeOn(network).length > 0) return false;
    if (attachments.handingOver(network).some(([it]) => nodes.isActive(it))) return false;
    if (wasReady(copy)) return true;
    // Only a member may start a network from files that may be old, because it can warn its program.
    if (oldFiles.oldness !== undefined) return false;
    if (clock.now() - startedAt < MEETING_MS) return false;
    return standings.isAnyReady || membership.readiness.bootstrapBlockers().length === 0;
  }

  #request(source: string): void {
    const { bulkSync, state } = this.#parts;
    const { attachments } = state;
    const queue = this.#queues.get(source);
    if (queue === undefined || queue.isRunning) return;
    const asked = queue.waiting.splice(0, NETWORKS_PER_SYNC).map((own) => ({
      own,
      attempt: this.#attemptOf(own),
      wasLive: attachments.isReady(own.network, source),
    }));
    if (asked.length === 0) return void this.#queues.delete(source);
    const networks = asked.filter(({ own }) => !own.isLeaving).map(({ own }) => own.network);
    if (networks.length === 0) return this.#request(source);
    queue.isRunning = true;
    bulkSync.request(source, networks, 'all', (error) => {
      queue.isRunning = false;
      if (state.life.isClosed) return;
      // The rest would wait for a silent source once more.
      const rest =
        error === null
          ? []
          : queue.waiting
              .splice(0)
              .map((own) => ({ own, attempt: this.#attemptOf(own), wasLive: false }));
      for (const { own, attempt, wasLive } of [...asked, ...rest]) {
        attempt.isSyncing = false;
        if (own.isLeaving || this.#attempts.get(own) !== attempt) continue;
        if (error === null) this.#compared(own, attempt, source, wasLive);
        else {
          attempt.failed.add(source);
          attempt.retryAt = state.clock.now() + attempt.retryMs;
          attempt.retryMs = Math.min(2 * attempt.retryMs, MAX_RETRY_MS);
        }
        this.#agenda.soon(own.network);
      }
      this.#request(source);
    });
  }

  #compared(own: OwnAttachment, attempt: Attempt, source: string, wasLive: boolean): void {
    const { attachments, clock, replica } = this.#parts.state;
    const at = clock.now();
    const { keeps, savedCopy } = attachments.peer(source, own.network) ?? {};
    attempt.compared.add(source);
    if (isReady(own.copy) || own.hasRefusedWrites === true) return;
    const isOpen = own.copy.name === 'fetching' || this.#hasFailedHolder(own.network);
    const isLive = wasLive && attachments.isReady(own.network, source);
    attempt.oldFiles.noteHolders();
    if (isLive && attempt.oldFiles.trusts(source))
      this.#change(own, {
        name: 'ready',
        at,
        as: isOpen && keeps === 'unwitnessed' ? keeps : 'live',
      });
    else if (own.copy.name === 'fetching' && (isLive || keeps === 'old')) {
      // A copy of a file that may be old is none of the files that ended last.
      if (savedCopy !== undefined && attempt.oldFiles.oldness !== undefined) {
        this.#change(own, { name: 'doubted' });
        replica.fileMarks.setDoubt(own.network, 'old');
      }
      this.#change(own, { name: 'copied', isOld: true, at });
    }
  }

  /** Changes the copy's state, and announces a keeper's new one. */
  #change(own: OwnAttachment, change: CopyChange): void {
    const { clusterGossip, state } = this.#parts;
    const { attachments, life, networkClock } = state;
    const before = own.copy.name;
    if (!life.isClosed) attachments.changeCopy(own, change);
    if (own.copy.name === before) return;
    if (isReady(own.copy)) endDoubt(state, own);
    attachments.standingChanged(own);
    attachments.stampOwn(own, networkClock.increment());
    clusterGossip.announceNetwork('join', own.network, own.time);
  }
}
