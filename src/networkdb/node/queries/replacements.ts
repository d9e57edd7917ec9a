/*
 * Finds the replacement of a member among those that arrived before this node knew it was gone. That is the usual
 * order: a failure takes seconds to detect, and many deploys start the new process first.
 *
 * A recent newcomer can replace a member if it has taken over that member's address, or if it started later and
 *
 * - followed it: it arrived after this node last heard from the member; or
 * - relieved it: the two ran side by side for less time than the member had run before, or that was over a minute.
 *
 * Members that started together do neither, so the loss of one of them is reported.
 *
 * A node that has just joined does not know whom the others replaced, and takes too many for replacements. `status` and the alert
 * therefore report a failure if any member does.
 *
 * Counting members would be simpler, but cannot tell a deploy that starts new processes first from a cluster that has grown.
 */

/** How long before a member is gone its replacement may have arrived. */
const SURGE_MS = 120_000;
/** Members whose starts are closer than this have started together. */
const TOGETHER_MS = 5_000;
/** A member that started this much later than another is of a new generation, however long both have run. */
const GENERATION_MS = 60_000;
/** How long a successor may run beside a member that a deploy has just brought, which more probably crashed. */
const PROMPT_MS = 3_000;
/** A leave that finds no successor for this long was a scale-down. */
export const SCALE_DOWN_MS = 60_000;
const MAX_NEWCOMERS = 256;

/** One run of a member. */
export interface Run {
  readonly name: string;
  readonly address: string;
  /** By its own date, or null if it does not say. */
  readonly startedAt: number | null;
}

/** What a member leaves behind when it fails or leaves. */
export interface Place extends Run {
  readonly hostname: string;
  readonly hasFailed: boolean;
  /** The latest time at which the member is taken to have run. */
  readonly heardAt: number;
  /** When this node learnt that the member was gone. */
  readonly at: number;
  /** Whether clearly older members have been replaced lately. Set by `fill`. */
  isOfDeploy?: boolean;
  isReplaced: boolean;
}

interface Newcomer extends Run {
  readonly arrivedAt: number;
  /** The place that it has taken. */
  place: Place | null;
  isGone: boolean;
}

/** The members that have arrived lately, and whom each has replaced. */
export class Newcomers {
  /** The latest start first. */
  #recent: Newcomer[] = [];
  /** This node. */
  #local: Omit<Newcomer, 'place' | 'isGone'> | null = null;

