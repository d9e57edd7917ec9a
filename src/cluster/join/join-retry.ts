import type { Address, Timer } from '../../runtime/index.ts';
import { formatAddress, randomFraction } from '../../runtime/index.ts';
import { commonPort, withoutMembers } from '../../memberlist/index.ts';
import type { PushPullCallback } from '../../memberlist/index.ts';
import { parseJoinTarget } from './join-targets.ts';
import type { JoinContext } from './join.ts';
import { Joiner } from './join.ts';
import { isOwnAddress } from './own-host.ts';

/** Exchanges member lists with an address. @returns a function that cancels it */
type Exchange = (to: Address, done: PushPullCallback) => () => void;

/**
 * Contacts the unreachable seeds again after a `join` has failed, because they are often just starting. It does so too
 * after this node has believed closed ports: they may hide members that a rollout will stop before the periodic check.
 *
 * The first retry comes after a second, and each pause is 1.5 times the one before. The retries end when a seed
 * answers, or when the pause reaches `rejoin.bootstrapIntervalMs`, where the periodic check of the seeds takes over.
 *
 * Another `join` of the same seeds continues the backoff. So a program's own loop of joins does not multiply the retries.
 */
export class JoinRetry {
  readonly #context: JoinContext;
  readonly #exchange: Exchange;
  /** The running retries. They may overlap, so that a silent seed does not delay the retries of the others. */
  readonly #rounds = new Set<Joiner>();
  /** The latest join. Only its failure starts retries. */
  #latest: Joiner | null = null;
  /** The seeds of the latest join, as one string. The backoff starts again when they change. */
  #seeds = '';
  #retryCount = 0;
  #timer: Timer | null = null;

  constructor(context: JoinContext, exchange: Exchange) {
    this.#context = context;
    this.#exchange = exchange;
  }

  /** Suspends the retries while a join runs. Call it once the join's targets are the seeds. */
  joinStarted(join: Joiner): void {
    this.#cancel();
    this.#latest = join;
    const seeds = this.#context.seeds.targets
      .map((target) => formatAddress(parseJoinTarget(target, commonPort(this.#context))))
      .sort()
      .join();
    if (seeds !== this.#seeds) this.#retryCount = 0;
    this.#seeds = seeds;
  }

  /**
   * Starts the retries if the latest join has failed, and otherwise ends them.
   *
   * @param hasFailed - false if the join has succeeded, or its caller has aborted it
   */
  joinEnded(join: Joiner, hasFailed: boolean): void {
    if (join !== this.#latest) return;
    if (hasFailed) this.#schedule();
    else this.end();
  }

  /** Starts the retries anew if a seed without a member has closed ports. */
  doubtClosedPorts(): void {
    const { seeds, table } = this.#context;
    if (withoutMembers(table, seeds.closedSeeds()).length === 0) return;
    this.end();
    this.#schedule();
  }

  /** Ends the retries. A join that is still running will start none. */
  end(): void {
    this.#cancel();
    this.#latest = null;
    this.#retryCount = 0;
  }

  #cancel(): void {
    this.#timer?.cancel();
    for (const round of this.#rounds) round.abandon();
    this.#rounds.clear();
  }

  #schedule(): void {
    const { config, ports } = this.#context;
    const { bootstrapIntervalMs } = config.rejoin;
    const pauseMs = FIRST_PAUSE_MS * GROWTH ** this.#retryCount;
    if (bootstrapIntervalMs === false || pauseMs >= bootstrapIntervalMs) {
      this.#retryCount = 0;
      return;
    }
    const jitter = this.#retryCount === 0 ? 0 : MAX_JITTER * randomFraction(ports.random);
    this.#timer = ports.clock.schedule(pauseMs * (1 - jitter), () => this.#retry());
  }

  #retry(): void {
    const { seeds, table } = this.#context;
    const targets = seeds.targets.filter((target) => !seeds.hasTurnedUsAway(target));
    if (targets.length === 0) return this.end();
    const round: Joiner = new Joiner(this.#context, targets, {
      isPartial: targets.length < seeds.targets.length,
      choose: (endpoints) => withoutMembers(table, endpoints),
      isWanted: (to) => !seeds.isContacting(to) && !isOwnAddress(this.#context, to),
      exchange: this.#exchange,
      done: (contacted) => {
        this.#rounds.delete(round);
        if (contacted > 0) this.end();
      },
    });
    this.#rounds.add(round);
    this.#retryCount += 1;
    this.#schedule();
    round.run();
  }
}

const FIRST_PAUSE_MS = 1_000;
const GROWTH = 1.5;
/** Later pauses are shortened by up to this fraction, so that nodes that started together drift apart. */
const MAX_JITTER = 0.25;
