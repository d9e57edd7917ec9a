import type { RefusalReason, StandingMessage, StreamMessage } from '../../codec/index.ts';
import { MAX_PUSH_PULL_NODES, REFUSAL_REASONS } from '../../codec/index.ts';
import type { Address, ErrorCode, StreamConnection, StreamHandlers } from '../../runtime/index.ts';
import {
  CodecError,
  CryptoError,
  formatAddress,
  GossipError,
  TimeoutError,
  TransportError,
} from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import { StreamDeadline } from './stream-deadline.ts';
import { StreamIntake } from './stream-intake.ts';
import { StreamPump } from './stream-pump.ts';

/** Called with an error or the reply. The reply is null if none was requested. */
export type ExchangeCallback = (error: GossipError | null, reply: StreamMessage | null) => void;

/** Options for one exchange. */
export interface ExchangeOptions {
  readonly wantsReply: boolean;
  /** Overall timeout, extended by one second per MiB transferred. */
  readonly timeoutMs: number;
  /** Takes over the connection if the peer agrees to keep it open. */
  readonly keepOpen?: (reply: StandingMessage, connection: StreamConnection) => StreamHandlers;
}

/** Requests a peer's keys and tells `done` whether it answered. @returns a function that cancels the request */
export type AskKeys = (to: Address, done: (isAnswered: boolean) => void) => () => void;

/** The client side of streams: one request, at most one reply, then the stream ends. */
export class StreamClient {
  readonly #context: MemberContext;
  readonly #askKeys: AskKeys;
  readonly #open = new Set<Exchange>();

  constructor(context: MemberContext, askKeys: AskKeys) {
    this.#context = context;
    this.#askKeys = askKeys;
  }

  /**
   * Sends one message over a new stream.
   *
   * @returns a function that cancels the exchange without calling `done`
   */
  exchange(
    to: Address,
    request: StreamMessage,
    options: ExchangeOptions,
    done: ExchangeCallback,
  ): () => void {
    let exchange: Exchange | null = null;
    let cancelKeyRequest: (() => void) | null = null;
    const again = (): void => {
      exchange = this.#start(to, request, options, done);
    };
    exchange = this.#start(to, request, options, (error, reply) => {
      // The rejection carried the peer's time, so a retry will have a valid timestamp.
      if (error?.code === 'ERR_REPLAYED') again();
      else if (error !== null && isOtherKey(error)) {
        // We may have missed a key rotation, so ask the peer for the current keys.
        cancelKeyRequest = this.#askKeys(to, (isAnswered) => {
          if (isAnswered) again();
          else done(error, null);
        });
      } else done(error, reply);
    });
    return () => {
      cancelKeyRequest?.();
      if (exchange === null) return;
      this.#open.delete(exchange);
      exchange.abandon();
    };
  }

  #start(
    to: Address,
    request: StreamMessage,
    options: ExchangeOptions,
    done: ExchangeCallback,
  ): Exchange {
    this.#context.counters.add('streams.dialled');
    const exchange = new Exchange(this.#context, to, request, options, (error, reply) => {
      this.#open.delete(exchange);
      if (error !== null) {
        this.#context.counters.add('streams.failed');
        if (error.fields['reason'] === 'descriptors') this.#context.warn.noDescriptors();
      } else if (reply !== null) this.#context.reachability.answered();
      done(error, reply);
    });
    this.#open.add(exchange);
    exchange.start();
    return exchange;
  }

  /** Cancels all exchanges without calling their callbacks. */
  stop(): void {
    for (const exchange of this.#open) exchange.abandon();
    this.#open.clear();
  }
}

class Exchange {
  readonly #context: MemberContext;
  readonly #to: Address;
  readonly #request: StreamMessage;
  readonly #o: ExchangeOptions;
  readonly #done: ExchangeCallback;
  #connection: StreamConnection | null = null;
  #intake: StreamIntake | null = null;
  #pump: StreamPump | null = null;
  #deadline: StreamDeadline | null = null;
  #unwritable: GossipError | null = null;
  #standing: StreamHandlers | null = null;
  #isSettled = false;
  #hasReceived = false;

