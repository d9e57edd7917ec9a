import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

/** A page of the manual, which a test follows from top to bottom. */
export class Page {
  readonly path: string;
  readonly text: string;
  readonly #unread: { language: string; code: string }[];

  /** @param part - the headings at which the test begins and ends, if another test follows the rest */
  constructor(path: string, part: { from?: string; to?: string } = {}) {
    const whole = readFileSync(path, 'utf8');
    const [from, to] = [part.from, part.to].map((it) => it && whole.indexOf(`\n## ${it}\n`));
    assert.ok(from !== -1 && to !== -1, `${path} lacks a heading of ${JSON.stringify(part)}`);
    this.path = path;
    this.text = whole.slice(from || 0, to || undefined);
    this.#unread = [...this.text.matchAll(/^```(\w+).*\n([^]*?)^```$/gm)].map(
      ([, language = '', code = '']) => ({ language, code }),
    );
  }

  /** The languages of the code blocks that have not been taken yet. */
  get unread(): string[] {
    return this.#unread.map(({ language }) => language);
  }

  /** Takes the next code block, which must be in this language. So a new block fails the test until it is followed. */
  next(language: string): string {
    const block = this.#unread.shift();
    assert.equal(block?.language, language, `${this.path} has another block here: ${block?.code}`);
    return block.code;
  }

  /** Takes the next block of shell commands. */
  nextCommands(): string[] {
    return this.next('sh').trim().split('\n');
  }

  /** Returns a command or a message, after checking that a sentence of the page quotes it. */
  quotes(words: string): string {
    const prose = this.text.replaceAll('\n', ' ');
    assert.ok(prose.includes(`\`${words}\``), `${this.path} no longer says: ${words}`);
    return words;
  }
}
