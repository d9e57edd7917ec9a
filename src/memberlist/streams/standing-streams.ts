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

interface Context extends MemberContext {
  readonly client: StreamClient;
  readonly questions: Questions;
  readonly prober: { probeSoon(node: string): void };
}

/** Manages a member's long-lived streams. */
export class StandingStreams {
  readonly #context: Context;
  readonly #open = new Set<SealedEnd>();

  constructor(context: Context) {
    this.#context = context;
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
      return end.connectionHandlers(dialler.onAnswer(answer, end), () => {
        // A stream that closes unexpectedly is an early sign of a dead member.
        if (node !== null) this.#context.prober.probeSoon(node);
      });
    };
    const options = { wantsReply: true, timeoutMs: DIAL_TIMEOUT_MS, keepOpen };
    return this.#context.client.exchange(endpoint, request, options, (error) => {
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
    return (question, end) => this.#context.questions.accept(question, end, asker);
  }

  #enter(connection: StreamConnection, sealKey: Uint8Array, openKey: Uint8Array): SealedEnd {
    const end = new SealedEnd(this.#context, connection, sealKey, openKey, this.#open);
    this.#open.add(end);
    return end;
  }

  #newSecret(): Uint8Array {
    const secret = new Uint8Array(STANDING_SECRET_BYTES);
    this.#context.ports.entropy.fill(secret);
    return secret;
  }
}

/** Sends and receives encrypted records over a connection. */
class SealedEnd implements StandingStream {
  readonly #context: MemberContext;
  readonly #connection: StreamConnection;
  readonly #sealer: RecordSealer;
  readonly #opener: RecordOpener;
  /** The key list when the stream was opened. Each change makes a new list. */
  readonly #ringKeys: object;
  /** The stream is open while it is in this set. */
  readonly #open: Set<SealedEnd>;

  constructor(
    context: MemberContext,
    connection: StreamConnection,
    sealKey: Uint8Array,
    openKey: Uint8Array,
    open: Set<SealedEnd>,
  ) {
    this.#context = context;
    this.#connection = connection;
    this.#sealer = new RecordSealer(sealKey);
    this.#opener = new RecordOpener(openKey);
    this.#ringKeys = context.keyring.entries();
    this.#open = open;
  }

  write(record: readonly Uint8Array[]): boolean {
    if (!this.#mayCarry()) return false;
    const sealed = this.#sealer.seal(record);
    this.#context.counters.add('streams.sentBytes', sealed.length);
    return this.#connection.write(sealed);
  }

  close(): void {
    if (this.#open.delete(this)) this.#connection.destroy();
  }

  /** If the keyring has changed, destroys the connection, which notifies the layer above. */
  #mayCarry(): boolean {
    if (!this.#open.has(this)) return false;
    if (this.#context.keyring.entries() === this.#ringKeys) return true;
    this.#connection.destroy();
    return false;
  }

  /** Returns the connection handlers that feed `handlers`. */
  connectionHandlers(handlers: StandingHandlers, onBroken?: () => void): StreamHandlers {
    this.#connection.keepOpen?.();
    return {
      onData: (bytes) => {
        this.#context.counters.add('streams.receivedBytes', bytes.length);
        this.#take(bytes, handlers);
      },
      onDrain: () => {
        if (this.#open.has(this)) handlers.onDrain?.();
      },
      onEnd: () => {
        this.#connection.end();
      },
      onClose: (error) => {
        if (!this.#open.delete(this)) return;
        onBroken?.();
        handlers.onClose(error);
      },
    };
  }

  #take(bytes: Uint8Array, handlers: StandingHandlers): void {
    if (!this.#mayCarry()) return;
    try {
      for (const record of this.#opener.push(bytes)) {
        // The handler of the previous record may have closed the stream.
        if (!this.#open.has(this)) return;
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
