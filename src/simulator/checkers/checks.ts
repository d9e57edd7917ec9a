import type { NetworkDB, NetworkDBConfig, NetworkDBOptions } from '../../networkdb/index.ts';
import { inspect } from '../../networkdb/index.ts';
import type { Clock } from '../../runtime/index.ts';
import type { Checker } from './checker.ts';
import { CheckError } from './checker.ts';
import { convergenceBoundMs } from './convergence-bound.ts';
import { ExpiringChecker } from './expiring.ts';
import type { Fact } from './facts.ts';
import { factText, isRelated } from './facts.ts';
import { LastingChecker } from './lasting.ts';
import { LeaksChecker } from './leaks.ts';
import { MembershipChecker } from './membership.ts';
import { SizesChecker } from './sizes.ts';
import { ChecksumSampler, ChecksumsChecker } from './checksums.ts';
import { TablesChecker } from './tables.ts';
import { configOf, endpointText, sizesOf, watchNode } from './watch-node.ts';

/*
 * Runs all checkers on all nodes of a world. Nodes report changes synchronously, from code that must
 * not throw, so a violation is stored and fails the simulation at the next step.
 *
 * Members started by a scenario's own processes are guests. Their internal state is not visible, so
 * neither they nor other nodes' records of them are checked.
 *
 * The checkers implement each rule independently of the node's code, so that a bug cannot hide in both.
 */

/** One watched node. */
interface Watched {
  readonly db: NetworkDB;
  readonly config: NetworkDBConfig;
  readonly endpoint: string;
  readonly checksums: ChecksumSampler;
  readonly clock: Clock;
}

/** A node's record of a peer that may be a guest. */
interface PeerRecord {
  readonly node: string;
  readonly endpoint: string | undefined;
  readonly isOwn: boolean;
}

/** What the checks need from the world. */
export interface ChecksParts {
  readonly now: () => number;
  readonly fail: (error: unknown) => void;
  /** Whether a running, unwatched process listens at the endpoint. */
  readonly isGuest: (endpoint: string) => boolean;
}

/** The checks of one simulation. */
export class Checks {
  readonly membership: MembershipChecker = new MembershipChecker();
  readonly tables: TablesChecker = new TablesChecker();
  readonly lasting: LastingChecker = new LastingChecker();
  readonly expiring: ExpiringChecker = new ExpiringChecker();
  readonly sizes: SizesChecker = new SizesChecker();
  readonly #checkers: readonly Checker[];
  readonly #parts: ChecksParts;
  readonly #watched = new Map<string, Watched>();
  readonly #recent: Fact[] = [];
  readonly #counts = new Map<string, number>();
  #nextSampleMs = 0;
  #isFailed = false;
  /** The scenario has declared a calm period and will end it explicitly. */
  #isDeclaredCalm = false;
  /** A calm period that began when all nodes converged. */
  #isCalmUntilDisturbed = false;
  /** The last endpoint of each stopped node, by name. */
  readonly #gone = new Map<string, string>();
  readonly #guests = new Set<string>();
  /** The attachment state of each life on each network. */
  readonly #ownNetworks = new Map<string, string>();
  /** Where the watched nodes run. */
  #endpoints: ReadonlySet<string> = new Set();

