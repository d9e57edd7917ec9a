import {
  RecordOpener,
  RecordSealer,
  STANDING_SECRET_BYTES,
  standingKeys,
} from '../../codec/index.ts';
import type { StandingMessage } from '../../codec/index.ts';
import type { Address, StreamConnection, StreamHandlers } from '../../runtime/index.ts';
import { CodecError } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import { callHook } from '../member-context.ts';
import { isQuestion } from '../questions/question.ts';
import type { Questions } from '../questions/questions.ts';
import type {
  StandingAcceptor,
  StandingDialler,
  StandingHandlers,
  StandingStream,
} from './standing.ts';
import type { ServedStream } from './stream-server.ts';
import type { StreamClient } from './stream-client.ts';

/*
 * Long-lived ("standing") streams for the layer above. They start with a request and a reply like any
 * other stream, so the label, encryption and replay protection all apply:
 *
 *   dialler                                             acceptor
 *     standing: secret, greeting ------------------------->
 *     <----------------------------- standing: secret, answer
 *     records <---------------------------------------> records
 *
 * After a keyring change, a stream closes instead of carrying its next record. The layer above then
 * reopens it under the current key.
 */

/** Manages a member's long-lived streams. */
export class StandingStreams {
  readonly #context: MemberContext;
  readonly #client: StreamClient;
  /** Returns the key list, which is a new object after each change. */
  readonly #ringKeys: () => object;
  readonly #questions: () => Questions;
  readonly #broke: (node: string) => void;
  readonly #open = new Set<SealedEnd>();

  /** @param o - `broke` is called with a member's name when a stream to it closes unexpectedly */
  constructor(
    context: MemberContext,
    client: StreamClient,
    o: {
      readonly ringKeys: () => object;
      readonly questions: () => Questions;
      readonly broke: (node: string) => void;
    },
  ) {
    this.#context = context;
    this.#client = client;
    this.#ringKeys = o.ringKeys;
    this.#questions = o.questions;
    this.#broke = o.broke;
  }

  /** Maximum size of one message, across all of its records. */
  get maxMessageBytes(): number {
    return this.#context.config.limits.maxStreamMessageBytes;
  }

  /**
   * Opens a stream to a member, or to a bare address if `node` is null.
   *
   * @returns a function that cancels a pending dial without notifying the dialler
   */
  dial(
    { node, endpoint }: { readonly node: string | null; readonly endpoint: Address },
    greeting: Uint8Array,
    dialler: StandingDialler,
  ): () => void {
    const secret = this.#newSecret();
    const request = { type: 'standing', payload: joined(secret, greeting) } as const;
    const keepOpen = (reply: StandingMessage, connection: StreamConnection): StreamHandlers => {
      const [theirs, answer] = splitSecret(reply.payload);
      const keys = standingKeys(secret, theirs);
      const end = this.#enter(connection, keys.ofDialler, keys.ofAcceptor);
      const handlers = dialler.onAnswer(answer, end);
      return end.connectionHandlers({
        onRecord: (record) => {
          handlers.onRecord(record);
        },
        onDrain: () => {
          handlers.onDrain?.();
        },
        onClose: (error) => {
          if (node !== null) this.#broke(node);
          handlers.onClose(error);
        },
      });
    };
    const options = { wantsReply: true, timeoutMs: DIAL_TIMEOUT_MS, keepOpen };
    return this.#client.exchange(endpoint, request, options, (error) => {
      if (error !== null) dialler.onFailed(error);
    });
  }

  /** Answers a request for a stream. Returns null to reject it. */
  serve({ payload }: StandingMessage, stream: ServedStream): StandingMessage | null {
    if (payload.length < STANDING_SECRET_BYTES) return null;
    const [theirs, greeting] = splitSecret(payload);
    const accept = this.#acceptorOf(greeting, stream);
    if (accept === undefined) return null;
    const secret = this.#newSecret();
    const keys = standingKeys(theirs, secret);
    const end = this.#enter(stream.connection, keys.ofAcceptor, keys.ofDialler);
    const accepted = callHook(this.#context, 'standing', () => accept(greeting, end), null);
    if (accepted === null) {
      this.#open.delete(end);
      return null;
    }
    stream.keepOpen(end.connectionHandlers(accepted.handlers));
    return { type: 'standing', payload: joined(secret, accepted.answer) };
  }

  /** Closes all streams without calling their handlers. */
  stop(): void {
    for (const end of [...this.#open]) end.close();
  }

  /** Operator queries are handled here. Other streams go to the layer above. */
  #acceptorOf(greeting: Uint8Array, stream: ServedStream): StandingAcceptor | undefined {
    if (!isQuestion(greeting)) return this.#context.delegates.standing;
    const asker = { host: stream.connection.remote.host, isSealed: stream.isSealed };
    return (question, end) => this.#questions().accept(question, end, asker);
  }

  #enter(connection: StreamConnection, sealKey: Uint8Array, openKey: Uint8Array): SealedEnd {
    const ringKeys = this.#ringKeys();
    const end = new SealedEnd(this.#context, connection, {
      ...{ sealKey, openKey },
      isCurrent: () => this.#ringKeys() === ringKeys,
      onEnd: () => {
        this.#open.delete(end);
      },
    });
    this.#open.add(end);
    return end;
  }

  #newSecret(): Uint8Array {
    const secret = new Uint8Array(STANDING_SECRET_BYTES);
    this.#context.ports.entropy.fill(secret);
    return secret;
  }
}

