import $protobuf from 'protobufjs/minimal.js';

import { asCodecError } from '../errors.ts';
import { copyBytes, copyRange } from './bytes.ts';
import { FieldReader } from './field-reader.ts';
import { requireText } from './text.ts';

/* Runs the generated code. Text is strict UTF-8 in both directions. */

/** Copies bytes, so that a decoded message shares no memory with its input. */
export class CopyingReader extends FieldReader {
  override bytes(): Uint8Array {
    return copyRange(this.buf, this.pass(), this.pos);
  }
}

/** Decodes a message. @throws CodecError about `what` */
export function decodeBody<T>(what: string, type: Decoder<T>, bytes: Uint8Array): T {
  try {
    return type.decode(new CopyingReader(bytes));
  } catch (error) {
    throw asCodecError(what, error);
  }
}

interface Decoder<T> {
  decode(reader: CopyingReader): T;
}

/** Rejects lone surrogates, which protobufjs would replace. */
class StrictWriter extends $protobuf.Writer {
  override string(value: string): $protobuf.Writer {
    return super.string(requireText(value));
  }
}

interface Encoder<P> {
  encode(properties: P, writer?: $protobuf.Writer): $protobuf.Writer;
}

/** Encodes a message into a new array. */
export function encodeBody<P>(encoder: Encoder<P>, properties: P): Uint8Array {
  return copyBytes(encoder.encode(properties, new StrictWriter()).finish(true));
}

const scratch = new StrictWriter();

/** Encodes a small message. @returns a view, valid until the next call */
export function encodeView<P>(encoder: Encoder<P>, properties: P): Uint8Array {
  return encoder.encode(properties, scratch.reset()).finish(true);
}
