import type { Address, Timer } from '../../runtime/index.ts';
import {
  formatAddress,
  GossipError,
  sameAddress,
  StateError,
  TimeoutError,
} from '../../runtime/index.ts';
import { commonPort, isClosedPort, portsOf } from '../../memberlist/index.ts';
import type { PushPull, PushPullCallback, Uses } from '../../memberlist/index.ts';
import type { RetriesContext } from './contact-retries.ts';
import { contactWithRetries } from './contact-retries.ts';
import type { JoinTarget } from './join-targets.ts';
import {
  checkJoinTargets,
  copyOfTarget,
  hasPort,
  joinTargetName,
  parseJoinTarget,
  resolveJoinTarget,
  resolverFor,
} from './join-targets.ts';
import type { Exchange, MovedSeeds } from './moved-seeds.ts';
import { RankedQueue } from './ranked-queue.ts';
import type { SeedPingsContext } from './seed-pings.ts';
import { SeedPings } from './seed-pings.ts';
import type { SeedSurvey } from './seed-survey.ts';
import { isOwnAddress } from './own-host.ts';
import type { UnlistedSeeds } from './unlisted-seeds.ts';
import type { WarnContext } from '../warnings.ts';

/** What a {@link Joiner} uses. */
export type JoinContext = RetriesContext &
  SeedPingsContext &
  Uses<'listening' | 'local' | 'rejections' | 'table'> & {
    readonly movedSeeds: MovedSeeds;
    readonly seeds: SeedSurvey;
  };

/** Why one target could not be joined. */
export interface JoinAttempt {
  readonly target: string;
  readonly code: string;
  readonly message: string;
}

export interface JoinerHooks {
  readonly exchange: Exchange;
  /** Selects which of a target's addresses to contact. The default is all of them. */
  readonly choose?: (endpoints: readonly Address[]) => readonly Address[];
  /** Asked just before each contact, which is skipped if this returns false. `first` is the host's first port. */
  readonly isWanted?: (to: Address, first: Address) => boolean;
  /** Whether the round begins with only {@link FIRST_SLOTS}, because the first answers usually make dials needless. */
  readonly beginsNarrow?: boolean;
  /**
   * Whether the targets leave out some seeds. If so, the end of this round must not erase the rejections that are
   * remembered for those seeds.
   */
  readonly isPartial?: boolean;
  /**
   * Called once, with the number of addresses that answered, the failures of the others, and the targets of which at
   * least one address answered.
   */
  readonly done?: (
    contacted: number,
    failures: readonly JoinFailure[],
    reached: ReadonlySet<JoinTarget>,
  ) => void;
}

/** An address that did not answer, or a host name that did not resolve. */
interface JoinFailure {
  /** The target as the caller wrote it. */
  readonly target: string;
  readonly error: GossipError;
  /** Whether the target is this node, in which case the failure does not matter. */
  readonly isOurs: boolean;
}

/** The lookup of a target, or the contact with one of its addresses. */
interface Step {
  readonly target: JoinTarget;
  readonly to: Address | null;
  readonly search?: Search | undefined;
  /** Set once a ping to the address has not been enough. */
  needsExchange?: true;
  /** When its latest contact began. */
  askedAt?: number;
  cancel?: () => void;
}

/**
 * The contacts with all ports of `bindPorts` on one host. They are reported as a single failure, and only if no port
 * answers.
 */
interface Search {
  readonly first: Address;
  open: number;
  isFound: boolean;
  /**
   * Whether another member has answered at one of the ports. That member knows the other workers on its host, so the
   * remaining ports are skipped.
   */
  hasPeer: boolean;
  /** Set while a member at one of the ports is being pinged: the contacts that wait for its answer. */
  postponed?: Step[] | undefined;
  /** The error to report. Any other error is preferred to that of a closed port. */
  error: GossipError | null;
}

/**
 * Contacts all addresses of the targets concurrently, and counts those that answer.
 *
 * One answer is enough to join. The other targets then get {@link GRACE_MS} more, because they may belong
 * to a separate cluster. Without that cap, a dead target would delay the caller for ten seconds.
 *
 * Each step takes one of {@link SLOT_COUNT} slots, for at most {@link SLOT_TIMEOUT_MS}. So a dead address
 * holds up the rest for one second rather than the whole dial timeout. After the first exchanges, a seed that is
 * listed as a member is only pinged, which takes no slot (`seed-pings.ts`).
 */
