import { ringKeyOf } from '../codec/index.ts';
import type { Address, Clock } from '../runtime/index.ts';
import { sameAddress, sleep } from '../runtime/index.ts';
import { MemberComponents } from './components.ts';
import {
  Inbound,
  RefusalNotices,
  resolveMemberlistConfig,
  resolvePorts,
  runtimeOf,
  sendRefusalNotice,
} from '../memberlist/index.ts';
import type { AnswerLine, MemberlistOptions, Query } from '../memberlist/index.ts';
import { askMember } from './queries/ask-member.ts';
import type { ListedNode } from './queries/member-list.ts';
import { fetchMemberList, listedNode } from './queries/member-list.ts';
import type { Presence } from './queries/presence-at.ts';
import { presenceAt } from './queries/presence-at.ts';

/** The target of a ping. An empty name matches any node at the address. */
type Peer = { readonly name: string; readonly address: Address };

/**
 * Asks members about themselves, as the command line does. The queries are listed in
 * `docs/internals/protocol.md`. Members answer whoever has the cluster's key or, without a key, whoever
 * connects over loopback.
 */
export type MemberQueries = Pick<
  QueryClient,
  'members' | 'ping' | 'streamPing' | 'ask' | 'now' | 'pause'
>;

/**
 * A client that talks to members without joining the cluster.
 *
 * It never announces itself, merges state or accepts streams, so no member has a record of it. The only
 * packets it handles are acks and key datagrams. Like a new member, it may start with an old key.
 */
export class QueryClient {
  readonly #parts: MemberComponents;

  /**
   * If this client shares the sockets and keys of a running member, returns that member's address. A standalone client,
   * such as the command line's, gets null.
   */
  readonly #here: () => Address | null;

  private constructor(parts: MemberComponents, here: () => Address | null = () => null) {
    this.#parts = parts;
    this.#here = here;
  }

  /**
   * Returns a client that uses the sockets and keys of a running member. Queries to that member itself need no
   * connection.
   *
   * @internal
   */
  static of(parts: MemberComponents): MemberQueries {
    return new QueryClient(parts, () => parts.local.address);
  }

  /**
   * Creates a client and binds a port for replies.
   *
   * @param options - member options: wire, keys, label, timeouts and runtime ports
   * @throws ConfigError, TransportError
   */
  static async open(options: MemberlistOptions): Promise<QueryClient> {
    const config = resolveMemberlistConfig(options);
    const ports = resolvePorts(runtimeOf(options), config.dns);
    const client = new QueryClient(
      new MemberComponents(
        config,
        { ...ports, clock: undated(ports.clock) },
        {
          hearsWarnings: () => true,
        },
      ),
    );
    await client.#listen();
    return client;
  }

  /**
   * Fetches a member's records, in all states.
   *
   * @throws GossipError if the request fails
   */
  async members(at: Address): Promise<readonly ListedNode[]> {
    if (!this.#isHere(at)) return fetchMemberList(this.#parts, at);
    return this.#parts.table.all().map(({ name, address, state, metadata }) => {
      return listedNode({ name, ...address, state, metadata });
    });
  }

  /** Returns the UDP round-trip time in milliseconds, or null on timeout. */
  async ping(peer: Peer, timeoutMs: number): Promise<number | null> {
    return new Promise((resolve) => this.#parts.pinger.ping(peer, timeoutMs, resolve));
  }

  /** Pings the member over a stream. `foreign` means that the process there has another key or label. */
  async streamPing(peer: Peer, timeoutMs: number): Promise<Presence> {
    return presenceAt(this.#parts.pinger, peer, timeoutMs);
  }

  /** Tells a member that this client sent the requests that it has just refused. @internal */
  async explainRefusals(at: Address): Promise<void> {
    return sendRefusalNotice(this.#parts, at);
  }

  /**
   * Sends a query to a member that advertises support for queries.
   *
   * @param timeoutMs - for the whole answer; null for an open-ended answer
   * @param extras - a `body` of at most 10,000 lines and 8 MiB; a `signal` that ends the answer with an error
   * @returns the lines of the answer as they arrive
   * @throws GossipError if the member is unreachable, refuses, or closes the stream early
   */
  ask(
    at: Address,
    query: Query,
    timeoutMs: number | null = ANSWER_MS,
    { body = [], signal }: { body?: readonly AnswerLine[]; signal?: AbortSignal } = {},
  ): AsyncGenerator<AnswerLine, void> {
    if (this.#isHere(at)) return this.#parts.queries.answerHere(query, body);
    return askMember(this.#parts, at, query, timeoutMs, { body, signal });
  }

  /** Returns the client's clock time in milliseconds. */
  now(): number {
    return this.#parts.ports.clock.now();
  }

  /** Sleeps on the client's clock. */
  async pause(ms: number): Promise<void> {
    return sleep(this.#parts.ports.clock, ms, this.#parts.queries.stopped);
  }

  /**
   * Replaces the client's keys, which ends the answers that are under way.
   *
   * @throws CryptoError for a key of the wrong size
   */
  useKeys(keys: readonly Uint8Array[]): void {
    this.#parts.keyManager.store.apply({
      type: 'start',
      list: keys.map(ringKeyOf),
      isHandWritten: false,
      saved: null,
    });
  }

  /** Closes the client's port and every stream. */
  async close(): Promise<void> {
    await this.#parts.client.refusalNotices?.finish();
    await this.#parts.stop();
  }

  #isHere(at: Address): boolean {
    const here = this.#here();
    return here !== null && sameAddress(here, at);
  }

  async #listen(): Promise<void> {
    const { keyManager, config, ports, server } = this.#parts;
    keyManager.requests.isCommand = true;
    this.#parts.time.isBorrowed = true;
    this.#parts.localProcesses.startAsCommand();
    const inbound = new Inbound(this.#parts, 'queryClient');
    this.#parts.client.refusalNotices = new RefusalNotices(this.#parts);
    const { streamTimeoutMs, maxStreamMessageBytes } = config.limits;
    const limits = {
      maxInboundStreams: 0,
      maxStreamBytes: 2 * maxStreamMessageBytes,
      streamIdleMs: ANSWER_MS,
      dialTimeoutMs: streamTimeoutMs,
    };
    // A stopped server rejects every stream.
    server.stop();
    const options = { bindAddress: config.bindAddress ?? '0.0.0.0', bindPort: 0, limits };
    const onPacket = inbound.onPacket.bind(inbound);
    const onStream = server.accept.bind(server);
    await new Promise<void>((resolve, reject) => {
      ports.transport.listen(options, { onPacket, onStream }, (error) => {
        if (error === null) resolve();
        else reject(error);
      });
    });
  }
}

/**
 * Returns a clock whose date is 1970. Encrypted messages carry a timestamp, and members adopt the latest time that they
 * hear, so an operator's fast clock would move their time forward. With this clock, the first member that is asked
 * refuses the request as too old and sends its own time, which the client then uses.
 */
function undated(clock: Clock): Clock {
  return {
    now: () => clock.now(),
    wallTime: () => 0,
    schedule: (delayMs, run) => clock.schedule(delayMs, run),
    afterPendingInput: (run) => clock.afterPendingInput(run),
  };
}

const ANSWER_MS = 60_000;
