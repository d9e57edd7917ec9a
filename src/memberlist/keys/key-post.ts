import type { RingKey } from '../../codec/index.ts';
import { KeyMessageCodec, wireKeyLengths } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import { decodeKeyBody, encodeKeyBody, isKeyBody } from '../key-state/key-body.ts';
import type { KeyMessage } from '../key-state/key-state.ts';
import { readVersion1, writeVersion1 } from '../older/index.ts';
import type { SharedKeys } from './shared-keys.ts';

type Context = Uses<'config' | 'ports'>;

/** How a datagram is sealed and written. Version 1 is in `older/`. */
export interface Envelope {
  readonly key: RingKey;
  readonly version: 1 | 2;
  /** Carries the datagram in place of a packet. */
  readonly carry?: ((datagram: Uint8Array) => void) | undefined;
}

/** Sends and opens key datagrams. It sends only what `SharedKeys.view` shows. */
export class KeyPost {
  readonly #context: Context;
  readonly #keys: SharedKeys;
  readonly #codec: KeyMessageCodec;

  constructor(context: Context, keys: SharedKeys) {
    const { config, ports } = context;
    this.#context = context;
    this.#keys = keys;
    this.#codec = new KeyMessageCodec({ label: config.label, entropy: ports.entropy });
  }

  /** Opens a datagram with any key that we have. Returns null if it is invalid; a copy has no message. */
  open(datagram: Uint8Array): (Envelope & { readonly message: KeyMessage | null }) | null {
    const { awaited, held } = this.#keys;
    const keys = [...(awaited === null ? [] : [awaited]), ...held.all, ...held.spare];
    const opened = this.#codec.open(datagram, keys);
    if (opened === null) return null;
    const { body, key } = opened;
    const lengths = wireKeyLengths(this.#context.config.wire);
    if (isKeyBody(body)) {
      const message = decodeKeyBody(body, lengths);
      return message && { key, version: 2, message };
    }
    const read = readVersion1(body, lengths);
    return read && { key, version: 1, ...read };
  }

  send(
    to: Address,
    { carry, key, version }: Envelope,
    kind: KeyMessage['kind'],
    token: number,
  ): void {
    if (kind !== 'ask') this.#keys.sendingUnder(key);
    const { held, view } = this.#keys;
    // A request goes out under keys that may have been revoked meanwhile, so it holds no key.
    const primary = { fingerprint: view.primary.fingerprint, bytes: null };
    const shown = kind === 'ask' ? { ...view, primary, other: null, admitting: [] } : view;
    const message = { ...shown, kind, token };
    const body = version === 2 ? encodeKeyBody(message) : writeVersion1(message, key, held);
    if (body === null) return;
    const datagram = this.#codec.seal(body, key);
    if (carry === undefined) this.#context.ports.transport.sendPacket(to, datagram);
    else carry(datagram);
  }
}