export class Joiner {
  readonly #context: JoinContext;
  readonly #hooks: JoinerHooks;
  /**
   * The steps that wait for a slot. Lookups come first, together with the addresses that have a single port to try.
   * Workers take the low ports of `bindPorts` first, so each port of that range is tried on all hosts before the next
   * higher one.
   */
  readonly #waiting = new RankedQueue<Step>();
  readonly #running = new Set<Step>();
  readonly #slots = new Map<Step, Timer>();
  readonly #pings: SeedPings;
  readonly #failures: JoinFailure[] = [];
  readonly #reached = new Set<JoinTarget>();
  #grace: Timer | null = null;
  /** Runs while the round has only its first slots. */
  #narrow: Timer | null = null;
  #slotCount: number;
  #contacted = 0;
  #isStarting = false;
  #isOver = false;
  #listsUs = false;
  /** Whether this round leaves out a seed, or has skipped an address because another round is contacting it. */
  #isPartial: boolean;

  /** @param targets - must already be validated */
  constructor(context: JoinContext, targets: readonly JoinTarget[], hooks: JoinerHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#pings = new SeedPings(context, () => this.run());
    this.#slotCount = hooks.beginsNarrow === true ? FIRST_SLOTS : SLOT_COUNT;
    this.#isPartial = hooks.isPartial ?? false;
    for (const target of targets) this.#waiting.push({ target, to: null }, 0);
  }

  /** Whether this node has turned out to be among the targets. */
  get listsUs(): boolean {
    return this.#listsUs;
  }

  /** Starts as many steps as there are free slots. */
  run(): void {
    // A lookup may complete synchronously and call this method again. The running loop then starts the steps that it
    // added.
    if (this.#isStarting || this.#isOver) return;
    this.#isStarting = true;
    if (this.#slotCount === FIRST_SLOTS)
      this.#narrow ??= this.#context.listening.schedule(NARROW_MS, () => {
        this.#slotCount = SLOT_COUNT;
        this.run();
      });
    while (this.#slots.size < this.#slotCount && this.#pings.hasRoom) {
      const step = this.#waiting.shift();
      if (step === undefined) break;
      this.#start(step);
    }
    this.#isStarting = false;
    if (this.#running.size === 0) this.#finish();
  }

  /** Stops; `done` is not called. */
  abandon(): void {
    this.#isOver = true;
    this.#grace?.cancel();
    this.#narrow?.cancel();
    for (const slot of this.#slots.values()) slot.cancel();
    for (const { cancel, to } of this.#running) {
      cancel?.();
      if (to !== null) this.#context.seeds.abandoned(to);
    }
    this.#running.clear();
  }

  #start(step: Step): void {
    const { search, to } = step;
    if (search?.postponed !== undefined) return void search.postponed.push(step);
    const isWanted = (it: Address): boolean =>
      search?.hasPeer !== true && this.#hooks.isWanted?.(it, search?.first ?? it) !== false;
    if (to !== null && !isWanted(to)) {
      if (search !== undefined) search.open -= 1;
      if (search?.open === 0 && !search.isFound && search.error !== null)
        this.#failed(step, search.error);
      this.#isPartial ||= this.#context.seeds.isContacting(to);
      return;
    }
    this.#running.add(step);
    // Once another member has answered, an exchange with this node itself would only delay the start.
    if (to !== null && this.#grace !== null && this.#context.seeds.leadsToUs(to)) {
      this.#listsUs = true;
      return this.#contactEnded(step, to, null);
    }
    const member = to === null || !this.#mayPing(step) ? undefined : this.#pings.memberAt(to);
    if (to !== null && member !== undefined) return this.#ping(step, member, to);
    const slot = this.#context.ports.clock.schedule(SLOT_TIMEOUT_MS, () => this.#freeSlot(step));
    this.#slots.set(step, slot);
    if (to === null) this.#resolve(step);
    else this.#contact(step, to);
  }

  /** Whether another member has sent its list, and enough seeds have had an exchange to fill in what that lacks. */
  #mayPing({ needsExchange }: Step): boolean {
    const exchanges = this.#contacted + this.#slots.size;
    return needsExchange !== true && this.#grace !== null && exchanges >= FIRST_SLOTS;
  }

