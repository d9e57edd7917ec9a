import { logHead } from './tables-file-text.ts';

/**
 * Detects a tables file that was cut off inside its header. It holds back the start of the file until there is more
 * than a header, because the parser would take a truncated header for that of another cluster.
 */
export class HeadCheck {
  /** Whether the file is more than a header, and begins exactly as this release writes it. */
  isRegular = false;
  readonly #heads: readonly string[];
  /** The text so far, with plain line feeds. Null once it is more than a header. */
  #start: string | null = '';

  constructor(label: string) {
    this.#heads = [1, 2].map((version) => logHead(label, version));
  }

  /** Whether the file ended inside its header. An empty file did not: it is a new one. */
  get isCut(): boolean {
    return this.#start !== null && this.#start !== '' && !this.#heads.includes(this.#start);
  }

  /** Yields the pieces of the file, or none if it has no more than a header. */
  async *pass(pieces: AsyncIterable<string>): AsyncGenerator<string, void> {
    let held = '';
    for await (const piece of pieces) {
      if (this.#start === null) yield piece;
      else {
        held += piece;
        this.#start = this.#startOfHead(held);
        if (this.#start !== null) continue;
        this.isRegular = this.#heads.some((head) => held.startsWith(head));
        yield held;
      }
    }
  }

  #startOfHead(text: string): string | null {
    // Ignore a final replacement character, which appears if the file was cut in the middle of a UTF-8 sequence.
    const plain = text.replace(/\r\n?/g, '\n').replace(/\uFFFD$/, '');
    return this.#heads.some((head) => head.startsWith(plain)) ? plain : null;
  }
}
