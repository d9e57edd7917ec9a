import type { StreamMessage } from '../../codec/index.ts';
import { Refusal } from '../../codec/index.ts';
import type {
  Address,
  GossipError,
  StreamConnection,
  StreamHandlers,
} from '../../runtime/index.ts';
import { CodecError, CryptoError, StateError } from '../../runtime/index.ts';
import type { ClusterKeys } from '../keys/rotation/cluster-keys.ts';
import type { MemberContext } from '../member-context.ts';
import { StreamDeadline } from './stream-deadline.ts';
import { maxPushPullNodes, refusalReasonOf } from './stream-client.ts';
import { StreamIntake } from './stream-intake.ts';
import { StreamPump } from './stream-pump.ts';
import { StreamAdmission } from './stream-admission.ts';

/** The stream that a request came over. */
export interface ServedStream {
  /** Closes the stream immediately. */
  destroy(): void;
  /** Registers a callback that runs once when the stream closes for any reason. */
  whenClosed(run: () => void): void;
  readonly connection: StreamConnection;
  /** Whether the request was encrypted with a cluster key. */
  readonly isSealed: boolean;
  /** Keeps the stream open after the reply and passes its events to these handlers. */
  keepOpen(handlers: StreamHandlers): void;
}

/** Returns the reply to a complete request, or null to end the stream without one. */
export type RequestHandler = (request: StreamMessage, stream: ServedStream) => StreamMessage | null;

/**
 * The server side of streams.
 *
 * Invalid requests are counted and rejected with a short reason, so that the remote operator learns
 * about a wrong key or label. They never cause a throw or change any state.
 */
export class StreamServer {
  readonly #context: MemberContext;
  readonly #keys: ClusterKeys;
  readonly #handle: RequestHandler;
  readonly #open = new Map<StreamConnection, () => void>();
  readonly #admission: StreamAdmission<StreamConnection>;
  #isOpen = true;

