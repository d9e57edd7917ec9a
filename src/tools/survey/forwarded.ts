import type { ListedNode, MemberQueries, NodeLine, PingLine } from '../../cluster/index.ts';
import type { AnswerLine } from '../../memberlist/index.ts';
import { listedNode } from '../../cluster/index.ts';
import type { Address } from '../../runtime/index.ts';
import { sameAddress } from '../../runtime/index.ts';
import { collect } from './asking.ts';
import { listOf, number, optional, shape, text } from './fields.ts';
import { canAnswer, isPresent } from './surveyed.ts';

/*
 * A port forward or an SSH tunnel leads to one member, over TCP only. That member then makes every call to the others,
 * so the survey and the commands see the cluster as it looks from there.
 */

/**
 * Returns a client that goes through the first seed, if this machine reaches no member at its own address.
 *
 * @param nodes - the first seed's list
 * @returns null if there is no need, or if the seed cannot forward
 */
export async function throughSeed(
  client: MemberQueries,
  seeds: readonly [Address, ...Address[]],
  nodes: readonly ListedNode[],
): Promise<MemberQueries | null> {
  if (nodes.some((node) => sameAddress(node, seeds[0]))) return null;
  const peers = nodes
    .filter((node) => isPresent(node) && canAnswer(node))
    .slice(0, TRIED_MEMBERS)
    .map(({ name, host, port }) => ({ name, address: { host, port } }));
  const [first] = peers;
  if (first === undefined) return null;
  const tries = peers.map(async (peer) => {
    if ((await client.streamPing(peer, REACH_MS)) !== 'answered') throw new Error('out of reach');
  });
  const isInside = await Promise.any(tries).then(
    () => true,
    () => false,
  );
  if (isInside) return null;
  const forwarded = new Forwarded(client, seeds);
  return collect(forwarded.call('ping', first, REACH_MS)).then(
    () => forwarded,
    () => null,
  );
}

type Peer = Parameters<MemberQueries['ping']>[0];
type Extras = Parameters<MemberQueries['ask']>[3];

class Forwarded implements MemberQueries {
  readonly #client: MemberQueries;
  readonly #seeds: readonly [Address, ...Address[]];
  readonly #waiting: (() => void)[] = [];
  #openCalls = 0;

  constructor(client: MemberQueries, seeds: readonly [Address, ...Address[]]) {
    this.#client = client;
    this.#seeds = seeds;
  }

  async members(at: Address): Promise<readonly ListedNode[]> {
    if (this.#isSeed(at)) return this.#client.members(at);
    const lines = await collect(this.call('members', { name: '', address: at }, LIST_MS));
    return lines.map(readNode).map(({ state, metadata, ...node }) => {
      const known = STATES.find((each) => each === state) ?? 'dead';
      return listedNode({ ...node, state: known, metadata: Uint8Array.from(metadata) });
    });
  }

  async ping(peer: Peer, timeoutMs: number): Promise<number | null> {
    if (this.#isSeed(peer.address)) return null;
    const [line] = await collect<PingLine>(this.call('ping', peer, timeoutMs)).catch(() => []);
    return optional(number)(line?.roundTripMs);
  }

  async streamPing(peer: Peer, timeoutMs: number): ReturnType<MemberQueries['streamPing']> {
    if (this.#isSeed(peer.address)) return this.#client.streamPing(peer, timeoutMs);
    const [line] = await collect<PingLine>(this.call('streamPing', peer, timeoutMs)).catch(
      () => [],
    );
    return PRESENCES.find((each) => each === line?.presence) ?? 'silent';
  }

  ask(...[at, query, timeoutMs = ANSWER_MS, extras]: Parameters<MemberQueries['ask']>): Lines {
    if (this.#isSeed(at)) return this.#client.ask(at, query, timeoutMs, extras);
    return this.call('ask', { name: '', address: at }, timeoutMs, extras, query);
  }

  now(): number {
    return this.#client.now();
  }

  async pause(ms: number): Promise<void> {
    return this.#client.pause(ms);
  }

  /** Has the seed make one call. It answers few queries at once, so the others wait here. */
  async *call(
    call: keyof MemberQueries,
    { name, address }: Peer,
    timeoutMs: number | null,
    extras?: Extras,
    query?: object,
  ): Lines {
    if (this.#openCalls < MAX_OPEN_CALLS) this.#openCalls += 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      const asked = { ask: 'forward', call, name, ...address, timeoutMs, query };
      const limitMs = timeoutMs === null ? null : timeoutMs + TUNNEL_MS;
      yield* this.#client.ask(this.#seeds[0], asked, limitMs, extras);
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#openCalls -= 1;
      else next();
    }
  }

  #isSeed(at: Address): boolean {
    return this.#seeds.some((seed) => sameAddress(seed, at));
  }
}

type Lines = AsyncGenerator<AnswerLine, void>;

const readNode = shape<NodeLine>({
  name: text,
  host: text,
  port: number,
  state: text,
  metadata: listOf(number),
});
const STATES = ['alive', 'suspect', 'dead', 'left'] as const;
const PRESENCES = ['answered', 'refused', 'foreign'] as const;
const TRIED_MEMBERS = 3;
const REACH_MS = 1_000;
const LIST_MS = 10_000;
const ANSWER_MS = 60_000;
/** Allows for the way to the seed and back. */
const TUNNEL_MS = 3_000;
/** A member answers 16 queries at once, and a call to the seed itself counts twice. */
const MAX_OPEN_CALLS = 6;
