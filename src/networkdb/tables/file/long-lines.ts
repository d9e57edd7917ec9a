import { continueCrc32 } from '../../../codec/index.ts';
import type { LineParts } from '../../../runtime/index.ts';
import { splitLines, utf8, ZEROS } from '../../../runtime/index.ts';
import { claimedChecksum } from './tables-file-text.ts';

/*
 * Damage can make a line of any length: a power cut leaves zeros, and erased flash has no line feeds either. A valid
 * line has no useful limit, because the file may be from a time when `maxValueBytes` was higher. So a reader keeps only
 * the start of a long line, and computes its checksum on the way. Only if the checksum is right does it read the line a
 * second time, in full.
 */

/**
 * The most characters of a line that are kept on the first read. That fits a value of the default `maxValueBytes` with
 * all of its characters escaped.
 */
const HELD_LENGTH = 8 * 2 ** 20;
/** A longer line than this counts as damaged. It is half of the longest string that V8 allows. */
const MAX_LINE_LENGTH = 2 ** 28;

/** Collects one line after another, in bounded memory. */
export class LineBuffer {
  #text = '';
  #long: LongLine | null = null;

  add(part: string): void {
    if (this.#long !== null) return this.#long.add(part);
    this.#text += part;
    if (this.#text.length > HELD_LENGTH) this.#long = new LongLine(this.#text);
  }

  /**
   * Ends the current line.
   *
   * @returns the line, or only its start if it is long and invalid. Null if it is long and valid, so that the caller
   * must read it again
   */
  end(): string | null {
    const line = this.#long === null ? this.#text : this.#long.end();
    this.#text = '';
    this.#long = null;
    return line;
  }
}

class LongLine {
  #start: string;
  #length: number;
  #hasContent: boolean;
  /** The checksum that the line claims. Null once it cannot be valid. */
  #claimed: number | null;
  #checksum = 0;
  /** The checksum without trailing blanks, which readers ignore. */
  #trimmedChecksum = 0;
  /** The first half of a surrogate pair that ended the last part. */
  #half = '';

  constructor(start: string) {
    const claim = claimedChecksum(start);
    this.#start = start;
    this.#length = start.length;
    this.#hasContent = CONTENT.test(start);
    this.#claimed = claim?.checksum ?? null;
    if (claim !== null) this.#check(start.slice(claim.from));
  }

  add(part: string): void {
    this.#length += part.length;
    if (!this.#hasContent && part !== ZEROS && CONTENT.test(part)) {
      // Mark the kept start as having content. Otherwise it would pass for a blank line, or for a file of zeros.
      this.#hasContent = true;
      this.#start += '?';
    }
    if (this.#claimed !== null) this.#check(part);
  }

  end(): string | null {
    return this.#claimed === this.#trimmedChecksum ? null : this.#start;
  }

  #check(part: string): void {
    if (this.#length > MAX_LINE_LENGTH || part.includes('\0')) {
      this.#claimed = null;
      return;
    }
    const text = this.#half + part;
    const whole = /[\ud800-\udbff]/.test(text.slice(-1)) ? text.slice(0, -1) : text;
    const body = whole.trimEnd();
    this.#half = text.slice(whole.length);
    if (body !== '')
      this.#trimmedChecksum = this.#checksum = continueCrc32(this.#checksum, utf8(body));
    this.#checksum = continueCrc32(this.#checksum, utf8(whole.slice(body.length)));
  }
}

/**
 * Yields the lines of a tables file, piece by piece. Of a long line that is damaged, it yields only the start.
 *
 * @param readAgain - gives the same text once more. It is called only if a long line is valid
 */
export async function* linesOfLog(
  pieces: AsyncIterable<string>,
  readAgain: () => AsyncIterable<string>,
): AsyncGenerator<readonly string[], void> {
  const buffer = new LineBuffer();
  let second: SecondReader | undefined;
  let count = 0;
  try {
    for await (const { ended, rest } of splitLines(pieces)) {
      const lines: string[] = [];
      for (const part of ended) {
        buffer.add(part);
        lines.push(buffer.end() ?? (await (second ??= new SecondReader(readAgain())).line(count)));
        count += 1;
      }
      buffer.add(rest);
      if (lines.length > 0) yield lines;
    }
  } finally {
    await second?.close();
  }
}

/**
 * Reads the long lines again in full. It only moves forward through the file, so the file is read at most twice,
 * however many long lines it has.
 */
class SecondReader {
  readonly #pieces: AsyncGenerator<LineParts, void>;
  #current: LineParts = { ended: [], rest: '' };
  /** The index of the line to which the first of the current parts belongs. */
  #first = 0;

  constructor(pieces: AsyncIterable<string>) {
    this.#pieces = splitLines(pieces);
  }

  /** @param index - from 0, and higher than at the last call */
  async line(index: number): Promise<string> {
    let text = '';
    while (text.length <= MAX_LINE_LENGTH) {
      const { ended, rest } = this.#current;
      const last = ended[index - this.#first];
      if (last !== undefined) return text + last;
      this.#first += ended.length;
      if (this.#first === index) text += rest;
      const next = await this.#pieces.next();
      if (next.done === true) break;
      this.#current = next.value;
    }
    // Another process has changed the file meanwhile, so the line counts as damaged.
    this.#current = { ended: [], rest: '' };
    return '?';
  }

  async close(): Promise<void> {
    await this.#pieces.return();
  }
}

const CONTENT = /[^\0\s]/;
