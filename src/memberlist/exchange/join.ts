import type { Address, Timer } from '../../runtime/index.ts';
import {
  formatAddress,
  GossipError,
  isLocalScope,
  randomFraction,
  sameAddress,
  StateError,
  TimeoutError,
} from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import { commonPort } from '../member-context.ts';
import type { JoinTarget } from './join-targets.ts';
import {
  joinTargetName,
  namesNode,
  parseJoinTarget,
  resolveJoinTarget,
  shownTarget,
} from './join-targets.ts';
import type { PushPull, PushPullCallback } from './push-pull.ts';
import type { Task } from './task-pool.ts';
import { TaskPool } from './task-pool.ts';

/** Why one target could not be joined. */
export interface JoinAttempt {
  readonly target: string;
  readonly code: string;
  readonly message: string;
}

/** The callbacks that a {@link Joiner} uses. */
interface JoinerHooks {
  /** Runs a full push/pull with an address. @returns a function that cancels it without calling `done` */
  readonly exchange: (to: Address, done: PushPullCallback) => () => void;
  /** Selects which of a target's addresses to contact. The default is all of them. */
  readonly choose?: (endpoints: readonly Address[]) => readonly Address[];
  /** Called once: how many answered, and why the others did not. */
  readonly done: (contacted: number, failures: readonly JoinFailure[]) => void;
}

/** An address that did not answer, or a host name that did not resolve. */
interface JoinFailure {
  /** The target as the caller wrote it. */
  readonly target: string;
  readonly error: GossipError;
  /** Whether the target is this node, in which case the failure does not matter. */
  readonly isOurs: boolean;
}

/** One address that is being contacted. */
interface Contact {
  readonly target: JoinTarget;
  readonly to: Address;
  cancel: () => void;
}

/**
 * Contacts all addresses of the targets concurrently, and counts those that answer.
 *
 * One answer is enough to join. The other targets then get {@link GRACE_MS} more, because they may belong
 * to a separate cluster. Without that cap, a dead target would delay the caller for ten seconds.
 *
 * A busy target is retried with jittered backoff. When a whole cluster starts at once, its seeds
 * reject all but the first hundred or so nodes.
 */
export class Joiner {
  readonly #context: MemberContext;
  readonly #hooks: JoinerHooks;
  readonly #targets: readonly JoinTarget[];
  readonly #tasks: TaskPool;
  readonly #open = new Set<Contact>();
  readonly #failures: JoinFailure[] = [];
  #grace: Timer | null = null;
  #contacted = 0;
  #isOver = false;