  constructor(
    context: MemberContext,
    to: Address,
    request: StreamMessage,
    options: ExchangeOptions,
    done: ExchangeCallback,
  ) {
    this.#context = context;
    this.#to = to;
    this.#request = request;
    this.#o = options;
    this.#done = done;
  }

  start(): void {
    const { wire, ports, config } = this.#context;
    const { timeoutMs, wantsReply } = this.#o;
    const { request, reply } = wire.streams.initiate();
    const reader = wire.createStreamReader({
      maxUserMessageBytes: config.limits.maxStreamMessageBytes,
      maxNodes: maxPushPullNodes(config.limits.maxMembers),
    });
    const intake = new StreamIntake(ports.clock, {
      opener: reply,
      reader,
      onRead: () => undefined,
      onWhole: () => {
        if (reply.nonce !== null) this.#context.replays.followAnswer(reply.nonce, this.#to);
        this.#answered(reader.message);
      },
      onCut: () => {
        this.#fail(this.#closedEarly(null));
      },
      onFailed: (error) => {
        this.#fail(explain(error, this.#to));
      },
    });
    this.#intake = intake;
    const connection = ports.transport.dial(this.#to, {
      onData: (bytes) => {
        if (this.#standing !== null) return this.#standing.onData(bytes);
        if (this.#isSettled) return;
        this.#hasReceived = true;
        this.#deadline?.moved(bytes.length);
        this.#context.counters.add('streams.receivedBytes', bytes.length);
        intake.push(bytes);
      },
      onDrain: () => {
        this.#pump?.onDrain();
        this.#standing?.onDrain?.();
      },
      onEnd: () => {
        if (this.#standing !== null) this.#standing.onEnd?.();
        else if (wantsReply) intake.end();
        else connection.end();
      },
      onClose: (error) => {
        this.#standing?.onClose(error);
        if (this.#unwritable !== null) this.#fail(this.#unwritable);
        else if (error === null && !wantsReply) this.#settle(null, null);
        else this.#fail(this.#closedEarly(error));
      },
    });
    this.#connection = connection;
    this.#deadline = new StreamDeadline(ports.clock, timeoutMs, () => {
      const where = formatAddress(this.#to);
      const fields = { address: where, timeoutMs };
      this.#fail(new TimeoutError('ERR_TIMEOUT', `the exchange with ${where} timed out`, fields));
    });
    const sealer = request;
    this.#pump = new StreamPump(ports.clock, {
      wire,
      connection,
      sealer,
      message: this.#request,
      onMoved: (bytes) => {
        this.#deadline?.moved(bytes);
        this.#context.counters.add('streams.sentBytes', bytes);
      },
      onWritten: () => {
        if (!wantsReply) connection.end();
      },
      onFailed: (error) => {
        this.#unwritable = error;
        connection.destroy();
      },
    });
    this.#pump.run();
  }

  /** Cancels the exchange without calling `done`. */
  abandon(): void {
    this.#release();
    this.#isSettled = true;
  }

