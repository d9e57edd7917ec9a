import { hkdfSync } from 'node:crypto';

import type { ByteQueue, Parser } from '../bytes/byte-queue.ts';
import { copyBytes, NO_BYTES } from '../bytes/bytes.ts';
import type { EntropySource } from '../envelope.ts';
import { keyMismatchError, malformedError } from '../errors.ts';
import type { RingKey } from '../keys/keyring.ts';
import type { Initiated, Split, SymmetricState } from './handshake.ts';
import {
  HANDSHAKE_OVERHEAD_BYTES,
  initiate,
  NOISE_KEY_BYTES,
  respond,
  startState,
} from './handshake.ts';
import { LENGTH_BYTES, readLength, RecordOpener, RecordSealer, writeLength } from './records.ts';

/*
 * Noise on a stream. The prologue is the cluster's label, and each handshake message follows its length. The pre-shared
 * key is derived from a cluster key, so that no key serves two ciphers or two kinds of stream:
 *
 *   HKDF-SHA256(cluster key, no salt, "networkdb <use> v1")
 *
 * A cluster without a key derives it from no bytes. Its streams then keep out nobody.
 */

/** A stream after its handshake. */
export interface Channel {
  readonly sealer: RecordSealer;
  readonly opener: RecordOpener;
  /** The cluster key that both sides have; null in a cluster without one. */
  readonly key: RingKey | null;
  /** The payload of the other side's handshake message. */
  readonly payload: Uint8Array;
}

/** Makes the handshakes of one kind of stream. */
export class Handshakes {
  readonly #info: string;
  readonly #label: Uint8Array;
  readonly #entropy: EntropySource;
  readonly #starts = new WeakMap<object, SymmetricState>();

  /** @param entropy - gives the ephemeral keys, so all of its bytes must be random */
  constructor(use: 'stream' | 'key stream', label: Uint8Array, entropy: EntropySource) {
    this.#info = `networkdb ${use} v1`;
    this.#label = copyBytes(label);
    this.#entropy = entropy;
  }

  /**
   * Returns the maker of the dialler's message, and the parser of the reply, which throws CodecError or CryptoError. The
   * key pair is computed at the first call of either, so a dial that never connects need not pay for it.
   */
  dial(
    key: RingKey | null,
    payload: Uint8Array,
  ): { hello(): Uint8Array; readReply(queue: ByteQueue): Parser<Channel> } {
    const start = this.#startOf(key);
    const ephemeral = this.#ephemeral();
    let begun: Initiated | undefined;
    const begin = (): Initiated => (begun ??= initiate(start, ephemeral, payload));
    return {
      hello: () => withLength(begin().message),
      *readReply(queue) {
        const reply = yield* readMessage(queue);
        const done = begin().finish(reply);
        if (done === null) throw keyMismatchError('stream', { keys: 1 });
        return channelOf(done, key, done.payload);
      },
    };
  }

  /**
   * Reads the dialler's message, and returns the reply. A wrong key costs a few hashes, and no key exchange.
   *
   * @param keys - the keys to try, asked for once the message is whole
   * @throws CodecError, CryptoError `ERR_KEY_MISMATCH`
   */
  *accept(
    queue: ByteQueue,
    keys: () => readonly (RingKey | null)[],
    payload: () => Uint8Array,
  ): Parser<Channel & { readonly reply: Uint8Array }> {
    const hello = yield* readMessage(queue);
    const candidates = keys();
    for (const key of candidates) {
      const read = respond(this.#startOf(key), hello);
      if (read === null) continue;
      const done = read.finish(this.#ephemeral(), payload());
      if (done === null) throw malformedError('a handshake has an invalid public key');
      return { ...channelOf(done, key, read.payload), reply: withLength(done.message) };
    }
    throw keyMismatchError('stream', { keys: candidates.length });
  }

  #startOf(key: RingKey | null): SymmetricState {
    let start = this.#starts.get(key ?? this);
    if (start !== undefined) return start;
    const psk = hkdfSync('sha256', key?.bytes ?? NO_BYTES, NO_BYTES, this.#info, NOISE_KEY_BYTES);
    this.#starts.set(key ?? this, (start = startState(this.#label, new Uint8Array(psk))));
    return start;
  }

  #ephemeral(): Uint8Array {
    const secret = new Uint8Array(NOISE_KEY_BYTES);
    this.#entropy.fill(secret);
    return secret;
  }
}

function channelOf(split: Split, key: RingKey | null, payload: Uint8Array): Channel {
  const sealer = new RecordSealer(split.sending);
  return { sealer, opener: new RecordOpener(split.receiving), key, payload };
}

function withLength(message: Uint8Array): Uint8Array {
  const out = new Uint8Array(LENGTH_BYTES + message.length);
  writeLength(out, 0, message.length);
  out.set(message, LENGTH_BYTES);
  return out;
}

function* readMessage(queue: ByteQueue): Parser<Uint8Array> {
  const length = readLength(yield* queue.read(LENGTH_BYTES), 0);
  if (length < HANDSHAKE_OVERHEAD_BYTES || length > MAX_HANDSHAKE_BYTES)
    throw malformedError(`a handshake message has ${length} bytes`);
  return yield* queue.read(length);
}

/** It bounds what a party without the key can make a member buffer and hash. */
const MAX_HANDSHAKE_BYTES = 512;
