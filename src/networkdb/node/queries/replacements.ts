/*
 * Finds the replacement of a departed member among the newcomers, the members that have arrived recently. The
 * replacement usually arrives before this node knows that the member is gone: a failure takes seconds to detect, and
 * many deploys start the new process first.
 *
 * A recent newcomer can replace a member if it has taken over that member's address, or if it started later and
 *
 * - followed the member: it arrived after this node last heard from the member; or
 * - relieved the member: the two ran side by side for less time than the member had run before the newcomer started.
 *   If the member had run for over a minute by then, any overlap is accepted.
 *
 * Members that started together meet neither condition, so the loss of one of them is reported.
 *
 * A node that has just joined does not know whom the other members have already replaced, so it counts too many of them
 * as replacements. `status` and the alert therefore report a failure if any one member reports it.
 *
 * Counting members would be simpler, but cannot tell a deploy that starts new processes first from a cluster that has
 * grown.
 *
 * The result can be wrong in both directions. A crash that was replaced stays reported if the cluster scales down
 * within a minute or two of it, or if the replacement arrived more than `SURGE_MS` earlier. A real loss can go
 * unreported within `SURGE_MS` of a scale-up or a deploy, when a reloaded worker takes the failed one's port, or once
 * every member that saw the loss has restarted. If one of several failed members is replaced, the wrong one may be
 * named.
 */

/** A newcomer can replace a member only if it arrived less than this long before the member was gone. */
const SURGE_MS = 120_000;
/** Members whose starts are closer than this have started together. */
const TOGETHER_MS = 5_000;
/** A member that started this much later than another is of a new generation, however long both have run. */
const GENERATION_MS = 60_000;
/**
 * The longest overlap between a newcomer and a failed member that it relieves, if a deploy has only just started that
 * member. After a longer overlap, both more probably belong to the deploy, and the member has crashed.
 */
const PROMPT_MS = 3_000;
/** If no newcomer replaces a member within this time after it has left, the leave counts as a scale-down. */
export const SCALE_DOWN_MS = 60_000;
const MAX_NEWCOMERS = 256;

/** One process of a member, from its start to its end. */
export interface Run {
  readonly name: string;
  readonly address: string;
  /** When the process started, by its own clock. Null if it does not announce that. */
  readonly startedAt: number | null;
}

/** The failure or leave of a member, which a new member may make up for. */
export interface Departure extends Run {
  readonly hostname: string;
  readonly hasFailed: boolean;
  /** The latest time at which this node believes that the member was still alive. */
  readonly heardAt: number;
  /** When this node learnt that the member was gone. */
  readonly at: number;
  /**
   * Whether this member seems to have been started by a deploy, because members that are clearly older were replaced
   * recently. Set by `fill`.
   */
  isOfDeploy?: boolean;
  isReplaced: boolean;
}

interface Newcomer extends Run {
  readonly arrivedAt: number;
  /** The departed member that it has replaced. */
  departure: Departure | null;
  isGone: boolean;
}

/** The members that have arrived lately, and whom each has replaced. */
export class Replacements {
  /** The newcomers, sorted by start time with the latest first. */
  #recent: Newcomer[] = [];
  /** This node's own process, and when it arrived. */
  #local: Omit<Newcomer, 'departure' | 'isGone'> | null = null;

  /**
   * Records a newcomer. The first call must be for this node itself. A member that started before this node counts as
   * having arrived when it started, and not when this node learnt of it.
   *
   * @param departure - an unreplaced member, which the new one replaces at once
   */
  add(run: Run, now: number, departure: Departure | undefined): void {
    this.#dropOlder(now);
    const local = (this.#local ??= { ...run, arrivedAt: now });
    const leadMs = leadOf(run, local);
    const arrivedAt = leadMs > 0 ? local.arrivedAt - leadMs : now;
    // Avoid a spread: V8 would give each object its own shape, which is larger than the object and slow to read.
    const { address, name, startedAt } = run;
    const newcomer = { name, address, startedAt, arrivedAt, departure: null, isGone: false };
    if (departure !== undefined) take(newcomer, departure);
    const at = this.#recent.findIndex((other) => (other.startedAt ?? 0) <= (run.startedAt ?? 0));
    this.#recent.splice(at < 0 ? this.#recent.length : at, 0, newcomer);
    this.#recent.length = Math.min(this.#recent.length, MAX_NEWCOMERS);
  }

  /** Records a departure, and matches it with a recent newcomer that can replace the member, if there is one. */
  fill(departure: Departure): void {
    this.#dropOlder(departure.at);
    for (const one of this.#recent) one.isGone ||= one.name === departure.name;
    departure.isOfDeploy = this.#recent.some(
      (one) => one.departure && mayBeLater(departure, one.departure),
    );
    // If this member's successor was matched with a failure, match it with this leave instead. Otherwise a deploy that
    // starts new processes first would hide the failure.
    const successor = this.#recent.find(
      (one) => matchesLeaveBetter(one, departure) && canReplace(one, departure),
    );
    const open = successor?.departure ?? departure;
    if (successor !== undefined) take(successor, departure);
    open.isReplaced = false;
    this.#fill(open, new Set(successor && [successor]));
  }