  constructor(parts: ChecksParts) {
    this.#parts = parts;
    this.#checkers = [
      this.membership,
      this.tables,
      this.lasting,
      this.expiring,
      this.sizes,
      new ChecksumsChecker(),
      new LeaksChecker(),
    ];
  }

  /** Whether any watched node is running. */
  get isWatching(): boolean {
    return this.#watched.size > 0;
  }

  /** How many facts of each kind have been checked. */
  get counts(): Readonly<Record<string, number>> {
    return Object.fromEntries([...this.#counts].sort());
  }

  /**
   * Starts watching a node.
   *
   * @param clock - the node's own clock
   * @returns the id of its life
   */
  started(db: NetworkDB, options: NetworkDBOptions, clock: Clock): string {
    const ownNow = (): number => clock.now();
    const { name } = db.localMember;
    const endpoint = endpointText(db.localMember);
    const before = this.#counts.get(`lives of ${name}`) ?? 0;
    this.#counts.set(`lives of ${name}`, before + 1);
    const life = before === 0 ? name : `${name}'${before + 1}`;
    const config = configOf(options);
    const checksums = new ChecksumSampler();
    this.#watched.set(life, { db, config, endpoint, checksums, clock });
    this.#gone.delete(name);
    this.#noteEndpoints();
    const report = (fact: Fact): void => {
      checksums.see(fact);
      if (this.#watched.has(life)) this.report(fact);
    };
    watchNode(db, life, { now: this.#parts.now, ownNow, config, checksums, report });
    return life;
  }

  /** Returns the life id of a node, or an empty string if it is not running. */
  lifeOf(db: NetworkDB): string {
    for (const [life, watched] of this.#watched) if (watched.db === db) return life;
    return '';
  }

  /** Stops watching a life. */
  ended(life: string): void {
    const watched = this.#watched.get(life);
    if (watched === undefined) return;
    this.#watched.delete(life);
    this.#noteEndpoints();
    this.#gone.set(watched.db.name, watched.endpoint);
    this.report({ kind: 'end', atMs: this.#parts.now(), life });
  }

  /** Reports the resources that a life leaked on close, by kind. */
  closed(life: string, residue: Readonly<Record<string, number>>): void {
    for (const [what, count] of Object.entries(residue)) {
      this.report({ kind: 'residue', atMs: this.#parts.now(), life, what, count });
    }
  }

  /** Starts or ends a calm period, in which the caller guarantees no writes and no faults. */
  calm(isCalm: boolean): void {
    this.#isDeclaredCalm = isCalm;
    this.#isCalmUntilDisturbed = false;
    this.report({ kind: 'calm', atMs: this.#parts.now(), isCalm, isStill: true });
  }

  /**
   * Starts a calm period after convergence. Nothing may grow until the next write, join, leave or
   * scenario change. Does nothing if there are guests, whose changes cannot be observed.
   */
  agreed(): void {
    if (this.#isDeclaredCalm || this.#isCalmUntilDisturbed || this.#guests.size > 0) return;
    this.report({ kind: 'calm', atMs: this.#parts.now(), isCalm: true, isStill: false });
    this.#isCalmUntilDisturbed = true;
    this.sampleNow();
  }

  /** Ends the calm period that `agreed` started, if any. */
  disturbed(): void {
    if (!this.#isCalmUntilDisturbed) return;
    this.#isCalmUntilDisturbed = false;
    this.report({ kind: 'calm', atMs: this.#parts.now(), isCalm: false, isStill: false });
  }

  /** Samples sizes and checksums at most once per virtual second. */
  sample(): void {
    const now = this.#parts.now();
    if (now < this.#nextSampleMs) return;
    this.#nextSampleMs = now + SAMPLE_INTERVAL_MS;
    this.sampleNow();
  }

  /** Samples sizes and checksums now. */
  sampleNow(): void {
    const atMs = this.#parts.now();
    for (const [life, { db, config, checksums }] of this.#watched) {
      if (!inspect(db).isOpen()) continue;
      for (const fact of sizesOf(db, { life, atMs }, config)) this.report(fact);
      for (const fact of checksums.sample(db, { life, atMs })) this.report(fact);
    }
  }

  /** Passes a fact to all checkers. */
  report(fact: Fact): void {
    this.#counts.set(fact.kind, (this.#counts.get(fact.kind) ?? 0) + 1);
    if (fact.kind === 'member') this.#detectGuest(fact);
    // A guest's network join can arrive before its member record.
    if (fact.kind === 'attachment')
      this.#detectGuest({ ...fact, endpoint: this.#gone.get(fact.node) });
    const isDisturbing = this.#disturbs(fact);
    if (this.#isCalmUntilDisturbed && isDisturbing) this.disturbed();
    if (fact.kind !== 'size') this.#remember(fact);
    for (const checker of this.#checkers) {
      try {
        checker.see(fact);
      } catch (error) {
        this.#failed(error, fact);
      }
    }
  }

  /** Lists disagreements between nodes or, if there are none, queues that have not drained. */
  problems(): string[] {
    const disagreements = this.disagreements();
    if (disagreements.length > 0) return disagreements;
    this.sampleNow();
    return this.sizes.problems();
  }

  /** Lists disagreements between nodes, ignoring queued messages. */
  disagreements(): string[] {
    const networks = new Map(
      [...this.#watched].map(([life, { db }]) => [life, inspect(db).isOpen() ? db.networks() : []]),
    );
    const { isGuest } = this.#parts;
    const guests = this.membership.guests(isGuest);
    return [
      ...this.membership.problems(isGuest),
      ...this.tables.problems(networks, guests),
      ...this.lasting.problems(networks),
      ...this.expiring.problems(
        networks,
        (life) => this.#watched.get(life)?.clock.wallTime?.() ?? 0,
      ),
    ];
  }

  /** Virtual milliseconds of calm after which there must be no problems. */
  get boundMs(): number {
    const size = { nodes: this.#watched.size + this.#guests.size, gone: this.#gone.size };
    const bounds = [...this.#watched.values()].map(({ config }) =>
      convergenceBoundMs(config, size),
    );
    return Math.max(0, ...bounds);
  }

  #noteEndpoints(): void {
    const ends = [...this.#watched.values()].map(({ endpoint }) => endpoint);
    this.#endpoints = new Set(ends);
  }

  /** Exempts a guest from checks permanently, because its writes and refutations are unknown. */
  #detectGuest({ node, endpoint, isOwn }: PeerRecord): void {
    if (isOwn || endpoint === undefined || this.#guests.has(node)) return;
    if (this.#endpoints.has(endpoint) || !this.#parts.isGuest(endpoint)) return;
    this.#guests.add(node);
    this.disturbed();
    this.membership.addGuest(node);
    this.tables.addGuest(node);
  }

  /** Whether the fact comes from a user action on a node. */
  #disturbs(fact: Fact): boolean {
    if (fact.kind === 'start' || fact.kind === 'end') return true;
    // Refutations do not count: packet loss alone causes them.
    if (fact.kind === 'member') return fact.isOwn && fact.state === 'left';
    if (fact.kind === 'attachment') {
      if (!fact.isOwn) return false;
      // Any exchange that may be a join announces the same state again with a new time.
      const id = JSON.stringify([fact.life, fact.network]);
      const before = this.#ownNetworks.get(id);
      this.#ownNetworks.set(id, fact.state);
      return before !== fact.state;
    }
    if (fact.kind === 'expiring') return true;
    const isWrite = fact.kind === 'entry' || fact.kind === 'lasting';
    return isWrite && fact.owner === this.#watched.get(fact.life)?.db.name;
  }

  #remember(fact: Fact): void {
    this.#recent.push(fact);
    if (this.#recent.length > 2 * RECENT_FACTS) this.#recent.splice(0, RECENT_FACTS);
  }

  #failed(error: unknown, fact: Fact): void {
    if (this.#isFailed) return;
    this.#isFailed = true;
    if (!(error instanceof CheckError)) return this.#parts.fail(error);
    const { checker, expected, found } = error;
    const related = this.#recent.filter((earlier) => isRelated(earlier, fact));
    const history = related.slice(-HISTORY_LINES).map(factText);
    this.#parts.fail(new CheckError({ checker, expected, found, history }));
  }
}

const SAMPLE_INTERVAL_MS = 1_000;
const RECENT_FACTS = 5_000;
const HISTORY_LINES = 20;
