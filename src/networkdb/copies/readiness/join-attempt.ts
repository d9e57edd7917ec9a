import type { BootstrapBlocker, SeedWait } from '../../../cluster/index.ts';
import type { Address } from '../../../runtime/index.ts';
import { isExisting, LIBRARY_PREFIX } from '../../config.ts';
import { isLatest, isWhole, wasReady } from '../../replica/copy-state.ts';
import { OTHER_NETWORKS } from '../../replica/file-marks.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import type { FailedHolder } from '../../replica/peers/failure-reports.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';
import { oldCopyWait } from './existing-network.ts';
import type { LocalCopy } from './local-copy.ts';
import type { Obstacle } from './obstacles.ts';
import { limitMsOf, refusalObstacle, seedsObstacle, tablesObstacle } from './obstacles.ts';
import type { Oldness } from './old-files.ts';
import { OLD_FILE, OldFiles } from './old-files.ts';
import type { Patience } from './seed-wait.ts';
import { isUnlimited, longestSeedWait, WaitedTime } from './seed-wait.ts';
import { silentHolderWait } from './silent-holders.ts';
import type { Company } from './smaller-side.ts';
import { SmallerSide } from './smaller-side.ts';
import type { StandingParts } from './standing-parts.ts';
import { readySourcesOf, sourcesOf } from './standing-parts.ts';
import type { Need } from './table-fetch.ts';
import { TableFetch } from './table-fetch.ts';
import {
  CUT_OFF_KEEPER,
  doubtOfKeepers,
  hasReadyMember,
  holdersBeyond,
  isSmallerSide,
  suspectBeyond,
} from './kept-copies.ts';

/*
 * A node with a copy of the tables is ready, unless it got that on the smaller side of a partition (`smaller-side.ts`).
 * One without starts the network once every host of its seeds has answered (`seed-wait.ts`), no failed member may still
 * hold the entries (`silent-holders.ts`), and nobody has said that the network exists (`existing-network.ts`).
 * `obstacles.ts` puts these reasons in order.
 */

/** The end of one network's wait speaks for the others this long, so that a loop of joins does not ask anew for each. */
const JUST_ASKED_MS = 10_000;

/** What lasts from a node's join of a network to its leave. */
export interface Join {
  readonly own: OwnAttachment;
  /** Only a wipe replaces it. */
  copy: LocalCopy;
  /** Whether the network exists, if the call of `joinNetwork()` has said that. It wins over `existingNetworks`. */
  readonly isCalledExisting: boolean | undefined;
  /** See `NetworkStanding.lacksTables`. */
  lacksTables(): boolean;
  /** Decides anew whether the node is ready. */
  review(): void;
}

/** Whether a wait is over. `doubt` is what remains open then, and deserves a warning. */
export type Verdict =
  | { readonly isReady: false }
  | { readonly isReady: true; readonly doubt: string | undefined };

/** One wait of this node to become ready on a network. It gathers the evidence, and says when the wait is over. */
export class JoinAttempt {
  readonly since: number;
  readonly tables: TableFetch;
  readonly waited: WaitedTime;
  readonly #parts: StandingParts;
  readonly #join: Join;
  readonly #own: OwnAttachment;
  readonly #smallerSide: SmallerSide;
  readonly #oldFiles: OldFiles;
  /** Whether an answer of the seeds could have ended the wait at the latest retry. */
  #awaitsSeeds = false;
  /** Set from when only keepers on the smaller side vouch for the copy, until the holders beyond have answered. */
  #awaitsLargerSide = false;
  /** A holder on that side that is not failed yet. It counts until the next retry, because the sides are counted after its failure. */
  #suspect: string | undefined;