  #ping(step: Step, member: string, to: Address): void {
    const { seeds } = this.#context;
    const { search } = step;
    step.askedAt = seeds.contacting(to);
    if (search !== undefined) search.postponed = [];
    step.cancel = this.#pings.ping(member, to, (isEnough) => {
      if (!isEnough) {
        seeds.abandoned(to);
        this.#running.delete(step);
        this.#waiting.push({ ...step, needsExchange: true }, 0);
      }
      for (const other of search?.postponed ?? []) this.#waiting.push(other, 1);
      if (search !== undefined) search.postponed = undefined;
      if (isEnough) this.#contactEnded(step, to, null);
      else this.run();
    });
  }

  #resolve(step: Step): void {
    const endpoint = parseJoinTarget(step.target, commonPort(this.#context));
    const resolver = resolverFor(step.target, this.#context.ports.resolver);
    resolveJoinTarget(resolver, endpoint, (error, found) => {
      if (this.#isOver) return;
      const kept = this.#context.seeds.resolved(endpoint.host, found, error);
      const endpoints = [...found, ...kept.map((host) => ({ host, port: endpoint.port }))];
      const chosen = this.#hooks.choose?.(endpoints) ?? endpoints;
      const { bindPorts } = this.#context.config;
      const ports = bindPorts === null || hasPort(step.target) ? [] : portsOf(bindPorts).slice(1);
      for (const to of chosen) {
        const search: Search | undefined =
          ports.length === 0
            ? undefined
            : { first: to, open: 1 + ports.length, error: null, isFound: false, hasPeer: false };
        for (const [at, port] of [to.port, ...ports].entries()) {
          const contact = { target: step.target, to: { host: to.host, port }, search };
          this.#waiting.push(contact, search === undefined ? 0 : 1 + at);
        }
      }
      this.#end(step, error);
    });
  }

  #contact(step: Step, to: Address): void {
    const { movedSeeds, seeds } = this.#context;
    this.#listsUs ||= isOwnAddress(this.#context, to);
    const attempt = (done: PushPullCallback): (() => void) => {
      step.askedAt = seeds.contacting(to);
      const { exchange } = this.#hooks;
      return step.search === undefined ? movedSeeds.follow(to, exchange, done) : exchange(to, done);
    };
    step.cancel = contactWithRetries(this.#context, to, attempt, (error) =>
      this.#contactEnded(step, to, error),
    );
  }

  #contactEnded(step: Step, to: Address, error: GossipError | null): void {
    const { listening, local, seeds, table } = this.#context;
    if (error === null) {
      this.#contacted += 1;
      this.#reached.add(step.target);
      // A node may be one of its own seeds. Reaching itself does not count as finding a peer.
      if (!sameAddress(to, local.address) && table.memberCount() > 1) {
        this.#grace ??= listening.schedule(GRACE_MS, () => this.#finish());
        if (step.search !== undefined) step.search.hasPeer = true;
      }
    }
    seeds.contacted(to, error, step.askedAt);
    this.#end(step, error);
  }

  #end(step: Step, error: GossipError | null): void {
    this.#running.delete(step);
    const failure = step.search === undefined ? error : endOfSearch(step.search, error);
    if (failure !== null) this.#failed(step, failure);
    this.#freeSlot(step);
  }

  #freeSlot(step: Step): void {
    this.#slots.get(step)?.cancel();
    this.#slots.delete(step);
    this.run();
  }

  #failed({ target: given, to }: Step, error: GossipError): void {
    const { local, ports } = this.#context;
    const endpoint = parseJoinTarget(given, commonPort(this.#context));
    const target = typeof given === 'string' ? given : formatAddress(endpoint);
    ports.logger.debug({ target, code: error.code }, 'a join target could not be contacted');
    // A target may name this node as `web-1`, `web-1.example` or `web-1/10.0.0.1`.
    const isNamed =
      `${endpoint.host}.`.startsWith(`${local.name}.`) || joinTargetName(given) === local.name;
    this.#failures.push({
      target,
      error,
      isOurs: isNamed || (to !== null && isOwnAddress(this.#context, to)),
    });
  }

  #finish(): void {
    for (const step of this.#running) {
      if (step.to === null) continue;
      const text = `${formatAddress(step.to)} had not answered ${GRACE_MS} ms after another member did`;
      const error = new TimeoutError('ERR_TIMEOUT', text, { timeoutMs: GRACE_MS });
      if (step.search === undefined) this.#failed(step, error);
    }
    this.abandon();
    this.#context.rejections.roundEnded(this.#failures, this.#isPartial);
    this.#hooks.done?.(this.#contacted, this.#failures, this.#reached);
  }
}

