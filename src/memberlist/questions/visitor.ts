import type { PushPullNode } from '../../codec/index.ts';
import type { Address, Clock, Timer } from '../../runtime/index.ts';
import { formatAddress, GossipError, StateError } from '../../runtime/index.ts';
import { Parts } from '../wiring/assemble.ts';
import { resolvePorts } from '../wiring/ports.ts';
import { resolveMemberlistConfig } from '../config/config.ts';
import type { MemberlistOptions } from '../config/config.ts';
import { Inbound } from '../gossip/inbound.ts';
import type { StreamOutcome } from '../probe/pinger.ts';
import type { StandingDialler, StandingHandlers, StandingStream } from '../streams/standing.ts';
import type { AnswerLine, Question } from './question.ts';
import { encodeQuestion, LineReader, readLine } from './question.ts';

/** A member's name and endpoint. */
export interface VisitedNode {
  /** Empty to match any node at the endpoint. */
  readonly name: string;
  readonly endpoint: Address;
}

/**
 * A client that talks to members without joining the cluster.
 *
 * It never announces itself, merges state or accepts streams, so no member has a record of it. The only
 * packets it handles are acks and key datagrams. Like a new member, it may start with an old key.
 */
export class Visitor {
  readonly #parts: Parts;

  private constructor(parts: Parts) {
    this.#parts = parts;
  }

  /**
   * Creates a visitor and binds a port for replies.
   *
   * @param options - member options: wire, keys, label, timeouts and runtime ports
   * @throws ConfigError, TransportError
   */
  static async open(options: MemberlistOptions): Promise<Visitor> {
    const config = resolveMemberlistConfig(options);
    const visitor = new Visitor(new Parts(config, resolvePorts(options.runtime, config.dns), {}));
    await visitor.#listen();
    return visitor;
  }

  /**
   * Fetches a member's records, in all states.
   *
   * @throws GossipError if the request fails
   */
  async members(at: Address): Promise<readonly PushPullNode[]> {
    const none = new Uint8Array(0);
    const request = { type: 'pushPull', join: false, nodes: [], userState: none } as const;
    const options = { wantsReply: true, timeoutMs: this.#parts.config.limits.streamTimeoutMs };
    return new Promise((resolve, reject) => {
      this.#parts.client.exchange(at, request, options, (error, reply) => {
        if (reply?.type === 'pushPull') return resolve(reply.nodes);
        const text = `${formatAddress(at)} sent an unexpected reply`;
        reject(error ?? new GossipError('ERR_REMOTE', text));
      });
    });
  }

  /** Returns the UDP round-trip time in milliseconds, or null on timeout. */
  async ping({ name, endpoint }: VisitedNode, timeoutMs: number): Promise<number | null> {
    return new Promise((resolve) => {
      this.#parts.pinger.ping({ name, address: endpoint }, timeoutMs, resolve);
    });
  }

  /** Pings the member over a stream. */
  async streamPing({ name, endpoint }: VisitedNode, timeoutMs: number): Promise<StreamOutcome> {
    return new Promise((resolve) => {
      this.#parts.pinger.streamPing({ name, address: endpoint }, timeoutMs, resolve);
    });
  }

  /**
   * Sends a query to a member that advertises support for queries.
   *
   * @param timeoutMs - for the whole answer; null for an open-ended answer
   * @returns the lines of the answer as they arrive
   * @throws GossipError if the member is unreachable, refuses, or closes the stream early
   */
  async *ask(
    at: Address,
    question: Question,
    timeoutMs: number | null = ANSWER_MS,
  ): AsyncGenerator<AnswerLine, void> {
    const { clock } = this.#parts.ports;
    const answer = new ArrivingAnswer(clock, formatAddress(at), timeoutMs);
    const greeting = encodeQuestion(question);
    const cancel = this.#parts.standing.dial({ node: null, endpoint: at }, greeting, answer);
    try {
      yield* answer.lines();
    } finally {
      cancel();
      answer.end();
    }
  }

  /** Returns the visitor's clock time in milliseconds. */
  now(): number {
    return this.#parts.ports.clock.now();
  }

  /** Sleeps on the visitor's clock. */
  async pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#parts.ports.clock.schedule(ms, resolve);
    });
  }

  /** Closes its port and every stream. */
  async close(): Promise<void> {
    await this.#parts.stop();
  }

  async #listen(): Promise<void> {
    const { config, ports, server } = this.#parts;
    const inbound = new Inbound(this.#parts, 'visitor');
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

/** Buffers the lines of an incoming answer. */
class ArrivingAnswer implements StandingDialler, StandingHandlers {
  readonly #clock: Clock;
  readonly #from: string;
  readonly #reader = new LineReader();
  readonly #timeout: Timer | null = null;
  readonly #lines: AnswerLine[] = [];
  #error: GossipError | null = null;
  #isOver = false;
  #stream: StandingStream | null = null;
  #keepalive: Timer | null = null;
  #wake: (() => void) | null = null;

  constructor(clock: Clock, from: string, timeoutMs: number | null) {
    this.#clock = clock;
    this.#from = from;
    if (timeoutMs === null) return;
    this.#timeout = clock.schedule(timeoutMs, () => this.#fail('did not answer in time'));
  }

  onFailed(error: GossipError): void {
    this.onClose(error);
  }

  onAnswer(reply: Uint8Array, stream: StandingStream): this {
    this.#stream = stream;
    const { refused } = readLine(new TextDecoder().decode(reply));
    if (refused === undefined) this.#sendKeepalive();
    else this.#fail(`refuses to answer: ${JSON.stringify(refused)}`);
    return this;
  }

  onRecord(record: Uint8Array): void {
    for (const line of this.#reader.push(record)) {
      if (line['failed'] !== undefined)
        this.#fail(`failed to answer: ${JSON.stringify(line['failed'])}`);
      else if (line['end'] === true) this.#isOver = true;
      else this.#lines.push(line);
    }
    if (this.#lines.length > MAX_WAITING_LINES)
      this.#fail('sends lines faster than they can be shown');
    else this.#wake?.();
  }

  onClose(error: GossipError | null): void {
    if (!this.#isOver && error !== null) this.#error ??= error;
    else if (!this.#isOver) this.#fail('closed the stream before its answer was complete');
    this.#isOver = true;
    this.#keepalive?.cancel();
    this.#wake?.();
  }

  /** Yields the lines that arrived, even if an error follows them. */
  async *lines(): AsyncGenerator<AnswerLine, void> {
    while (this.#lines.length > 0 || !this.#isOver) {
      if (this.#lines.length > 0) yield* this.#lines.splice(0);
      else await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    if (this.#error !== null) throw this.#error;
  }

  end(): void {
    this.#timeout?.cancel();
    this.#keepalive?.cancel();
    this.#stream?.close();
  }

  #fail(what: string): void {
    this.#error ??= new StateError('ERR_REMOTE', `${this.#from} ${what}`, { address: this.#from });
    this.#isOver = true;
    this.#wake?.();
  }

  /** Sends keepalives. The member answers after the first, and disconnects after 30 s without one. */
  #sendKeepalive(): void {
    this.#stream?.write([new Uint8Array(1)]);
    this.#keepalive = this.#clock.schedule(KEEPALIVE_MS, () => {
      this.#sendKeepalive();
    });
  }
}

const ANSWER_MS = 60_000;
const KEEPALIVE_MS = 10_000;
const MAX_WAITING_LINES = 1_000_000;