  constructor(parts: StandingParts, join: Join, need: Need) {
    const { clock, membership } = parts.state;
    this.#parts = parts;
    this.#join = join;
    this.#own = join.own;
    this.since = clock.now();
    this.#oldFiles = new OldFiles(parts.state, join.own);
    this.tables = new TableFetch(parts, join.own, join.copy, this.#oldFiles, need);
    this.waited = new WaitedTime(membership.readiness);
    this.#smallerSide = new SmallerSide(parts.state, join.own.network);
  }

  /** The first reason why this node cannot be ready yet, or null. */
  get obstacle(): Obstacle | null {
    return this.#obstacleOfTables() ?? this.#obstacleOfSeeds();
  }

  get seedWait(): SeedWait | null {
    return this.#awaitsSeeds ? this.waited.progress : null;
  }

  /** The answers that this node lacks for a start of the network. */
  get blockers(): readonly BootstrapBlocker[] {
    const hasReadyPeer = this.#parts.state.attachments.hasReadyPeerOutside(this.#own.network);
    return this.#blockers(this.#parts.isAnyReady(), hasReadyPeer);
  }

  /** Forgets the tables received and the time waited so far. */
  restart(): void {
    this.tables.restart();
    this.waited.restart();
  }

  /** Decides whether the wait is over, and otherwise asks for the tables that would help. */
  advance(): Verdict {
    const { copy } = this.#join;
    copy.review(() => readySourcesOf(this.#parts.state, this.#own.network));
    this.tables.askAgainAfterHandOver();
    const obstacle = this.#probe();
    const [limitMs, now] = [limitMsOf(obstacle), this.#parts.state.clock.now()];
    if (limitMs > 0 && this.waited.hasReached(limitMs)) this.#parts.askedInVainAt = now;
    const wasJustAsked = now - this.#parts.askedInVainAt < JUST_ASKED_MS;
    const isBlocked = obstacle !== null && !this.waited.hasReached(limitMs, wasJustAsked);
    const awaitsFile = this.#mayBeSaved || this.#oldness !== undefined;
    if (isBlocked && obstacle.cause === 'seeds' && awaitsFile) this.tables.noteAbsentFile();
    if (isBlocked || this.tables.asksAgainBeforeStart()) {
      if (obstacle?.cause === 'tables' && obstacle.sources) this.#fetch(obstacle.sources);
      return { isReady: false };
    }
    const doubt =
      (obstacle?.cause === 'seeds' ? obstacle.doubt : undefined) ?? this.#doubtOfStart();
    // A keeper cannot have been cut off from a holder whose port is closed.
    if (doubt === CUT_OFF_KEEPER && this.#parts.silentHolders.areBeingChecked(this.#own.network))
      return { isReady: false };
    // The seeds have answered, so the files are back or gone for good.
    if (obstacle === null && !isWhole(this.#own.copy) && this.#mayBeSaved)
      this.#parts.state.replica.fileMarks.setDoubt(OTHER_NETWORKS, 0);
    if (doubt !== undefined && copy.isSaved) this.#parts.givenUp.add(doubt);
    if (this.#oldness === undefined) return { isReady: true, doubt };
    const ofFile = OLD_FILE[this.#oldness];
    return { isReady: true, doubt: doubt === undefined ? ofFile : `${ofFile}, and ${doubt}` };
  }

  /** Counts a second of waiting. */
  retry(): void {
    this.tables.retry();
    this.#suspect = undefined;
    if (this.#mayHaveOldCopy) this.#smallerSide.noteSilentHosts(this.#company());
    const obstacle = this.#probe();
    const cause = obstacle?.cause;
    this.waited.add(limitMsOf(obstacle), cause === 'seeds' && this.#oldness !== undefined);
    // Both show that a cluster exists.
    if (cause === 'refused' || (cause !== 'seeds' && this.tables.readyMembers().length > 0))
      this.waited.restart();
    this.#awaitsSeeds = cause === 'seeds' || cause === 'refused';
    if (this.#awaitsSeeds) this.#parts.state.membership.readiness.awaitSeeds();
  }

  #fetch(sources: readonly string[]): void {
    this.tables.request(sources, (sender) => {
      if (sender !== null) this.#smallerSide.gotTables(sender);
      this.#join.review();
    });
  }

  /** Like `obstacle`, but also asks the silent holders whether they still run. */
  #probe(): Obstacle | null {
    this.tables.noteHolders();
    this.#oldFiles.noteHolders();
    this.#noteSide();
    if (this.#mayHaveOldCopy) this.#smallerSide.noteFailed(() => this.#company());
    const ofTables = this.#obstacleOfTables();
    if (ofTables !== null) return ofTables;
    const holders = this.#silentHolders();
    this.tables.noteSilentHolders(holders);
    this.#parts.silentHolders.probe(holders);
    return this.#obstacleOfSeeds();
  }

  #noteSide(): void {
    const { state } = this.#parts;
    const { network } = this.#own;
    if (!this.tables.isFromMember) this.#suspect ??= suspectBeyond(state, network);
    if (!this.#awaitsLargerSide) {
      const isKept = this.#mayHaveOldCopy && !this.tables.isFromMember;
      const isBeyond = isKept && holdersBeyond(state, network).length > 0;
      this.#awaitsLargerSide = isBeyond && isSmallerSide(state) && this.#running().length > 0;
    } else if (this.#running().length === 0 || hasReadyMember(state, network)) {
      this.#awaitsLargerSide = false;
      this.tables.restart();
      this.#parts.syncAgain(network);
    }
  }

  #running(): FailedHolder[] {
    return this.#parts.silentHolders.running(this.#own.network, this.#parts.isAnyReady());
  }

  #obstacleOfTables(): Obstacle | null {
    return tablesObstacle(this.tables.evidence(this.#join.lacksTables()));
  }

  #obstacleOfSeeds(): Obstacle | null {
    const { copy, isCalledExisting = false } = this.#join;
    const { existingNetworks, silentSeeds } = this.#parts.state.options;
    const silentHolders = this.#silentHolders();
    const exists = this.#join.isCalledExisting ?? isExisting(existingNetworks, this.#own.network);
    if (exists && silentSeeds === 'wait' && this.#oldness === 'surely')
      return { cause: 'seeds', ...oldCopyWait(isCalledExisting) };
    if (!isWhole(this.#own.copy)) {
      const needsCopy = exists && !copy.isSaved;
      const evidence = { blockers: this.blockers, needsCopy, isCalledExisting, silentHolders };
      return seedsObstacle({ ...evidence, ...this.#patience() });
    }
    // Only a ready member's tables lift a refusal. Another copy may come from the file of a member with the same wrong key.
    const mayBeRefused = !this.tables.hasReadyTables && !wasReady(this.#own.copy);
    const refusal = mayBeRefused ? refusalObstacle(this.blockers, this.#patience()) : null;
    if (refusal !== null) return refusal;
    if (silentHolders.length > 0) return { cause: 'seeds', ...silentHolderWait(silentHolders) };
    if (!this.#mayHaveOldCopy) return null;
    if (this.#oldness !== undefined)
      return longestSeedWait(this.blockers, { ...this.#patience(), hasSavedCopy: true });
    if (this.#suspect !== undefined && !this.tables.isFromMember)
      return {
        cause: 'tables',
        text: `${this.#suspect} is silent, and may be on the larger side of a partition`,
      };
    return this.#smallerSide.obstacle(this.#company(), this.#patience());
  }

  get #oldness(): Oldness | undefined {
    const isIgnored = this.#parts.state.options.silentSeeds === 'ignore';
    return isIgnored || this.tables.hasReadyTables ? undefined : this.#oldFiles.oldness;
  }

  /** Whether this node has nothing of a network that other tables files may have. Its own service's it would have. */
  get #mayBeSaved(): boolean {
    const { replica, store } = this.#parts.state;
    const { network } = this.#own;
    if (replica.fileMarks.doubtOf(OTHER_NETWORKS) === undefined) return false;
    if (network.startsWith(LIBRARY_PREFIX) || this.#parts.serviceNames.has(network)) return false;
    return !wasReady(this.#own.copy) && store.sizeOf(keyspacesFor(network, 'network')) === 0;
  }

  /** Whether all that this node has seen of the network is a copy from others, who may have been cut off. */
  get #mayHaveOldCopy(): boolean {
    const { copy } = this.#own;
    const isIgnored = this.#parts.state.options.silentSeeds === 'ignore';
    return isWhole(copy) && !wasReady(copy) && !isIgnored;
  }

  #company(): Company {
    const { network } = this.#own;
    const others = sourcesOf(this.#parts.state, network);
    return { others, unknown: this.#parts.mayBeOn(network), isServing: this.#parts.isAnyReady() };
  }

  #blockers(isServing: boolean, hasReadyPeer: boolean): readonly BootstrapBlocker[] {
    const { membership, nodes, replica } = this.#parts.state;
    const { network } = this.#own;
    const isAlone = sourcesOf(this.#parts.state, network).length === 0;
    const isLibraryNetwork = network.startsWith(LIBRARY_PREFIX);
    const joining = {
      network,
      isCopyOld: this.#oldness,
      mayBeSaved: this.#mayBeSaved,
      isAlone,
      isLibraryNetwork,
      isServing,
    };
    if (isServing || !hasReadyPeer) return membership.readiness.bootstrapBlockers(joining);
    // A holder's closed port may be a policy that refuses this node.
    const held = new Set(replica.failureReports.holders(network).map((it) => it.address.host));
    const hostsOf = (some: readonly Address[]): Set<string> =>
      new Set(some.map(({ host }) => host).filter((host) => !held.has(host)));
    const left = replica.failureReports.leavers().map(({ address }) => address);
    const cluster = {
      liveHosts: hostsOf(nodes.names('active').flatMap((it) => nodes.get(it)?.address ?? [])),
      endedHosts: hostsOf([...replica.failureReports.addresses(), ...left]),
    };
    return membership.readiness.bootstrapBlockers({ ...joining, cluster });
  }

  /** What remains open if this node, which is not waiting for its seeds, starts the network without its latest entries. */
  #doubtOfStart(): string | undefined {
    const { givenUp, silentHolders, state } = this.#parts;
    if (state.options.silentSeeds === 'ignore') return undefined;
    if (isLatest(this.#own.copy))
      return isWhole(this.#own.copy)
        ? doubtOfKeepers(state, this.#own, this.tables.isFromMember)
        : silentHolders.besideFile(this.#own.network).doubt;
    // A seed that rejects this node runs members whose networks it cannot see.
    const countsRejections =
      state.membership.readiness.wasRejected() && !this.#own.network.startsWith(LIBRARY_PREFIX);
    const blockers = givenUp.size > 0 || countsRejections ? this.#blockers(false, true) : [];
    const ofSeeds = blockers.find(
      (it) =>
        (countsRejections && it.kind === 'rejected' && it.by === 'seed' && !it.isDisputed) ||
        (isUnlimited(it) && givenUp.has(it.text)),
    );
    return silentHolders.doubtOf(this.#own.network) ?? ofSeeds?.text ?? this.#loss();
  }

  /** The sign that the network had entries, if this node has no copy of them and nobody to wait for. */
  #loss(): string | undefined {
    const { copy, hasRefusedWrites, network } = this.#own;
    // A node without room has raised `WARN_LIMIT`.
    if (isWhole(copy) || this.#join.copy.isSaved || hasRefusedWrites === true) return undefined;
    if (this.#join.copy.isRecipient && this.#parts.state.replica.liveLasting(network) > 0)
      return 'it may have been handed only some of the lasting entries';
    return this.#parts.silentHolders.lossOf(network);
  }

  #patience(): Patience {
    const { dnsCacheMs, silentSeeds } = this.#parts.state.options;
    return {
      dnsCacheMs,
      silentSeeds,
      hasSavedCopy: this.#join.copy.isSaved,
      mayBeOld: this.#oldness !== undefined,
    };
  }

  /** The failed members whose entries this node would overlook if it started the network. */
  #silentHolders(): FailedHolder[] {
    const { silentHolders, state } = this.#parts;
    const { copy, network } = this.#own;
    if (state.options.silentSeeds === 'ignore') return [];
    if (!isLatest(this.#own.copy)) return silentHolders.of(network, this.#parts.isAnyReady());
    if (this.#awaitsLargerSide) return this.#running();
    return isWhole(copy) ? [] : silentHolders.besideFile(network).awaited;
  }
}
