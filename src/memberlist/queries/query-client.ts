import type { PushPullNode } from '../../codec/index.ts';
import { profileOf } from '../../codec/index.ts';
import type { Address, Timer } from '../../runtime/index.ts';
import {
  addAbortListener,
  formatAddress,
  GossipError,
  hostFromBytes,
  removeAbortListener,
  sameAddress,
  sleep,
  StateError,
  utf8,
} from '../../runtime/index.ts';
import { MemberComponents } from '../components.ts';
import { resolvePorts, runtimeOf } from '../config/ports.ts';
import { resolveMemberlistConfig } from '../config/config.ts';
import type { MemberlistOptions } from '../config/config.ts';
import type { Member } from '../members/member.ts';
import { Inbound } from '../packets/inbound.ts';
import type { StreamOutcome } from '../probe/pinger.ts';
import type { StandingHandlers, StandingStream } from '../streams/standing.ts';
import type { AnswerLine, Query } from './query.ts';
import { BODY_RECORD, LineReader, readLine, RECORD_BYTES } from './query.ts';

/** An empty name matches any node at the address. */
type Peer = { readonly name: string; readonly address: Address };

/** A node in a member's list. */
export type ListedNode = Omit<Member, 'incarnation' | 'isLocal'>;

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

  /** The address of the member whose parts it uses; null if it has parts of its own. */
  readonly #here: () => Address | null;

  private constructor(parts: MemberComponents, here: () => Address | null = () => null) {
    this.#parts = parts;
    this.#here = here;
  }

  /** Asks with the sockets and keys of a running member. That member answers without a connection. @internal */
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
    const client = new QueryClient(
      new MemberComponents(config, resolvePorts(runtimeOf(options), config.dns), {
        hearsWarnings: () => true,
      }),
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
    if (this.#isHere(at)) {
      return this.#parts.table.all().map(({ name, address, state, metadata }) => {
        return { name, ...address, state, metadata, ...profileOf(metadata) };
      });
    }
    const none = new Uint8Array(0);
    const request = { type: 'pushPull', join: false, nodes: [], userState: none } as const;
    const options = { wantsReply: true, timeoutMs: this.#parts.config.limits.streamTimeoutMs };
    return new Promise((resolve, reject) => {
      this.#parts.client.exchange(at, request, options, (error, reply) => {
        if (reply?.type === 'pushPull') return resolve(reply.nodes.map(listed));
        const text = `${formatAddress(at)} sent an unexpected reply`;
        reject(error ?? new GossipError('ERR_REMOTE', text));
      });
    });
  }

  /** Returns the UDP round-trip time in milliseconds, or null on timeout. */
  async ping(peer: Peer, timeoutMs: number): Promise<number | null> {
    return new Promise((resolve) => this.#parts.pinger.ping(peer, timeoutMs, resolve));
  }

  /** Pings the member over a stream. */
  async streamPing(peer: Peer, timeoutMs: number): Promise<StreamOutcome> {
    return new Promise((resolve) => this.#parts.pinger.streamPing(peer, timeoutMs, resolve));
  }

  /**
   * Sends a query to a member that advertises support for queries.
   *
   * @param timeoutMs - for the whole answer; null for an open-ended answer
   * @param extras - a `body` of at most 10,000 lines and 8 MiB; a `signal` that ends the answer with an error
   * @returns the lines of the answer as they arrive
   * @throws GossipError if the member is unreachable, refuses, or closes the stream early
   */
  async *ask(
    at: Address,
    query: Query,
    timeoutMs: number | null = ANSWER_MS,
    { body = [], signal }: { body?: readonly AnswerLine[]; signal?: AbortSignal } = {},
  ): AsyncGenerator<AnswerLine, void> {
    if (this.#isHere(at)) return yield* this.#parts.queries.answerHere(query, body);
    const { ports, queries, standing } = this.#parts;
    const ends = [signal, queries.stopped];
    queries.stopped.throwIfAborted();
    const address = formatAddress(at);
    const fault = (what: string) => new StateError('ERR_REMOTE', `${address} ${what}`, { address });
    // An error waits behind the lines that arrived before it.
    const arrived: (AnswerLine | GossipError)[] = [];
    let wake: (() => void) | undefined;
    let stream: StandingStream | undefined;
    let keepalive: Timer | undefined;
    const put = (item: AnswerLine | GossipError): void => {
      arrived.push(item);
      wake?.();
    };
    // The member answers after the first keepalive, and disconnects after 30 s without one.
    const sendKeepalive = (): void => {
      stream?.write([new Uint8Array(1)]);
      keepalive = ports.clock.schedule(KEEPALIVE_MS, sendKeepalive);
    };
    const reader = new LineReader();
    const onRecord = (record: Uint8Array): void => {
      reader.push(record).forEach(put);
      if (arrived.length <= MAX_WAITING_LINES) return;
      stream?.close();
      onClose(fault('sends lines faster than they can be shown'));
    };
    const onClose = (error: GossipError | null): void => {
      keepalive?.cancel();
      put(error ?? fault('closed the stream before its answer was complete'));
    };
    const onAnswer = (reply: Uint8Array, opened: StandingStream): StandingHandlers => {
      stream = opened;
      const { refused } = readLine(new TextDecoder().decode(reply));
      if (refused === undefined) {
        sendBody(opened, body);
        sendKeepalive();
      } else put(fault(`refuses to answer: ${JSON.stringify(refused)}`));
      return { onRecord, onClose };
    };
    const onTimeout = (): void => put(fault('did not answer in time'));
    const timeout = timeoutMs === null ? null : ports.clock.schedule(timeoutMs, onTimeout);
    for (const each of ends) addAbortListener(each, onTimeout);
    const greeting = utf8(JSON.stringify(query));
    const cancel = standing.dial({ endpoint: at }, greeting, { onAnswer, onFailed: put });
    try {
      for (;;) {
        if (arrived.length === 0) await new Promise<void>((resolve) => (wake = resolve));
        for (const line of arrived.splice(0)) {
          if (line instanceof GossipError) throw line;
          if ('failed' in line) throw fault(`failed to answer: ${JSON.stringify(line['failed'])}`);
          if (line['end'] === true) return;
          yield line;
        }
      }
    } finally {
      cancel();
      for (const each of ends) removeAbortListener(each, onTimeout);
      timeout?.cancel();
      keepalive?.cancel();
      stream?.close();
    }
  }

  /** Returns the client's clock time in milliseconds. */
  now(): number {
    return this.#parts.ports.clock.now();
  }

  /** Sleeps on the client's clock. */
  async pause(ms: number): Promise<void> {
    return sleep(this.#parts.ports.clock, ms, this.#parts.queries.stopped);
  }

  /** Closes its port and every stream. */
  async close(): Promise<void> {
    await this.#parts.stop();
  }

  #isHere(at: Address): boolean {
    const here = this.#here();
    return here !== null && sameAddress(here, at);
  }

  async #listen(): Promise<void> {
    const { config, ports, server } = this.#parts;
    const inbound = new Inbound(this.#parts, 'queryClient');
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

function listed({ name, address, port, state, metadata }: PushPullNode): ListedNode {
  return {
    name,
    host: hostFromBytes(address) ?? '',
    port,
    state,
    metadata,
    ...profileOf(metadata),
  };
}

function sendBody(stream: StandingStream, body: readonly AnswerLine[]): void {
  const bytes = utf8(body.map((line) => `${JSON.stringify(line)}\n`).join(''));
  for (let at = 0; at < bytes.length; at += RECORD_BYTES) {
    stream.write([Uint8Array.of(BODY_RECORD), bytes.subarray(at, at + RECORD_BYTES)]);
  }
}

const ANSWER_MS = 60_000;
const KEEPALIVE_MS = 10_000;
const MAX_WAITING_LINES = 1_000_000;