  constructor(context: MemberContext, keys: ClusterKeys, handle: RequestHandler) {
    this.#context = context;
    this.#keys = keys;
    this.#handle = handle;
    const { maxInboundStreams, maxStreamMessageBytes } = context.config.limits;
    this.#admission = new StreamAdmission({
      maxStreams: maxInboundStreams - Math.ceil(maxInboundStreams / SPARE_SHARE),
      maxBytes: LARGEST_AT_ONCE * maxStreamMessageBytes,
    });
  }

  /** Handles a new inbound stream. */
  accept(connection: StreamConnection): StreamHandlers {
    if (!this.#isOpen) return reject(connection);
    const { wire, ports, config, counters } = this.#context;
    counters.add('streams.accepted');
    ports.logger.debug({ ...connection.remote }, 'a stream was opened');
    const codec = wire.streams.accept();
    const reader = wire.createStreamReader({
      maxUserMessageBytes: config.limits.maxStreamMessageBytes,
      maxNodes: maxPushPullNodes(config.limits.maxMembers),
    });
    const deadline = new StreamDeadline(ports.clock, config.limits.streamTimeoutMs, () => {
      counters.add('streams.rejected.slow');
      connection.destroy();
    });
    let pump: StreamPump | null = null;
    let isServed = false;
    let standing: StreamHandlers | null = null;
    let isNonceChecked = false;
    let arrivedBytes = 0;
    const closers: (() => void)[] = [];
    const stream: ServedStream = {
      destroy: () => {
        connection.destroy();
      },
      whenClosed: (run) => closers.push(run),
      connection,
      get isSealed() {
        return codec.request.keyFingerprint !== null;
      },
      keepOpen: (handlers) => {
        standing = handlers;
        deadline.cancel();
      },
    };
    const refuse = (error: GossipError): void => {
      isServed = true;
      this.#refuse(connection, error, (reason, text) =>
        codec.refuse({ type: 'error', reason, text }),
      );
    };
    const intake = new StreamIntake(ports.clock, {
      opener: codec.request,
      reader,
      onRead: (bytes) => {
        if (!isNonceChecked) this.#requireFresh(codec.request.nonce, connection.remote);
        isNonceChecked = true;
        this.#admission.proved(connection);
        this.#admission.read(connection, bytes);
      },
      onWhole: () => {
        counters.add('pushPulls.droppedRecords', reader.droppedRecords);
        if (reader.message === null) {
          return refuse(new CodecError('ERR_CODEC_TRUNCATED', 'the request ends too early'));
        }
        isServed = true;
        this.#context.reachability.reached('streams');
        const reply = this.#handle(reader.message, stream);
        if (reply === null) return connection.end();
        pump = new StreamPump(ports.clock, {
          wire,
          connection,
          sealer: codec.reply,
          message: reply,
          onMoved: (sent) => {
            deadline.moved(sent);
            counters.add('streams.sentBytes', sent);
          },
          onWritten: () => {
            if (standing === null) connection.end();
          },
          onFailed: (error) => {
            counters.add('streams.replyFailed');
            ports.logger.error({ error }, 'a reply could not be written');
            connection.destroy();
          },
        });
        pump.run();
      },
      onCut: () => {
        counters.add('streams.rejected.ERR_CODEC_TRUNCATED');
        connection.destroy();
      },
      onFailed: refuse,
    });
    const release = (): void => {
      this.#open.delete(connection);
      this.#admission.leave(connection);
      deadline.cancel();
      intake.stop();
      pump?.stop();
      for (const run of closers.splice(0)) run();
    };
    this.#open.set(connection, release);
    this.#makeRoom(connection);
    return {
      onData: (bytes) => {
        if (standing !== null) return standing.onData(bytes);
        if (isServed) return;
        deadline.moved(bytes.length);
        counters.add('streams.receivedBytes', bytes.length);
        arrivedBytes += bytes.length;
        if (!this.#admission.hold(connection, arrivedBytes)) {
          intake.stop();
          counters.add('streams.rejected.memory');
          return refuse(
            new StateError('ERR_STREAM_LIMIT', 'inbound streams exceed the memory limit'),
          );
        }
        intake.push(bytes);
      },
      onDrain: () => {
        pump?.onDrain();
        standing?.onDrain?.();
      },
      onEnd: () => {
        if (!isServed) intake.end();
        standing?.onEnd?.();
      },
      onClose: (error) => {
        release();
        standing?.onClose(error);
      },
    };
  }

  /** Streams that peers hold open. */
  get openCount(): number {
    return this.#open.size;
  }

  /** Closes all streams and rejects new ones. */
  stop(): void {
    this.#isOpen = false;
    for (const [connection, release] of [...this.#open]) {
      release();
      connection.destroy();
    }
  }

  /** Near the stream limit, evicts the oldest stream that has not sent a valid frame. */
  #makeRoom(connection: StreamConnection): void {
    const crowded = this.#admission.enter(connection);
    if (crowded === null) return;
    this.#context.counters.add('streams.rejected.crowded');
    crowded.destroy();
  }

  /** @throws CryptoError `ERR_REPLAYED` for a replayed request */
  #requireFresh(nonce: Uint8Array | null, from: Address): void {
    if (nonce === null || this.#context.replays.admits(nonce, from)) return;
    throw new CryptoError('ERR_REPLAYED', 'the request is a duplicate or is minutes old');
  }

  #refuse(
    connection: StreamConnection,
    error: GossipError,
    encode: (reason: ReturnType<typeof refusalReasonOf>, text: string) => readonly Uint8Array[],
  ): void {
    this.#context.counters.add(`streams.rejected.${error.code}`);
    const refusal = new Refusal(error.code, () => error);
    this.#keys.refused('streams', connection.remote, refusal);
    for (const chunk of encode(refusalReasonOf(error.code), error.code)) connection.write(chunk);
    connection.end();
  }
}

/** One slot in this many is kept free for new streams, by evicting unauthenticated ones. */
const SPARE_SHARE = 16;
/** How many maximum-size messages may be arriving at once. */
const LARGEST_AT_ONCE = 4;

function reject(connection: StreamConnection): StreamHandlers {
  connection.destroy();
  return { onData: () => undefined, onClose: () => undefined };
}
