import type { Presence, PresenceEntry } from '../../networkdb/index.ts';

/*
 * While an agent moves, two gateways have a presence entry for it. The newer entry wins.
 */

/** The presence state that a gateway publishes for an agent. */
export interface AgentRecord<State> {
  readonly session: string;
  readonly dial: number;
  /** When the agent came up, in milliseconds since 1970. */
  readonly since: number;
  readonly state?: State;
}

/** One agent. */
export interface AgentInfo<State = unknown> {
  readonly id: string;
  /** `unknown`: its gateway is gone and it has not reconnected yet. Only `watch` reports `down`. */
  readonly status: 'up' | 'unknown' | 'down';
  /** Name of the member that it is, or last was, connected to. */
  readonly gateway: string;
  /** When the agent came up, in milliseconds since 1970. */
  readonly since: number;
  readonly state: State | undefined;
}

/** All agents of the cluster, one per id. The list is eventually consistent. */
export class Agents<State = unknown> {
  readonly #presence: Presence<AgentRecord<State>>;

  /** @internal */
  constructor(presence: Presence<AgentRecord<State>>) {
    this.#presence = presence;
  }

  /** Returns the agents that are up or unknown. @throws StateError `ERR_CLOSED` */
  list(): readonly AgentInfo<State>[] {
    const newest = new Map<string, PresenceEntry<AgentRecord<State>>>();
    for (const entry of this.#presence.entries()) {
      const known = newest.get(entry.id);
      if (known === undefined || isNewer(entry, known)) newest.set(entry.id, entry);
    }
    return [...newest.values()].map(infoOf);
  }

  /** Returns an agent that is up or unknown. @throws StateError `ERR_CLOSED` */
  get(id: string): AgentInfo<State> | undefined {
    const [first, ...others] = this.#presence.entries({ id });
    if (first === undefined) return undefined;
    return infoOf(others.reduce((newest, each) => (isNewer(each, newest) ? each : newest), first));
  }

  /**
   * Yields the current agents, then every change. A `down` agent is yielded once, with its last state.
   *
   * @throws StateError `ERR_ARGUMENT_INVALID`, `ERR_CLOSED`; the signal's reason
   */
  async *watch(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncGenerator<AgentInfo<State>, void, undefined> {
    const reported = new Map<string, AgentInfo<State>>();
    for await (const { joins, updates, leaves } of this.#presence.watch(options)) {
      for (const id of new Set([...joins, ...updates, ...leaves].map((entry) => entry.id))) {
        const previous = reported.get(id);
        const now = this.get(id);
        if (now !== undefined) {
          reported.set(id, now);
          if (previous === undefined || !isSame(previous, now)) yield now;
        } else if (previous !== undefined) {
          reported.delete(id);
          yield Object.freeze({ ...previous, status: 'down' });
        }
      }
    }
  }
}

/** Compares by status, then by connection count within a session, or by write time across sessions. */
export function isNewer<State>(
  one: PresenceEntry<AgentRecord<State>>,
  other: PresenceEntry<AgentRecord<State>>,
): boolean {
  if (one.status !== other.status) return one.status === 'up';
  if (one.state.session === other.state.session) return one.state.dial > other.state.dial;
  return one.time > other.time || (one.time === other.time && one.member > other.member);
}

function infoOf<State>(entry: PresenceEntry<AgentRecord<State>>): AgentInfo<State> {
  const { id, status, member: gateway, state: record } = entry;
  return Object.freeze({ id, status, gateway, since: record.since, state: record.state });
}

function isSame<State>(one: AgentInfo<State>, other: AgentInfo<State>): boolean {
  const isUnmoved = one.status === other.status && one.gateway === other.gateway;
  return isUnmoved && JSON.stringify(one.state) === JSON.stringify(other.state);
}