  /** @param targets - must already be validated */
  constructor(context: MemberContext, targets: readonly JoinTarget[], hooks: JoinerHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#targets = [...targets];
    this.#tasks = new TaskPool(context.ports.clock, () => {
      this.#finish();
    });
  }

  run(): void {
    if (this.#targets.length === 0) return this.#finish();
    this.#tasks.add(this.#targets.map((target) => this.#resolve(target)));
  }

  /** Stops; `done` is not called. */
  abandon(): void {
    this.#isOver = true;
    this.#grace?.cancel();
    this.#tasks.stop();
    for (const contact of this.#open) contact.cancel();
    this.#open.clear();
  }

  #resolve(target: JoinTarget): Task {
    const endpoint = parseJoinTarget(target, commonPort(this.#context));
    return (ended) => {
      resolveJoinTarget(this.#context.ports.resolver, endpoint, (error, endpoints) => {
        if (this.#isOver) return;
        if (error !== null) this.#failed(target, null, error);
        const chosen = this.#hooks.choose?.(endpoints) ?? endpoints;
        this.#tasks.add(chosen.map((to) => this.#contact(target, to)));
        ended();
      });
    };
  }

  #contact(target: JoinTarget, to: Address): Task {
    return (ended) => {
      const contact: Contact = { target, to, cancel: () => undefined };
      this.#open.add(contact);
      this.#ask(contact, 0, (error) => {
        this.#open.delete(contact);
        if (error === null) this.#answered(to);
        else this.#failed(target, to, error);
        ended();
      });
    };
  }

  #ask(contact: Contact, pauses: number, done: PushPullCallback): void {
    contact.cancel = this.#hooks.exchange(contact.to, (error) => {
      const pauseMs = BUSY_PAUSES_MS[pauses];
      const shouldRetry = error !== null && pauses < retriesAfter(error);
      if (!shouldRetry || pauseMs === undefined) return done(error);
      this.#context.counters.add('joins.retried');
      const { clock, random } = this.#context.ports;
      const timer = clock.schedule(pauseMs * (0.5 + randomFraction(random)), () => {
        this.#ask(contact, pauses + 1, done);
      });
      contact.cancel = () => {
        timer.cancel();
      };
    });
  }

  #answered(from: Address): void {
    this.#contacted += 1;
    const { clock } = this.#context.ports;
    if (this.#grace !== null || this.#isOurselves(from)) return;
    this.#grace = clock.schedule(GRACE_MS, () => {
      this.#finish();
    });
  }

  /** A node may be one of its own seeds. Reaching itself does not count as finding a peer. */
  #isOurselves(from: Address): boolean {
    const { local, table } = this.#context;
    return sameAddress(from, local.address) || table.memberCount() <= 1;
  }

  #failed(to: JoinTarget, address: Address | null, error: GossipError): void {
    const target = shownTarget(to, commonPort(this.#context));
    this.#context.ports.logger.debug(
      { target, code: error.code },
      'a join target was not contacted',
    );
    const isOurs = namesNode(to, this.#context.local.name) || isOwnAddress(this.#context, address);
    this.#failures.push({ target, error, isOurs });
  }

  #finish(): void {
    if (this.#isOver) return;
    for (const { target, to } of this.#open) {
      const text = `${formatAddress(to)} had not answered ${GRACE_MS} ms after another member`;
      this.#failed(target, to, new TimeoutError('ERR_TIMEOUT', text, { timeoutMs: GRACE_MS }));
    }
    this.abandon();
    this.#hooks.done(this.#contacted, this.#failures);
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
  context: MemberContext & { readonly pushPull: PushPull },
  targets: readonly JoinTarget[],
  done: (error: GossipError | null, contacted: number) => void,
): Joiner {
  checkJoinTargets(context, targets);
  return new Joiner(context, targets, {
    exchange: (to, answered) => context.pushPull.exchange(to, true, answered),
    done: (contacted, failures) => {
      if (contacted > 0) context.pushPull.followUp();
      done(joinError(context, contacted, failures), contacted);
    },
  });
}

function checkJoinTargets(context: MemberContext, targets: readonly JoinTarget[]): void {
  const given: unknown = targets;
  if (!Array.isArray(given)) {
    const text = 'join takes a list of targets, even for one';
    throw new StateError('ERR_ARGUMENT_INVALID', text, { targets: given });
  }
  for (const target of targets) {
    parseJoinTarget(target, commonPort(context));
    if (!context.config.requireNodeNames || joinTargetName(target) !== null) continue;
    const text = 'a join target must include the node name: name/host:port';
    throw new StateError('ERR_NODE_NAME_REQUIRED', text, { target });
  }
}

/** Returns an error if every target failed. If only some failed, warns about them. */
function joinError(
  context: MemberContext,
  contacted: number,
  failures: readonly JoinFailure[],
): GossipError | null {
  if (failures.length === 0) return null;
  if (contacted > 0) {
    const attempts = failures.filter(({ isOurs }) => !isOurs).map(asAttempt);
    if (attempts.length > 0) context.warn.joinPartial(attempts);
    return null;
  }
  const attempts = failures.map(asAttempt);
  const lines = attempts.map(({ target, message }) => `  ${target}: ${message}`);
  const text = ['no join target could be contacted:', ...lines];
  const errors = failures.map(({ error }) => error);
  const cause = new AggregateError(errors, 'every join target failed');
  return new GossipError('ERR_JOIN_FAILED', text, { cause, attempts });
}

function asAttempt({ target, error: { code, message } }: JoinFailure): JoinAttempt {
  return { target, code, message };
}

/** Whether an address is this node's. Includes loopback, to which `/etc/hosts` often maps the host name. */
function isOwnAddress({ local, ports }: MemberContext, address: Address | null): boolean {
  const { host, port } = local.address;
  if (address === null || address.port !== port) return false;
  if (address.host === host) return true;
  // On loopback each member has an address of its own.
  if (isLocalScope(host)) return false;
  const isOwnInterface = ports.transport
    .interfaceAddresses()
    .some((each) => each.host === address.host);
  return isOwnInterface || isLocalScope(address.host);
}

/**
 * Returns how many times to retry. A peer at its stream limit resets the connection, but so does a Go
 * node with a different label. A reset therefore gets fewer retries than an explicit "busy".
 */
function retriesAfter({ code, fields }: GossipError): number {
  if (fields['reason'] === 'busy') return BUSY_PAUSES_MS.length;
  const isDropped = code === 'ERR_STREAM_CLOSED' && fields['reason'] === 'reset';
  return isDropped ? MAX_RETRIES_AFTER_RESET : 0;
}

/** Milliseconds that the other targets have after the first member has answered. */
const GRACE_MS = 1_000;
const MAX_RETRIES_AFTER_RESET = 4;
/** Mean delays between retries of a busy target. Each is jittered by up to 50% either way. */
const BUSY_PAUSES_MS = [200, 400, 800, 1_600, 3_200, 3_200, 3_200];
