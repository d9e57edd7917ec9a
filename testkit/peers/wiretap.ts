import type { RingKey } from '../../src/codec/index.ts';
import { isKeyMessage, KeyMessageCodec, NO_BYTES, ringKeyOf } from '../../src/codec/index.ts';
import { decodeKeyBody, isKeyBody } from '../../src/cluster/key-state/key-body.ts';

/** Opens every key datagram of a simulated network, and notices keys in them that must never be sent. */
export class Wiretap {
  /** Fingerprints of the operator's keys that were sent under another key. */
  readonly leaked: Set<string> = new Set<string>();
  #opened = 0;
  readonly #codec = new KeyMessageCodec({ label: NO_BYTES, entropy: { fill: () => undefined } });
  readonly #keys = new Map<string, RingKey>();
  readonly #secret: RingKey[] = [];

  /** The number of datagrams that were read. */
  get opened(): number {
    return this.#opened;
  }

  /** Tells the tap of a key that an operator distributes. */
  watch(bytes: Uint8Array): void {
    const key = ringKeyOf(bytes);
    this.#secret.push(key);
    this.#keys.set(key.fingerprint, key);
  }

  hear(datagram: Uint8Array): void {
    const opened = isKeyMessage(datagram) && this.#codec.open(datagram, [...this.#keys.values()]);
    if (opened === false || opened === null) return;
    this.#opened += 1;
    const body = Buffer.from(opened.body);
    for (const key of this.#secret) {
      // Members of 0.2 are sent a key under that key itself.
      const isOwnSeal = key === opened.key && !isKeyBody(body);
      if (!isOwnSeal && body.includes(Buffer.from(key.bytes))) this.leaked.add(key.fingerprint);
    }
    const message = decodeKeyBody(body, [32]);
    for (const key of [message?.primary, message?.other]) {
      if (key?.bytes) this.#keys.set(key.fingerprint, ringKeyOf(key.bytes));
    }
  }
}
