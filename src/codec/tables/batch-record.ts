import { ByteWriter } from '../bytes/byte-writer.ts';
import { plainBytes } from '../bytes/bytes.ts';
import { FieldReader } from '../bytes/field-reader.ts';
import { asCodecError, malformedError } from '../errors.ts';
import type { KeptTableEvent } from './table-event.ts';
import { TableEventReader, writeTableEvent } from './table-event.ts';

/*
 * The record of a batch, as it is sent and saved behind its deadline:
 *
 *   record  version | write*
 *   write   length | TableEvent
 *
 * The version is one byte, and the length a varint. `test/golden/` has a sample of each version.
 */

const VERSION = 1;

/** Encodes the writes of a batch. @throws as `encodeTableEventMessage` */
export function encodeBatchRecord(writes: Iterable<KeptTableEvent>): Uint8Array {
  const out = new ByteWriter(new Uint8Array(256)).byte(VERSION);
  const begin = (bodyBytes: number): ByteWriter => out.varint(bodyBytes);
  for (const write of writes) writeTableEvent(write, begin);
  return out.bytes.subarray(0, out.at);
}

/**
 * Decodes the writes of a batch. Their values are copied when they are read.
 *
 * @throws CodecError for invalid input or an unknown version
 */
export function decodeBatchRecord(data: Uint8Array): TableEventReader[] {
  if (data[0] !== VERSION) throw malformedError('the record of a batch has an unknown version');
  const reader = new FieldReader(plainBytes(data));
  const writes: TableEventReader[] = [];
  try {
    for (reader.pos = 1; reader.pos < reader.len;) {
      const start = reader.pass();
      const write = new TableEventReader().read(reader.buf, start, reader.pos);
      if (write.kind === 'invalid') throw malformedError('a write of a batch has no kind');
      writes.push(write);
    }
  } catch (error) {
    throw asCodecError('record of a batch', error);
  }
  return writes;
}
