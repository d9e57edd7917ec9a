import type { ByteWriter } from '../bytes/byte-writer.ts';
import { plainBytes, textBytes } from '../bytes/bytes.ts';
import { FieldReader } from '../bytes/field-reader.ts';
import { encodeText, requireText } from '../bytes/text.ts';
import { asCodecError, malformedError, requireWithin } from '../errors.ts';
import { varintAt } from './envelope.ts';
import type { KeptTableEvent } from './table-event.ts';
import { TableEventReader } from './table-event.ts';
import { isSameHistory } from './write-history.ts';

/*
 * A run holds table events that differ only in time, serial number, key and value. A bulk sync lists each owner's
 * entries by time, so most of them fit into long runs. Only the first event is whole:
 *
 *   run       length | TableEvent | follower*
 *   follower  time step | serial step, if the first event has a serial | key length | key | value length | value
 *
 * All numbers are varints. A step is the difference from the event before. Times do not fall within a run. Serial
 * numbers may, so their step is doubled, and has 1 added if it goes down.
 */

/** The largest first event. It bounds the names, which a receiver checks again for each follower. */
export const MAX_FIRST_BYTES = 4_096;
/** The largest serial step whose doubled form is still exact. */
const MAX_SERIAL_STEP = 2 ** 52 - 1;

/** Whether an event can follow another in a run. */
export function canFollow(last: KeptTableEvent, event: KeptTableEvent): boolean {
  const { time, serial } = event;
  return (
    event.owner === last.owner &&
    event.keyspace === last.keyspace &&
    event.table === last.table &&
    event.kind === last.kind &&
    event.residualReapSeconds === last.residualReapSeconds &&
    isSameHistory(event.history, last.history) &&
    (event.batch ?? 0) === (last.batch ?? 0) &&
    typeof time === 'number' &&
    typeof last.time === 'number' &&
    time >= last.time &&
    (serial === 0) === (last.serial === 0) &&
    Math.abs(serial - last.serial) <= MAX_SERIAL_STEP
  );
}

/** Appends an event that {@link canFollow} the last one. @throws as `requireText` */
export function writeFollower(out: ByteWriter, last: KeptTableEvent, event: KeptTableEvent): void {
  const { key, serial, value } = event;
  out.varint((event.time as number) - (last.time as number));
  const step = serial - last.serial;
  if (serial !== 0) out.varint(step < 0 ? 1 - 2 * step : 2 * step);
  const keyBytes = textBytes(key) === key.length ? key : encodeText(requireText(key));
  out.varint(keyBytes.length).put(keyBytes).varint(value.length).put(value);
}

/** A cursor over the events of a run. */
export class TableRunReader {
  /** The current event. */
  readonly event: TableEventReader = new TableEventReader();
  readonly #reader: FieldReader;

  /** @param data - the body of a GossipMessage of type `tableRun` */
  constructor(data: Uint8Array) {
    this.#reader = new FieldReader(plainBytes(data));
  }

  /**
   * Goes to the next event.
   *
   * @returns the bytes that it takes, or 0 at the end
   * @throws CodecError for invalid input
   */
  next(): number {
    const reader = this.#reader;
    const { pos: start } = reader;
    if (start === reader.len) return 0;
    try {
      if (start === 0) this.#readFirst();
      else this.#readFollower();
    } catch (error) {
      throw asCodecError('run of table events', error);
    }
    return reader.pos - start;
  }

  #readFirst(): void {
    const reader = this.#reader;
    const start = reader.pass();
    requireWithin('first event of a run', reader.pos - start, MAX_FIRST_BYTES);
    this.event.read(reader.buf, start, reader.pos);
  }

  #readFollower(): void {
    const { event } = this;
    const time = Number(event.time) + this.#number();
    let { serial } = event;
    if (serial !== 0) {
      const step = this.#number();
      serial += step % 2 === 0 ? step / 2 : (1 - step) / 2;
      if (!(serial > 0 && serial <= Number.MAX_SAFE_INTEGER))
        throw malformedError('a serial number is out of range');
    }
    if (!(time <= Number.MAX_SAFE_INTEGER)) throw malformedError('a time is out of range');
    event.follow(time, serial, this.#reader);
  }

  #number(): number {
    const reader = this.#reader;
    const { pos: start } = reader;
    return varintAt(reader.buf, start, reader.skip().pos);
  }
}