  /**
   * The first run must be that of this node. A member that started before it counts as having arrived at its start.
   *
   * @param place - an open one that it takes at once
   */
  add(run: Run, now: number, place: Place | undefined): void {
    this.#dropOlder(now);
    const local = (this.#local ??= { ...run, arrivedAt: now });
    const leadMs = leadOf(run, local);
    const arrivedAt = leadMs > 0 ? local.arrivedAt - leadMs : now;
    const newcomer: Newcomer = { ...run, arrivedAt, place: null, isGone: false };
    if (place !== undefined) take(newcomer, place);
    const at = this.#recent.findIndex((other) => (other.startedAt ?? 0) <= (run.startedAt ?? 0));
    this.#recent.splice(at < 0 ? this.#recent.length : at, 0, newcomer);
    this.#recent.length = Math.min(this.#recent.length, MAX_NEWCOMERS);
  }

  /** Gives a new place to a newcomer that can replace its member, if there is one. */
  fill(place: Place): void {
    this.#dropOlder(place.at);
    for (const one of this.#recent) one.isGone ||= one.name === place.name;
    place.isOfDeploy = this.#recent.some((one) => one.place && mayBeLater(place, one.place));
    // A leave takes its successor back from a failure. A deploy that starts new processes first would otherwise hide that.
    const successor = this.#recent.find((one) => isNearer(one, place) && canReplace(one, place));
    const open = successor?.place ?? place;
    if (successor !== undefined) take(successor, place);
    open.isReplaced = false;
    this.#fill(open, new Set(successor && [successor]));
  }

  /** Forgets a newcomer that has left before it replaced anybody. @returns whether the member was one */
  dropSpare(name: string, now: number): boolean {
    this.#dropOlder(now);
    const { length } = this.#recent;
    this.#recent = this.#recent.filter((one) => one.name !== name || one.place !== null);
    return this.#recent.length < length;
  }

  /** Frees the newcomer that has taken the place of a member which turned out to run. @returns it, if it is recent */
  withdraw(place: Place): Run | undefined {
    const newcomer = this.#recent.find((one) => one.place === place);
    this.#recent = this.#recent.filter((one) => one !== newcomer);
    return newcomer;
  }

  /**
   * Failures are detected in any order, so the only newcomer that fits may have been given to another member. It
   * changes places if that member can be replaced without it.
   */
  #fill(place: Place, tried: Set<Newcomer>): boolean {
    const fitting = this.#recent.filter((one) => !tried.has(one) && canReplace(one, place));
    const spare = fitting.filter((one) => one.place === null || isAfterScaleDown(one, place));
    const canMove = (one: Newcomer): boolean =>
      one.place !== null && !tried.has(one) && this.#fill(one.place, tried.add(one));
    const successor =
      spare.find(({ address }) => address === place.address) ?? spare[0] ?? fitting.find(canMove);
    if (successor !== undefined) take(successor, place);
    return successor !== undefined;
  }

  #dropOlder(now: number): void {
    this.#recent = this.#recent.filter(({ arrivedAt }) => now - arrivedAt < SURGE_MS);
  }
}

/** Whether a run began clearly after another. One that does not say when it began may have. */
export function mayBeLater(run: Run, other: Pick<Run, 'startedAt'>): boolean {
  return !(leadOf(other, run) < TOGETHER_MS);
}

function take(newcomer: Newcomer, place: Place): void {
  newcomer.place = place;
  place.isReplaced = true;
}

function canReplace(newcomer: Newcomer, place: Place): boolean {
  if (newcomer.name === place.name) return false;
  if (newcomer.address === place.address) return !(leadOf(newcomer, place) > 0);
  if (newcomer.arrivedAt > place.at) return true;
  if (hasFollowed(newcomer, place)) return true;
  // It may have replaced a member that this node never met, and can no longer say so.
  if (newcomer.isGone) return false;
  // A leave is never reported, and one that stayed open would take the replacement of a later failure.
  if (!place.hasFailed) return mayBeLater(newcomer, place);
  const [leadMs, besideMs] = [leadOf(place, newcomer), place.heardAt - newcomer.arrivedAt];
  if (leadMs > GENERATION_MS) return true;
  return leadMs >= TOGETHER_MS && besideMs < (place.isOfDeploy === true ? PROMPT_MS : leadMs);
}

/** Whether a newcomer that has replaced a failed member elsewhere arrived nearer to this leave than to that failure. */
function isNearer({ address, arrivedAt, place }: Newcomer, leave: Place): boolean {
  if (leave.hasFailed || place?.hasFailed !== true || place.address === address) return false;
  return leave.at - arrivedAt < arrivedAt - place.at;
}

/** Whether a newcomer has only taken the place of a scale-down, and arrived nearer to this departure than to that one. */
function isAfterScaleDown({ arrivedAt, place }: Newcomer, { at }: Place): boolean {
  return (
    place?.hasFailed === false && arrivedAt - place.at > Math.max(SCALE_DOWN_MS, at - arrivedAt)
  );
}

function hasFollowed(newcomer: Newcomer, place: Place): boolean {
  return newcomer.arrivedAt > place.heardAt && leadOf(place, newcomer) > 0;
}

/** How long before the second run the first began. NaN if either does not say. */
function leadOf(first: Pick<Run, 'startedAt'>, second: Pick<Run, 'startedAt'>): number {
  return (second.startedAt ?? NaN) - (first.startedAt ?? NaN);
}
