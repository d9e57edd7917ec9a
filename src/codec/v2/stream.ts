import { CryptoError, StateError } from '../../runtime/errors.ts';
import { copyBytes, NO_BYTES } from '../bytes/bytes.ts';
import { labelHeader, refusesPlain, sealingKey } from '../framing/datagram.ts';
import type {
  AcceptedStream,
  InitiatedStream,
  StreamEnvelope,
  StreamEnvelopeOptions,
} from '../envelope.ts';
import { sealedError } from '../errors.ts';
import type { RingKey } from '../keys/keyring.ts';
import type { ErrorMessage } from '../messages.ts';
import type { FrameCompression } from '../protobuf-wire/frames.ts';
import { encodeRefusal } from '../protobuf-wire/refusals.ts';
import type { FrameSecret } from './frames.ts';
import { BoxOpener, BoxSealer, SALT_BYTES } from './frames.ts';
import { deriveKey, keyDeriver } from '../ciphers/secretbox.ts';

/*
 * The streams of release 2.0. Each carries one request and at most one reply, each in frames (frames.ts):
 *
 *   dialler -> acceptor   [f4 length label]  0a e2 salt(16) frame*      sealed
 *                         [f4 length label]  0e frame*                  not sealed
 *   acceptor -> dialler   the same without a label
 *
 * The reply is sealed if the request was, with a key derived from the same keyring key and the request's
 * salt. So both sides agree during a rotation, and neither a reply to another request nor a reflected
 * request decrypts. An acceptor that cannot decrypt a request may send a plaintext refusal, which the
 * dialler treats only as a hint.
 */

/** Frames streams, and seals them with secretbox. */
export class StreamCodec implements StreamEnvelope {
  readonly #options: StreamEnvelopeOptions;
  readonly #label: Uint8Array;
  readonly #requestKeyOf: (key: RingKey) => Uint8Array;

  constructor(options: StreamEnvelopeOptions) {
    this.#options = options;
    this.#label = copyBytes(options.label);
    this.#requestKeyOf = keyDeriver('stream request', this.#label);
  }

  /** Both directions for the side that dials. The key is chosen now. */
  initiate(readsBrotli = false): InitiatedStream {
    const header = labelHeader(this.#label);
    const ringKey = sealingKey(this.#options);
    const secret = ringKey && this.#newSecret(ringKey, this.#requestKeyOf(ringKey));
    const reply = new BoxOpener({
      label: null,
      plain: () => (ringKey === null ? this.#plainRule() : 'hint'),
      keys: () => {
        if (ringKey !== null) return [ringKey];
        throw new CryptoError('ERR_SEALED', 'received a sealed reply to an unsealed request');
      },
      derive: (key) => deriveKey('stream reply', this.#label, key, secret?.salt),
    });
    return {
      request: new BoxSealer(header, () => secret, this.#compression(readsBrotli)),
      reply,
    };
  }

  /** Both directions for the side that accepts. */
  accept(): AcceptedStream {
    const { keyring, skipInboundLabelCheck } = this.#options;
    let isOpened = false;
    let ringKey: RingKey | null = null;
    const request = new BoxOpener({
      label: skipInboundLabelCheck === true ? null : this.#label,
      plain: () => this.#plainRule(),
      keys: () => {
        if (!keyring.isEnabled) throw sealedError('stream');
        return keyring.openers();
      },
      derive: this.#requestKeyOf,
      opened: (key) => {
        isOpened = true;
        ringKey = key;
      },
    });
    const replySecret = (): FrameSecret | null => {
      if (ringKey === null) return null;
      const key = deriveKey('stream reply', this.#label, ringKey, request.nonce as Uint8Array);
      return this.#newSecret(ringKey, key);
    };
    const beginReply = (): FrameSecret | null => {
      if (!isOpened)
        throw new StateError('ERR_INTERNAL', 'cannot reply before the request has been read');
      return replySecret();
    };
    const refuse = (error: ErrorMessage): Uint8Array[] => {
      const sealer = new BoxSealer(NO_BYTES, replySecret, 'none');
      return [...sealer.push(encodeRefusal(error)), ...sealer.finish()];
    };
    return {
      request,
      reply: new BoxSealer(NO_BYTES, beginReply, this.#compression(false)),
      refuse,
    };
  }

  #compression(readsBrotli: boolean): FrameCompression {
    if (!this.#options.compression) return 'none';
    return readsBrotli ? 'brotli' : 'lzw';
  }

  #plainRule(): 'refuse' | 'accept' {
    return refusesPlain(this.#options) ? 'refuse' : 'accept';
  }

  /** @param key - derived from `ringKey` */
  #newSecret(ringKey: RingKey, key: Uint8Array): FrameSecret {
    const salt = new Uint8Array(SALT_BYTES);
    this.#options.entropy.fill(salt);
    this.#options.keyring.countSealed(ringKey);
    return { key, salt, entropy: this.#options.entropy };
  }
}
