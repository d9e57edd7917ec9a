import type { PushPullNode, StreamMessage } from '../../codec/index.ts';
import type { Address, Timer } from '../../runtime/index.ts';
import { formatAddress, GossipError, StateError } from '../../runtime/index.ts';
import { Parts } from '../wiring/assemble.ts';
import { resolvePorts } from '../wiring/ports.ts';
import { resolveMemberlistConfig } from '../config/config.ts';
import type { MemberlistOptions } from '../config/config.ts';
import { Inbound } from '../gossip/inbound.ts';
import type { StreamOutcome } from '../probe/pinger.ts';
import type { StandingStream } from '../streams/standing.ts';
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
    const reply = await this.#exchange(at, request);
    if (reply?.type === 'pushPull') return reply.nodes;
    throw new GossipError('ERR_REMOTE', `${formatAddress(at)} sent an unexpected reply`);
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
    const { clock } = this.#parts.context.ports;
    const answer = new ArrivingAnswer(clock, formatAddress(at));
    const limit =
      timeoutMs === null
        ? null
        : clock.schedule(timeoutMs, () => {
            answer.fail('did not answer in time');
          });
    const cancel = this.#parts.standing.dial(
      { node: null, endpoint: at },
      encodeQuestion(question),
      {
        onAnswer: (reply, stream) => {
          answer.begin(reply, stream);
          return answer;
        },
        onFailed: (error) => {
          answer.onClose(error);
        },
      },
    );
    try {
      for (;;) {
        const lines = await answer.next();
        if (lines === null) return;
        yield* lines;
      }
    } finally {
      limit?.cancel();
      cancel();
      answer.end();
    }
  }

  /** Returns the visitor's clock time in milliseconds. */
  now(): number {
    return this.#parts.context.ports.clock.now();
  }

  /** Sleeps on the visitor's clock. */
  async pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#parts.context.ports.clock.schedule(ms, resolve);
    });
  }

  /** Closes its port and every stream. */
  async close(): Promise<void> {
    const { client, clusterKeys, context, pinger, standing } = this.#parts;
    client.stop();
    standing.stop();
    clusterKeys.stop(ignore);
    pinger.acks.clear();
    await new Promise<void>((resolve) => {
      context.ports.transport.close(resolve);
    });
  }

  async #exchange(to: Address, request: StreamMessage): Promise<StreamMessage | null> {
    const { streamTimeoutMs: timeoutMs } = this.#parts.context.config.limits;
    return new Promise((resolve, reject) => {
      this.#parts.client.exchange(to, request, { wantsReply: true, timeoutMs }, (error, reply) => {
        if (error === null) resolve(reply);
        else reject(error);
      });
    });
  }

  async #listen(): Promise<void> {
    const { config, ports } = this.#parts;
    const inbound = new Inbound(this.#parts, 'visitor');
    const { streamTimeoutMs, maxStreamMessageBytes } = config.limits;
    const limits = {
      maxInboundStreams: 0,
      maxStreamBytes: 2 * maxStreamMessageBytes,
      streamIdleMs: ANSWER_MS,
      dialTimeoutMs: streamTimeoutMs,
    };
    await new Promise<void>((resolve, reject) => {
      ports.transport.listen(
        { bindAddress: config.bindAddress ?? '0.0.0.0', bindPort: 0, limits },
        {
          onPacket: (bytes, from) => {
            inbound.onPacket(bytes, from);
          },
          onStream: (connection) => {
            connection.destroy();
            return { onData: ignore, onClose: ignore };
          },
        },
        (error) => {
          if (error === null) resolve();
          else reject(error);
        },
      );
    });
  }
}

/** Buffers the lines of an incoming answer. */
class ArrivingAnswer {
  readonly #clock: Parts['context']['ports']['clock'];
  readonly #from: string;
  readonly #reader = new LineReader();
  #lines: AnswerLine[] = [];
  #error: GossipError | null = null;
  #isOver = false;
  #stream: StandingStream | null = null;
  #keepalive: Timer | null = null;
  #wake: (() => void) | null = null;

  constructor(clock: Parts['context']['ports']['clock'], from: string) {
    this.#clock = clock;
    this.#from = from;
  }

  begin(reply: Uint8Array, stream: StandingStream): void {
    this.#stream = stream;
    const { refused } = readLine(new TextDecoder().decode(reply));
    if (refused === undefined) this.#sendKeepalive();
    else this.fail(`refuses to answer: ${JSON.stringify(refused)}`);
  }

  onRecord(record: Uint8Array): void {
    for (const line of this.#reader.push(record)) {
      if (line['failed'] !== undefined)
        this.fail(`failed to answer: ${JSON.stringify(line['failed'])}`);
      else if (line['end'] === true) this.#isOver = true;
      else this.#lines.push(line);
    }
    if (this.#lines.length > MAX_WAITING_LINES)
      this.fail('sends lines faster than they can be shown');
    else this.#wake?.();
  }

  onClose(error: GossipError | null): void {
    if (!this.#isOver && error !== null) this.#error ??= error;
    else if (!this.#isOver) this.fail('closed the stream before its answer was complete');
    this.#isOver = true;
    this.#keepalive?.cancel();
    this.#wake?.();
  }

  /** Waits for new lines and returns them, or null at the end. */
  async next(): Promise<readonly AnswerLine[] | null> {
    while (this.#lines.length === 0 && !this.#isOver) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const lines = this.#lines;
    this.#lines = [];
    if (lines.length > 0) return lines;
    if (this.#error !== null) throw this.#error;
    return null;
  }

  end(): void {
    this.#keepalive?.cancel();
    this.#stream?.close();
  }

  /** Ends the answer with an error. */
  fail(what: string): void {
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

function ignore(): void {
  // Nothing to do for a visitor.
}

const ANSWER_MS = 60_000;
const KEEPALIVE_MS = 10_000;
const MAX_WAITING_LINES = 1_000_000;
