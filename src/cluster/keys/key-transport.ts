import type { RingKey } from '../../codec/index.ts';
import { KeyMessageCodec, keyMessageNonce, wireKeyLengths } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import type { Uses } from '../../memberlist/index.ts';
import { decodeKeyBody, encodeKeyBody } from '../key-state/key-body.ts';
import type { KeyMessage } from '../key-state/key-message.ts';
import { answersRequest } from '../key-state/key-message.ts';
import { includesKey, usableKeys } from '../key-state/state.ts';
import { openingKeys } from '../key-state/outgoing.ts';
import { keyDatagramReader, sharesTime } from '../../memberlist/index.ts';
import type { KeyStore } from './key-store.ts';
import type { MajorityContext } from './majority.ts';

type Context = Uses<'config' | 'datedNonces' | 'ports' | 'replays'> & MajorityContext;

/** The key that encrypts a datagram, and the way that it takes. */
export interface Envelope {
  readonly key: RingKey;
  /** If set, this function sends the datagram over a stream, and no packet is sent. */
  readonly carry?: ((datagram: Uint8Array) => void) | undefined;
}

/**
 * Sends and decrypts key datagrams. All that it sends comes from `keyMessageOf()` in `key-state/outgoing.ts`, which leaves
 * out the keys that must not be sent.
 */
export class KeyTransport {
  readonly #context: Context;
  readonly #store: KeyStore;
  readonly #codec: KeyMessageCodec;
  readonly #onStreamAnswer: (datagram: Uint8Array, from: Address) => void;

  constructor(
    context: Context,
    store: KeyStore,
    onStreamAnswer: (datagram: Uint8Array, from: Address) => void,
  ) {
    const { config, datedNonces, ports } = context;
    this.#context = context;
    this.#store = store;
    this.#onStreamAnswer = onStreamAnswer;
    const entropy = sharesTime(config) ? datedNonces : ports.entropy;
    this.#codec = new KeyMessageCodec({ label: config.label, entropy });
  }

  /** Opens a datagram with any key that we have. Returns null if it is invalid or a replay. */
  open(datagram: Uint8Array, from: Address): (Envelope & { readonly message: KeyMessage }) | null {
    const opened = this.#codec.open(datagram, openingKeys(this.#store.keys));
    if (opened === null) return null;
    const { body, key } = opened;
    const message = decodeKeyBody(body, wireKeyLengths(this.#context.config.wire));
    return message === null || this.#isReplay(datagram, message, key, from)
      ? null
      : { key, message };
  }

  /**
   * Whether an opened datagram is a duplicate, or minutes old.
   *
   * The age is measured in the time on which the members agree. A request for the current key and its answer always
   * pass, because a process without that key cannot learn this time. Replaying them does no harm: the request holds no
   * key, and the answer counts only with the random token of an open request.
   */
  #isReplay(datagram: Uint8Array, message: KeyMessage, key: RingKey, from: Address): boolean {
    if (message.kind === 'ask' || answersRequest(message)) return false;
    // A message under a key that is out of use cannot change our keys. Skip the check for it, because the check would
    // let it advance the cluster's time.
    if (!includesKey(usableKeys(this.#store.keys), key)) return false;
    return !this.#context.replays.admits(keyMessageNonce(datagram), from);
  }

  send(to: Address, { carry, key }: Envelope, kind: KeyMessage['kind'], token: number): void {
    const isOutnumbered = kind === 'answer' && this.#context.absent.isOutnumbered;
    const body = encodeKeyBody({ ...this.#store.message(kind, token, key), isOutnumbered });
    const datagram = this.#codec.seal(body, key);
    if (carry === undefined) this.#context.ports.transport.sendPacket(to, datagram);
    else carry(datagram);
  }

  /** Sends a datagram over a new stream, which also brings the answer. @returns a function that ends the stream */
  stream(to: Address, key: RingKey, kind: KeyMessage['kind'], token: number): () => void {
    const connection = this.#context.ports.transport.dial(to, {
      onData: keyDatagramReader((answer) => this.#onStreamAnswer(answer, to)),
      onClose: () => undefined,
    });
    this.send(to, { key, carry: (datagram) => void connection.write(datagram) }, kind, token);
    return () => connection.destroy();
  }
}
