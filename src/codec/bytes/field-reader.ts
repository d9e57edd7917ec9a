import $protobuf from 'protobufjs/minimal.js';

import { decodeName } from './cache.ts';

/**
 * Reads protobuf from a plain array. `tag` and `pass` read one-byte varints themselves, because
 * the methods of protobufjs are not small enough to inline. `asCodecError` converts the errors.
 */
export class FieldReader extends $protobuf.Reader {
  /** Moves to a range of another array. */
  reset(bytes: Uint8Array, start = 0, end: number = bytes.length): this {
    this.buf = bytes;
    this.pos = start;
    this.len = end;
    return this;
  }

  override tag(): number {
    const first = this.buf[this.pos] as number;
    if (first >= 0x80 || this.pos >= this.len) return super.tag();
    this.pos += 1;
    return first;
  }

  /** Moves past length-prefixed bytes without creating a view. @returns where they begin */
  pass(): number {
    let length = this.buf[this.pos] as number;
    if (length < 0x80) this.pos += 1;
    else length = this.size();
    const start = this.pos;
    this.pos += length;
    if (this.pos > this.len) throw new RangeError('a field is longer than its message');
    return start;
  }

  /** Interns the text. For bytes that are not UTF-8, protobufjs would throw a TypeError, which counts as our own fault. */
  override stringVerify(): string {
    return decodeName(this.buf, this.pass(), this.pos);
  }

  /** Skips the value of an unknown field. */
  skipField(tag: number): void {
    this.skipType(tag & 7, 0, tag >>> 3);
  }
}