  #answered(message: StreamMessage | null): void {
    if (message === null) this.#fail(truncated(this.#to));
    else if (message.type === 'error') this.#fail(refusal(message.reason, message.text, this.#to));
    else if (message.type === 'standing') this.#keepOpen(message);
    else this.#settle(null, message);
  }

  /** Hands over the connection, if the caller asked for a long-lived stream. */
  #keepOpen(message: StandingMessage): void {
    const connection = this.#connection;
    const { keepOpen } = this.#o;
    if (connection === null || keepOpen === undefined) return this.#fail(truncated(this.#to));
    try {
      this.#standing = keepOpen(message, connection);
    } catch (error) {
      return this.#fail(error as GossipError);
    }
    this.#settle(null, message);
  }

  #closedEarly(error: GossipError | null): GossipError {
    if (error !== null && error.code !== 'ERR_STREAM_CLOSED') return error;
    const where = formatAddress(this.#to);
    const why = this.#hasReceived
      ? 'before its answer was complete'
      : 'without an answer; another label or another wire may be in use there';
    return new TransportError('ERR_STREAM_CLOSED', `${where} closed the stream ${why}`, {
      address: where,
      ...(error === null ? {} : { reason: error.fields['reason'], cause: error }),
    });
  }

  #fail(error: GossipError): void {
    this.#settle(error, null);
  }

  #settle(error: GossipError | null, reply: StreamMessage | null): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
    this.#release();
    this.#done(error, reply);
  }

  #release(): void {
    this.#deadline?.cancel();
    this.#intake?.stop();
    this.#pump?.stop();
    if (this.#standing === null) this.#connection?.destroy();
  }
}

/** Whether the peer shares no key with us. The memberlist wire reports this only in the error text. */
function isOtherKey({ code, fields }: GossipError): boolean {
  return code === 'ERR_KEY_MISMATCH' || fields['remoteText'] === 'ERR_KEY_MISMATCH';
}

function truncated(from: Address): GossipError {
  const where = formatAddress(from);
  const text = `the reply from ${where} is truncated`;
  return new CodecError('ERR_CODEC_TRUNCATED', text, { address: where });
}

/** Converts a peer's refusal to a typed error. */
function refusal(reason: RefusalReason, text: string, from: Address): GossipError {
  const where = formatAddress(from);
  const fields = { address: where, reason, remoteText: text };
  switch (reason) {
    case 'label':
      return new CryptoError('ERR_LABEL_MISMATCH', `${where} uses another label`, fields);
    case 'key':
      return new CryptoError('ERR_KEY_MISMATCH', `${where} shares no key with this node`, fields);
    case 'unknown':
      // Go nodes send only text, without a reason code.
      return new GossipError('ERR_REMOTE', `${where} refused: ${JSON.stringify(text)}`, fields);
    case 'refused':
    case 'malformed':
    case 'busy':
      if (text === 'ERR_REPLAYED') {
        const took = `${where} rejected a request as a replay; its clock and ours differ`;
        return new CryptoError('ERR_REPLAYED', took, fields);
      }
      return new GossipError('ERR_REMOTE', `${where} refused: ${reason}`, fields);
  }
}

/** An unsealed refusal of a sealed request is only a hint, but the best explanation there is. */
function explain(error: GossipError, from: Address): GossipError {
  const hint = error.fields['hint'] as { reason?: unknown; text?: unknown } | undefined;
  const reason = REFUSAL_REASONS.find((known) => known === hint?.reason);
  const text = typeof hint?.text === 'string' ? hint.text : '';
  if (reason === undefined) return error;
  if (reason !== 'unknown') return refusal(reason, text, from);
  const where = formatAddress(from);
  const summary = `${where} answered without encryption: ${JSON.stringify(text)}`;
  return new CryptoError('ERR_NOT_SEALED', summary, { address: where, remoteText: text });
}

/**
 * Returns the maximum number of records to read from a push/pull. Records that cannot fit in our table are
 * not worth reading, but there is headroom because a peer may have a higher member limit.
 */
export function maxPushPullNodes(maxMembers: number): number {
  return Math.min(MAX_PUSH_PULL_NODES, Math.max(2 * maxMembers, 4096));
}

/** Maps an error code to the refusal reason sent to the peer. The default is `malformed`. */
export function refusalReasonOf(code: ErrorCode): RefusalReason {
  return REASONS[code] ?? 'malformed';
}

const REASONS: { readonly [Code in ErrorCode]?: RefusalReason } = {
  ERR_LABEL_MISMATCH: 'label',
  ERR_KEY_MISMATCH: 'key',
  ERR_NOT_SEALED: 'key',
  ERR_SEALED: 'key',
  ERR_STREAM_LIMIT: 'busy',
  ERR_REPLAYED: 'refused',
};
