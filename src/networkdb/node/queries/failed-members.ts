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
 * Majorities use only the first rule, since a mistake there loses writes.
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

type Context = Uses<'clock' | 'localName' | 'nodes' | 'replica'>;

/** The failed members that this node remembers. */
export class FailedMembers {
  readonly #state: Context;
  /** By name, oldest first. */
  readonly #failures = new Map<string, { address: string; at: number; isReplaced: boolean }>();
  /** The latest newcomers that have replaced nobody yet, oldest first. */
  #spare: { readonly name: string; readonly at: number }[];

  constructor(state: Context) {
    this.#state = state;
    this.#spare = [{ name: state.localName, at: state.clock.now() }];
  }

  joined(member: Member): void {
    // A member that returns after it was replaced is one more, like a newcomer.
    const own = this.#failures.get(member.name);
    this.#failures.delete(member.name);
    if (own?.isReplaced === false) return;
    const open = [...this.#failures].filter(([, { isReplaced }]) => !isReplaced);
    const [, failure] =
      open.find(([, { address }]) => address === formatAddress(member)) ??
      open.findLast(([name]) => this.#state.nodes.isFailed(name)) ??
      [];
    if (failure !== undefined) failure.isReplaced = true;
    else this.#spare.push({ name: member.name, at: this.#state.clock.now() });
    if (this.#spare.length > MAX_SPARE) this.#spare.shift();
  }

  /** A member that leaves uses up its successor too. */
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
    this.#spare = spare.filter(({ name }) => name !== successor?.name);
    if (!hasFailed) return;
    const isReplaced = successor !== undefined;
    this.#failures.delete(member.name);
    this.#failures.set(member.name, { address: formatAddress(member), at, isReplaced });
    const [oldest = ''] = this.#failures.keys();
    if (this.#failures.size > MAX_FAILURES) this.#failures.delete(oldest);
  }

  /** Those that nobody has replaced first, then the latest first. */
  list(): readonly FailedMember[] {
    const now = this.#state.clock.now();
    return [...this.#failures]
      .filter(([name]) => this.#state.nodes.isFailed(name))
      .map(([name, { at, ...failure }]) => {
        const { hostname, tags } = profileOf(this.#state.nodes.get(name)?.metadata ?? NO_BYTES);
        return { name, hostname, tags, ...failure, agoMs: Math.round(now - at) };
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
}

/** How long before a failure its replacement may have arrived. */
const SURGE_MS = 120_000;
/** How much later than the failed member such a replacement must have started. */
const GENERATION_MS = 60_000;
const MAX_SPARE = 100;
const MAX_FAILURES = 1_000;