interface SealedEndInit {
  readonly sealKey: Uint8Array;
  readonly openKey: Uint8Array;
  /** Whether the keyring is unchanged since the stream was opened. */
  readonly isCurrent: () => boolean;
  readonly onEnd: () => void;
}

/** Sends and receives encrypted records over a connection. */
class SealedEnd implements StandingStream {
  readonly #context: MemberContext;
  readonly #connection: StreamConnection;
  readonly #sealer: RecordSealer;
  readonly #opener: RecordOpener;
  readonly #isCurrent: () => boolean;
  readonly #onEnd: () => void;
  #isOver = false;

  constructor(context: MemberContext, connection: StreamConnection, o: SealedEndInit) {
    this.#context = context;
    this.#connection = connection;
    this.#sealer = new RecordSealer(o.sealKey);
    this.#opener = new RecordOpener(o.openKey);
    this.#isCurrent = o.isCurrent;
    this.#onEnd = o.onEnd;
  }

  write(record: readonly Uint8Array[]): boolean {
    if (this.#isOver || this.#isOutdated()) return false;
    const sealed = this.#sealer.seal(record);
    this.#context.counters.add('streams.sentBytes', sealed.length);
    return this.#connection.write(sealed);
  }

  close(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#onEnd();
    this.#connection.destroy();
  }

  /** If the keyring has changed, destroys the connection, which notifies the layer above. */
  #isOutdated(): boolean {
    if (this.#isCurrent()) return false;
    this.#connection.destroy();
    return true;
  }

  /** Returns the connection handlers that feed `handlers`. */
  connectionHandlers(handlers: StandingHandlers): StreamHandlers {
    this.#connection.keepOpen?.();
    return {
      onData: (bytes) => {
        this.#context.counters.add('streams.receivedBytes', bytes.length);
        this.#take(bytes, handlers);
      },
      onDrain: () => {
        if (!this.#isOver) handlers.onDrain?.();
      },
      onEnd: () => {
        this.#connection.end();
      },
      onClose: (error) => {
        if (this.#isOver) return;
        this.#isOver = true;
        this.#onEnd();
        handlers.onClose(error);
      },
    };
  }

  #take(bytes: Uint8Array, handlers: StandingHandlers): void {
    if (this.#isOver || this.#isOutdated()) return;
    try {
      for (const record of this.#opener.push(bytes)) {
        if (this.#isStopped()) return;
        handlers.onRecord(record);
      }
    } catch (error) {
      this.#context.counters.add('streams.rejected.record');
      this.#context.ports.logger.warn(
        { ...this.#connection.remote, error },
        'a stream was dropped',
      );
      this.#connection.destroy();
    }
  }

  /** Checked after each record, since its handler may have closed the stream. */
  #isStopped(): boolean {
    return this.#isOver;
  }
}

/** Covers connecting and the handshake: two small round trips. */
const DIAL_TIMEOUT_MS = 5_000;

function joined(secret: Uint8Array, rest: Uint8Array): Uint8Array {
  const payload = new Uint8Array(secret.length + rest.length);
  payload.set(secret);
  payload.set(rest, secret.length);
  return payload;
}

function splitSecret(payload: Uint8Array): [secret: Uint8Array, rest: Uint8Array] {
  if (payload.length < STANDING_SECRET_BYTES) {
    throw new CodecError('ERR_CODEC_TRUNCATED', 'an answer to a standing stream is too short');
  }
  return [payload.subarray(0, STANDING_SECRET_BYTES), payload.slice(STANDING_SECRET_BYTES)];
}
