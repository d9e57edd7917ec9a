import { decodeKeyBody } from '../../src/cluster/key-state/key-body.ts';
import type { KeyMessage } from '../../src/cluster/key-state/key-message.ts';
import type { RingKey } from '../../src/codec/index.ts';
import {
  AES_KEY_LENGTHS,
  isKeyMessage,
  keyId,
  KeyMessageCodec,
  NO_BYTES,
  ringKeyOf,
} from '../../src/codec/index.ts';
import type { Entropy } from '../../src/runtime/index.ts';

/** Opens the key datagrams of a simulated network, and notices keys in them that must never be sent. */
export class Wiretap {
  /** Fingerprints of the operator's keys that a datagram held, or offered to fetch by their ids. */
  readonly leaked: Set<string> = new Set<string>();
  #opened = 0;
  readonly #codec = new KeyMessageCodec({ label: NO_BYTES, entropy: { fill: () => undefined } });
  readonly #keys: RingKey[] = [];
  readonly #secret: RingKey[] = [];

  /** The number of datagrams that were read. */
  get opened(): number {
    return this.#opened;
  }

  /** Tells the tap of a key that an operator distributes. */
  watch(bytes: Uint8Array): void {
    this.#secret.push(ringKeyOf(bytes));
    this.learn(bytes);
  }

  /** Tells the tap of a key that may be sent. */
  learn(bytes: Uint8Array): void {
    this.#keys.push(ringKeyOf(bytes));
  }

  /** Learns the random keys that a member makes, which no recording gives away. */
  spyOn({ entropy }: { readonly entropy: Entropy }): void {
    const fill = entropy.fill.bind(entropy);
    entropy.fill = (bytes) => {
      fill(bytes);
      if (bytes.length === 32) this.learn(bytes);
    };
  }

  /** @returns the message, in which ids may stand for keys; null if the tap cannot read it */
  hear(datagram: Uint8Array): KeyMessage | null {
    const opened = isKeyMessage(datagram) ? this.#codec.open(datagram, this.#keys) : null;
    if (opened === null) return null;
    this.#opened += 1;
    const body = Buffer.from(opened.body);
    for (const { bytes, fingerprint } of this.#secret) {
      if ([bytes, keyId(bytes)].some((it) => body.includes(Buffer.from(it))))
        this.leaked.add(fingerprint);
    }
    return decodeKeyBody(body, AES_KEY_LENGTHS);
  }
}
