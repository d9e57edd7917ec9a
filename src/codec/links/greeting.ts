import { ByteWriter } from '../bytes/byte-writer.ts';
import { NO_BYTES } from '../bytes/bytes.ts';
import { CopyingReader } from '../bytes/protobuf.ts';
import { encodeText } from '../bytes/text.ts';
import { asCodecError, malformedError } from '../errors.ts';
import { requireName } from '../field-checks.ts';
import { readCount } from './records.ts';

/*
 * Both ends of a link introduce themselves in the handshake of each of its connections:
 *
 *   "L" | from | to | process | serial | since | address        texts with their lengths; numbers and lengths as varints
 *
 * Bytes after these are ignored, so that later releases can add fields.
 */

const MARK = 0x4c;

/** One end of a link. */
export interface LinkGreeting {
  readonly from: string;
  /** The intended member. Another node may have taken over its address. */
  readonly to: string;
  /** A random number that identifies the process. */
  readonly process: number;
  /** Counts the links of that process. Each one numbers the frames that it sends from 0. */
  readonly serial: number;
  /** The first of the links whose count of received frames this one continues. */
  readonly since: number;
  /** The address that this end advertises, which tells two processes of one name apart. */
  readonly address?: string | undefined;
}

export function encodeLinkGreeting(greeting: LinkGreeting): Uint8Array {
  const { from, to, process, serial, since, address } = greeting;
  const out = new ByteWriter(NO_BYTES).byte(MARK);
  for (const name of [from, to].map(encodeText)) out.varint(name.length).put(name);
  out.varint(process).varint(serial).varint(since);
  if (address !== undefined) out.varint(address.length).put(encodeText(address));
  return out.finish();
}

/** @throws CodecError */
export function decodeLinkGreeting(bytes: Uint8Array): LinkGreeting {
  if (bytes[0] !== MARK) throw malformedError('not the greeting of a link');
  try {
    const reader = new CopyingReader(bytes).reset(bytes, 1);
    const from = requireName(reader.stringVerify());
    const to = requireName(reader.stringVerify());
    const [process, serial, since] = [readCount(reader), readCount(reader), readCount(reader)];
    const greeting = { from, to, process, serial, since };
    return reader.pos < reader.len ? { ...greeting, address: reader.stringVerify() } : greeting;
  } catch (error) {
    throw asCodecError('link greeting', error);
  }
}
