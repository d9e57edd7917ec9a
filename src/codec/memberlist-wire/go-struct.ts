import { NO_BYTES } from '../bytes/bytes.ts';
import type { EncodedKey } from './msgpack.ts';
import { encodeKey, MsgpackReader } from './msgpack.ts';

/*
 * Go encodes a struct as a msgpack map, with the keys in byte order. A decoder asks for its fields in that
 * order, so one pass nearly always reads the whole map. If entries are left over, the map is indexed and
 * the decoder runs again.
 *
 * So keys may come in any order, the last duplicate wins, missing keys are zero and unknown keys are skipped.
 */

const KEY_NAMES = [
  'Addr',
  'Algo',
  'Buf',
  'Error',
  'From',
  'Incarnation',
  'Join',
  'Meta',
  'Nack',
  'Name',
  'Node',
  'Nodes',
  'Payload',
  'Port',
  'SeqNo',
  'SourceAddr',
  'SourceNode',
  'SourcePort',
  'State',
  'Target',
  'UserMsgLen',
  'UserStateLen',
  'Vsn',
] as const;
const KEY_BY_NAME = new Map<string | null, EncodedKey>(KEY_NAMES.map((n) => [n, encodeKey(n)]));

/** The keys of all structs. */
export const KEY = Object.fromEntries(KEY_BY_NAME) as Record<
  (typeof KEY_NAMES)[number],
  EncodedKey
>;

/**
 * Decodes the struct at an offset, ignoring trailing bytes.
 *
 * @throws CodecError `ERR_CODEC_TRUNCATED`, `ERR_CODEC_MALFORMED`, `ERR_CODEC_LIMIT`
 */
export function decodeStruct<T>(bytes: Uint8Array, at: number, read: (s: GoStruct) => T): T {
  const struct = new GoStruct(bytes, at);
  const value = read(struct);
  return struct.unread === 0 ? value : new GoStruct(bytes, at).readIndexed(read);
}

/** Gives a decoder the fields of one map. */
export class GoStruct {
  unread: number;
  readonly #reader: MsgpackReader;
  #positions: Map<EncodedKey | undefined, number> | null = null;

  constructor(bytes: Uint8Array, at: number) {
    this.#reader = new MsgpackReader(bytes, at);
    this.unread = this.#reader.mapEntries();
  }

  text(key: EncodedKey): string {
    return this.find(key)?.text() ?? '';
  }

  bytes(key: EncodedKey): Uint8Array {
    return this.find(key)?.bytes() ?? NO_BYTES;
  }

  boolean(key: EncodedKey): boolean {
    return this.find(key)?.boolean() ?? false;
  }

  /** The caller checks the range. */
  integer(key: EncodedKey): number {
    return this.find(key)?.integer() ?? 0;
  }

  /** Returns a reader at the value of a key, or null if the key is missing. */
  find(key: EncodedKey): MsgpackReader | null {
    const reader = this.#reader;
    if (this.unread > 0 && reader.accept(key)) {
      this.unread -= 1;
      return reader;
    }
    return this.#lookUp(key);
  }

  #lookUp(key: EncodedKey): MsgpackReader | null {
    const position = this.#positions?.get(key);
    if (position === undefined) return null;
    this.#reader.position = position;
    return this.#reader;
  }

  /** Notes where each value is, then runs the decoder. All unknown keys share one note. */
  readIndexed<T>(read: (s: GoStruct) => T): T {
    this.#positions = new Map();
    try {
      for (; this.unread > 0; this.unread -= 1) {
        this.#positions.set(KEY_BY_NAME.get(this.#reader.key()), this.#reader.position);
        this.#reader.skip();
      }
    } catch (error) {
      // If the decoder knows the damaged field, its error is more exact.
      this.unread = 0;
      read(this);
      throw error;
    }
    return read(this);
  }
}
