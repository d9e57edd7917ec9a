import { NO_BYTES, profileOf, startOf } from '../../../codec/index.ts';
import type { Member } from '../../../memberlist/index.ts';
import { formatAddress } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * Tells which failed members still need an operator's attention. Each newcomer replaces one of them:
 *
 * - any newcomer that arrives after the failure, or
 * - one that arrived up to two minutes earlier and is clearly younger, because an orchestrator starts
 *   the new process first. Members that started together never replace each other.
 *
 * A newcomer may instead replace a member that has left, and then replaces no failed one. It replaces the member with
 * the same name, or else address, or else hostname. If none matches, a recent leave comes before a failure, because a
 * needless alert costs less than a hidden failure.
 *
 * Majorities do not use this list. `replication/flush/vacancies.ts` counts only newcomers that arrive after the
 * failure, since a mistake there loses writes.
 */

/** A member that failed, and has neither returned nor been forgotten. It is remembered for a day. */
export interface FailedMember {
  readonly name: string;
  /** `host:port` or `[v6]:port`. */
  readonly address: string;
  /** As it last announced them. */
  readonly hostname: string;
  readonly tags: Readonly<Record<string, string>>;
  /** Time since the failure. */
  readonly agoMs: number;
  /** Whether a new member has taken its place. */
  readonly isReplaced: boolean;
}

type Context = Uses<'clock' | 'localName' | 'nodes' | 'options' | 'replica'>;

/** The place of a member that has failed or left. */
interface Place {
  readonly address: string;
  readonly hostname: string;
  readonly at: number;
  isReplaced: boolean;
}

/** The failed members that this node remembers. */
export class FailedMembers {
  readonly #state: Context;
  /** By name, oldest first. */
  readonly #failures = new Map<string, Place>();
  readonly #leaves = new Map<string, Place>();
  /** The latest newcomers that have replaced nobody yet, oldest first. */
  #spare: { readonly name: string; readonly at: number }[];

  constructor(state: Context) {
    this.#state = state;
    this.#spare = [{ name: state.localName, at: state.clock.now() }];
  }

  joined(member: Member): void {
    // A failed member that returns after it was replaced is an extra member, so it may replace another, like a
    // newcomer.
    const own = this.#failures.get(member.name);
    this.#failures.delete(member.name);
    if (this.#leaves.delete(member.name) || own?.isReplaced === false) return;
    const place = this.#placeFor(member);
    if (place !== undefined) place.isReplaced = true;
    else this.#spare.push({ name: member.name, at: this.#state.clock.now() });
    if (this.#spare.length > MAX_SPARE) this.#spare.shift();
  }

  /**
   * Records that a member has failed or left, and looks for a recent newcomer that has replaced it. A member that
   * leaves takes such a newcomer too, so that the newcomer cannot also hide a later failure.
   */
  gone(member: Member): void {
    const { clock, nodes } = this.#state;
    const at = clock.now();
    const spare = this.#spare.filter((one) => one.name !== member.name && at - one.at < SURGE_MS);
    const hasFailed = nodes.isFailed(member.name);
    const since = hasFailed ? (startOf(member.metadata) ?? Infinity) : -Infinity;
    const [successor] = spare
      .map(({ name }) => ({ name, start: startOf(nodes.get(name)?.metadata ?? NO_BYTES) ?? 0 }))
      .filter(({ start }) => start > since + GENERATION_MS)
      .sort((a, b) => b.start - a.start);
    // A short-lived member that has replaced nobody, such as a job, leaves no place to fill.
    const isVisitor =
      !hasFailed && this.#spare.some((one) => one.name === member.name && at - one.at < SURGE_MS);
    this.#spare = spare.filter(({ name }) => name !== successor?.name);
    const places = hasFailed ? this.#failures : this.#leaves;
    const { hostname } = profileOf(member.metadata);
    const isReplaced = successor !== undefined || isVisitor;
    places.delete(member.name);
    places.set(member.name, { address: formatAddress(member), hostname, at, isReplaced });
    const [oldest = ''] = places.keys();
    if (places.size > MAX_PLACES) places.delete(oldest);
  }

  /** Those that nobody has replaced first, then the latest first. */
  list(): readonly FailedMember[] {
    const now = this.#state.clock.now();
    return [...this.#failures]
      .filter(([name]) => this.#state.nodes.isFailed(name))
      .map(([name, { address, at, isReplaced }]) => {
        const { hostname, tags } = profileOf(this.#state.nodes.get(name)?.metadata ?? NO_BYTES);
        return { name, hostname, tags, address, isReplaced, agoMs: Math.round(now - at) };
      })
      .sort((a, b) => Number(a.isReplaced) - Number(b.isReplaced) || a.agoMs - b.agoMs);
  }

  /** Treats a failed member as one that has left. @returns whether it was listed as failed */
  forget(name: string): boolean {
    const record = this.#state.nodes.get(name);
    if (record?.state !== 'failed') return false;
    this.#failures.delete(name);
    this.#state.replica.depart(record);
    return true;
  }

  /** The open place that a newcomer fills, if there is any. */
  #placeFor(member: Member): Place | undefined {
    const { clock, nodes, options } = this.#state;
    const [address, { hostname }] = [formatAddress(member), profileOf(member.metadata)];
    // A failed member's record changes to `left` once a new process, probably this newcomer, has taken its address. So
    // also include the failures at this address, or the newcomer would replace some other member.
    const failures = [...this.#failures]
      .filter(([name, place]) => nodes.isFailed(name) || place.address === address)
      .map(([, place]) => place);
    const leaves = [...this.#leaves].filter(([name]) => nodes.get(name)).map(([, place]) => place);
    const isRecent = ({ at }: Place): boolean => clock.now() - at < options.reapEntryMs;
    const open = [
      ...leaves.filter((it) => !isRecent(it)),
      ...failures,
      ...leaves.filter(isRecent),
    ].filter(({ isReplaced }) => !isReplaced);
    return (
      open.findLast((place) => place.address === address) ??
      open.findLast((place) => hostname !== '' && place.hostname === hostname) ??
      open.at(-1)
    );
  }
}

/** How long before a failure its replacement may have arrived. */
const SURGE_MS = 120_000;
/** How much later than the failed member such a replacement must have started. */
const GENERATION_MS = 60_000;
const MAX_SPARE = 100;
const MAX_PLACES = 1_000;