/**
 * Creates the joiner for a user's `join` call.
 *
 * @param done - called once, with an error if no address answered or else the number that did
 * @returns a joiner that has not been started
 * @throws StateError with `ERR_ARGUMENT_INVALID` if a target cannot be parsed, or `ERR_NODE_NAME_REQUIRED` if it
 * lacks a required name
 */
export function createJoin(
  context: JoinContext &
    WarnContext & {
      readonly pushPull: PushPull;
      readonly seedLoop: { readonly unlisted: UnlistedSeeds };
    },
  targets: readonly JoinTarget[],
  done: (error: GossipError | null, contacted: number) => void,
): Joiner {
  checkJoinTargets(targets, 'join takes a list of targets, even for one');
  const unnamed = targets.find((target) => joinTargetName(target) === '');
  if (context.config.requireNodeNames && unnamed !== undefined) {
    const text = 'a join target must include the node name: name/host:port';
    throw new StateError('ERR_NODE_NAME_REQUIRED', text, { target: unnamed });
  }
  const joiner: Joiner = new Joiner(context, targets.map(copyOfTarget), {
    ...context.seedLoop.unlisted.forJoin(),
    beginsNarrow: context.delegates.readiness !== undefined,
    exchange: (to, answered) => context.pushPull.exchange(to, true, answered),
    done: (contacted, failures, reached) => {
      // A member without a key must not go on alone, or with only those seeds that are on its own machine.
      const keyless = failures.find(({ error }) => error.code === 'ERR_CONFIG_INVALID');
      if (keyless !== undefined) return done(keyless.error, 0);
      const tooOld = failures.find(({ error }) => error.code === 'ERR_MEMBER_TOO_OLD');
      if (tooOld !== undefined && context.table.memberCount() <= 1) return done(tooOld.error, 0);
      if (contacted === 0) return done(failures.length === 0 ? null : joinError(failures), 0);
      context.pushPull.followUp();
      // If the seeds list this node, or another address of the same name has answered, they probably list all replicas,
      // including those that are still starting. So a closed port is no reason to warn.
      const isStarting = ({ error, target }: JoinFailure): boolean =>
        (joiner.listsUs || reached.has(target)) && isClosedPort(error);
      const attempts = failures.filter((it) => !it.isOurs && !isStarting(it)).map(asAttempt);
      if (attempts.length > 0) context.warn.joinPartial(attempts, context.table.memberCount() > 1);
      done(null, contacted);
    },
  });
  return joiner;
}

/** Notes how the contact with one port of a host ended. @returns the error to report, once all ports have failed */
function endOfSearch(search: Search, error: GossipError | null): GossipError | null {
  search.open -= 1;
  search.isFound ||= error === null;
  if (
    search.error === null ||
    (search.error.fields['reason'] === 'refused' && error?.fields['reason'] !== 'refused')
  )
    search.error = error;
  return search.open === 0 && !search.isFound ? search.error : null;
}

function joinError(failures: readonly JoinFailure[]): GossipError {
  const attempts = failures.map(asAttempt);
  const lines = attempts.map(({ target, message }) => `  ${target}: ${message}`);
  const advice = 'Nothing was shared. Join again once they run with your keys, label and wire';
  const text = ['no join target could be contacted:', ...lines, advice];
  const errors = failures.map(({ error }) => error);
  const cause = new AggregateError(errors, 'every join target failed');
  return new GossipError('ERR_JOIN_FAILED', text, { cause, attempts });
}

function asAttempt({ target, error: { code, message } }: JoinFailure): JoinAttempt {
  return { target, code, message };
}

/** Milliseconds that the other targets have after the first member has answered. */
const GRACE_MS = 1_000;
const SLOT_COUNT = 8;
const FIRST_SLOTS = 3;
const NARROW_MS = 250;
const SLOT_TIMEOUT_MS = 1_000;
