import { CryptoError, StateError } from '../../runtime/errors.ts';
import { concatBytes, copyBytes } from '../bytes/bytes.ts';
import type {
  AcceptedStream,
  InitiatedStream,
  StreamEnvelope,
  StreamEnvelopeOptions,
} from '../envelope.ts';
import type { RingKey } from '../keys/keyring.ts';
import { labelHeader } from '../common/headers.ts';
import { MAX_REFUSAL_BYTES } from '../limits.ts';
import type { ErrorMessage } from '../messages.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { SALT_BYTES, SEALED_MARK, SealingKeys } from './secretbox.ts';
import type { CandidateKey } from './stream-opener.ts';
import { FrameOpener } from './stream-opener.ts';
import type { StreamBeginning } from './stream-sealer.ts';
import { FrameSealer } from './stream-sealer.ts';
import { encodeStreamMessage } from './stream-messages.ts';

/*
 * A stream carries one request and at most one reply, each in frames (stream-frame.ts):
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

interface SealedRequest {
  readonly ringKey: RingKey;
  readonly salt: Uint8Array;
}

/** Frames streams, and seals them with secretbox. */
export class StreamCodec implements StreamEnvelope {
  readonly #options: StreamEnvelopeOptions;
  readonly #label: Uint8Array;
  readonly #keys: SealingKeys;

  constructor(options: StreamEnvelopeOptions) {
    this.#options = options;
    this.#label = copyBytes(options.label);
    this.#keys = new SealingKeys(this.#label);
  }

  /** Both directions for the side that dials. The key is chosen now. */
  initiate(): InitiatedStream {
    const { keyring, verifyOutgoing, compression } = this.#options;
    const header = labelHeader(this.#label);
    if (!verifyOutgoing || !keyring.isEnabled) {
      const beginning = plainBeginning(header);
      return {
        request: new FrameSealer(() => beginning, compression),
        reply: this.#plainReply(),
      };
    }
    const sealed = { ringKey: keyring.primary, salt: this.#newSalt() };
    const secret = { key: this.#keys.request(sealed.ringKey), salt: sealed.salt };
    const beginning = sealedBeginning(header, secret);
    keyring.countSealed(sealed.ringKey);
    return {
      request: new FrameSealer(() => beginning, compression),
      reply: this.#sealedReply(sealed),
    };
  }

  /** Both directions for the side that accepts. */
  accept(): AcceptedStream {
    let sealed: SealedRequest | null = null;
    let isOpened = false;
    let tried: readonly RingKey[] = [];
    const request = new FrameOpener({
      label: this.#options.skipInboundLabelCheck === true ? null : this.#label,
      plain: () => (this.#refusesPlain() ? 'refuse' : 'accept'),
      candidates: () => {
        tried = this.#options.keyring.entries();
        if (tried.length === 0) throw sealedError('a stream is sealed, and we have no key');
        return tried.map((key) => candidate(key, this.#keys.request(key)));
      },
      opened: (how) => {
        isOpened = true;
        const ringKey = how === null ? undefined : tried[how.candidate];
        if (how !== null && ringKey !== undefined) sealed = { ringKey, salt: how.salt };
      },
    });
    const begin = (): StreamBeginning => {
      if (!isOpened) throw new StateError('ERR_INTERNAL', 'a reply before the request was opened');
      return sealed === null ? plainBeginning(new Uint8Array(0)) : this.#replyBeginning(sealed);
    };
    const reply = new FrameSealer(begin, this.#options.compression);
    const refuse = (error: ErrorMessage): Uint8Array[] => {
      const sealer = new FrameSealer(sealed === null ? () => PLAIN_BEGINNING : begin, false);
      return [...sealer.push(encodeRefusal(error)), ...sealer.finish()];
    };
    return { request, reply, refuse };
  }

  #replyBeginning(request: SealedRequest): StreamBeginning {
    const key = this.#keys.reply(request.ringKey, request.salt);
    this.#options.keyring.countSealed(request.ringKey);
    return sealedBeginning(new Uint8Array(0), { key, salt: this.#newSalt() });
  }

  #plainReply(): FrameOpener {
    return new FrameOpener({
      label: null,
      plain: () => (this.#refusesPlain() ? 'refuse' : 'accept'),
      candidates: () => {
        throw sealedError('received a sealed reply to an unsealed request');
      },
      opened: () => undefined,
    });
  }

  #sealedReply(request: SealedRequest): FrameOpener {
    return new FrameOpener({
      label: null,
      plain: () => 'hint',
      candidates: () => [
        candidate(request.ringKey, this.#keys.reply(request.ringKey, request.salt)),
      ],
      opened: () => undefined,
    });
  }

  #refusesPlain(): boolean {
    return this.#options.verifyIncoming && this.#options.keyring.isEnabled;
  }

  #newSalt(): Uint8Array {
    const salt = new Uint8Array(SALT_BYTES);
    this.#options.entropy.fill(salt);
    return salt;
  }
}

function candidate(ringKey: RingKey, key: Uint8Array): CandidateKey {
  return { key, fingerprint: ringKey.fingerprint };
}

function sealedError(message: string): CryptoError {
  return new CryptoError('ERR_SEALED', message);
}

function plainBeginning(header: Uint8Array): StreamBeginning {
  const preamble = concatBytes([header, Uint8Array.of(MESSAGE_TYPE.framed)]);
  return { preamble, secret: null };
}

function sealedBeginning(
  header: Uint8Array,
  secret: { readonly key: Uint8Array; readonly salt: Uint8Array },
): StreamBeginning {
  const marks = Uint8Array.of(MESSAGE_TYPE.sealed, SEALED_MARK);
  return { preamble: concatBytes([header, marks, secret.salt]), secret };
}

/** Encodes a refusal, replacing lone surrogates and truncating the text to fit. */
function encodeRefusal(error: ErrorMessage): Uint8Array {
  const wellFormed = error.text.replace(/\p{Surrogate}/gu, '\ufffd');
  let characters = Array.from(
    wellFormed.slice(0, MAX_REFUSAL_BYTES).replace(/\p{Surrogate}$/u, ''),
  );
  let message: Uint8Array;
  do {
    message = concatBytes([...encodeStreamMessage({ ...error, text: characters.join('') })]);
    characters = characters.slice(0, characters.length >>> 1);
  } while (message.length > MAX_REFUSAL_BYTES);
  return message;
}

const PLAIN_BEGINNING = plainBeginning(new Uint8Array(0));