  /**
   * Forgets a newcomer that has left before it replaced anybody. @returns whether there was such a newcomer of this
   * name
   */
  dropSpare(name: string, now: number): boolean {
    this.#dropOlder(now);
    const { length } = this.#recent;
    this.#recent = this.#recent.filter((one) => one.name !== name || one.departure !== null);
    return this.#recent.length < length;
  }

  /**
   * Call this when a member that counted as replaced turns out to be running. Removes the newcomer that was matched
   * with it, so that the caller can match that newcomer again.
   *
   * @returns the newcomer, or undefined if it is no longer among the recent ones
   */
  withdraw(departure: Departure): Run | undefined {
    const newcomer = this.#recent.find((one) => one.departure === departure);
    this.#recent = this.#recent.filter((one) => one !== newcomer);
    return newcomer;
  }

  /**
   * Matches a departure with a newcomer, and returns whether that succeeded. Failures are detected in any order, so the
   * only newcomer that fits may already be matched with another member. It is reassigned if another newcomer can
   * replace that member, as along an augmenting path in a bipartite matching.
   */
  #fill(departure: Departure, tried: Set<Newcomer>): boolean {
    const fitting = this.#recent.filter((one) => !tried.has(one) && canReplace(one, departure));
    const spare = fitting.filter(
      (one) => one.departure === null || isAfterScaleDown(one, departure),
    );
    const canMove = (one: Newcomer): boolean =>
      one.departure !== null && !tried.has(one) && this.#fill(one.departure, tried.add(one));
    const successor =
      spare.find(({ address }) => address === departure.address) ??
      spare[0] ??
      fitting.find(canMove);
    if (successor !== undefined) take(successor, departure);
    return successor !== undefined;
  }

  #dropOlder(now: number): void {
    this.#recent = this.#recent.filter(({ arrivedAt }) => now - arrivedAt < SURGE_MS);
  }
}

/** Whether `run` started clearly later than `other`. Also true if either start time is unknown. */
export function mayBeLater(run: Run, other: Pick<Run, 'startedAt'>): boolean {
  return !(leadOf(other, run) < TOGETHER_MS);
}

function take(newcomer: Newcomer, departure: Departure): void {
  newcomer.departure = departure;
  departure.isReplaced = true;
}

function canReplace(newcomer: Newcomer, departure: Departure): boolean {
  if (newcomer.name === departure.name) return false;
  if (newcomer.address === departure.address) return !(leadOf(newcomer, departure) > 0);
  if (newcomer.arrivedAt > departure.at) return true;
  if (hasFollowed(newcomer, departure)) return true;
  // Do not count a newcomer that is gone itself. It may have been the replacement of a member that this node never
  // knew.
  if (newcomer.isGone) return false;
  // Use a looser test for a leave than for a failure. A wrong match of a leave hides no failure. But a leave that stays
  // unmatched would later be matched with a newcomer that really replaces a failed member.
  if (!departure.hasFailed) return mayBeLater(newcomer, departure);
  const [leadMs, besideMs] = [leadOf(departure, newcomer), departure.heardAt - newcomer.arrivedAt];
  if (leadMs > GENERATION_MS) return true;
  return leadMs >= TOGETHER_MS && besideMs < (departure.isOfDeploy === true ? PROMPT_MS : leadMs);
}

/**
 * Whether a newcomer should be matched with this leave, instead of the failure that it is matched with now. It should
 * if it arrived closer in time to the leave, and has not taken over the failed member's address.
 */
function matchesLeaveBetter(
  { address, arrivedAt, departure }: Newcomer,
  leave: Departure,
): boolean {
  if (leave.hasFailed || departure?.hasFailed !== true || departure.address === address)
    return false;
  return leave.at - arrivedAt < arrivedAt - departure.at;
}

/**
 * Whether a newcomer is free to replace this departure, although it is matched with a leave. It is if that leave was so
 * much earlier that it counts as a scale-down, and the newcomer arrived closer in time to this departure.
 */
function isAfterScaleDown({ arrivedAt, departure }: Newcomer, { at }: Departure): boolean {
  return (
    departure?.hasFailed === false &&
    arrivedAt - departure.at > Math.max(SCALE_DOWN_MS, at - arrivedAt)
  );
}

function hasFollowed(newcomer: Newcomer, departure: Departure): boolean {
  return newcomer.arrivedAt > departure.heardAt && leadOf(departure, newcomer) > 0;
}

/** How many milliseconds before `second` the process `first` started. NaN if either start time is unknown. */
function leadOf(first: Pick<Run, 'startedAt'>, second: Pick<Run, 'startedAt'>): number {
  return (second.startedAt ?? NaN) - (first.startedAt ?? NaN);
}
