/**
 * The location of an event in a received buffer. A view is created only to relay or buffer the event.
 * Most bulk sync events need neither, and a view for each would be a third of all garbage.
 */
export class ByteRange {
  #bytes: Uint8Array;
  #start: number;
  #end: number;

  constructor(bytes: Uint8Array, start: number = 0, end: number = bytes.length) {
    this.#bytes = bytes;
    this.#start = start;
    this.#end = end;
  }

  /** Returns the bytes without copying. */
  view(): Uint8Array {
    return this.#bytes.subarray(this.#start, this.#end);
  }

  /** Points this range at other bytes. */
  move(bytes: Uint8Array, start: number, end: number): void {
    this.#bytes = bytes;
    this.#start = start;
    this.#end = end;
  }
}
