/*
 * Reads JSON that people have typed. `JSON.parse()` does not suffice: it rounds large numbers, reorders fields whose
 * names are numbers, drops a duplicate key without a word, and quotes text that may be secret in its errors.
 *
 * Values stay text, in a compact form: no blanks, numbers as they were typed, fields in their order, and strings as
 * `JSON.stringify()` writes them. Two values that differ only in layout or escapes have the same compact form.
 */

/** A field of the outermost object. */
export interface Field {
  /** The line of its key, from 1. */
  readonly line: number;
  /** Its value, in the compact form. */
  readonly json: string;
}

/** A mistake in the text. Its message quotes nothing, because keys and values may be secrets. */
export class JsonMistake extends SyntaxError {
  readonly problem: string;

  constructor(line: number, problem: string) {
    super(`line ${line}: ${problem}`);
    this.problem = problem;
  }
}

/**
 * Reads one object, whose lines end in LF.
 *
 * @param maxLength - a value that is clearly longer is refused before it is built, which takes many times its size
 * @throws JsonMistake
 */
export function readFields(text: string, maxLength: number = Infinity): ReadonlyMap<string, Field> {
  return new Reader(text, 'refuse', maxLength).wholeObject();
}

/**
 * The compact form of a stored value. Of duplicate keys the last one counts, as it does for the program.
 *
 * @returns null if the text is not JSON, or is nested too deeply
 */
export function compactOf(text: string): string | null {
  try {
    return new Reader(text, 'accept').wholeValue();
  } catch (error) {
    if (error instanceof JsonMistake) return null;
    throw error;
  }
}

/**
 * Lays out a compact value as `JSON.stringify()` does with two blanks.
 *
 * @param spell - rewrites each string, with its quotes
 */
export function indented(json: string, spell: (quoted: string) => string): string {
  let text = '';
  let margin = '\n';
  for (let at = 0; at < json.length; at += 1) {
    const sign = json.charAt(at);
    if (sign === '"') {
      const end = endOfString(json, at);
      text += spell(json.slice(at, end));
      at = end - 1;
    } else if (json.startsWith('{}', at) || json.startsWith('[]', at)) {
      text += json.slice(at, at + 2);
      at += 1;
    } else if (sign === '{' || sign === '[') {
      margin += '  ';
      text += sign + margin;
    } else if (sign === '}' || sign === ']') {
      margin = margin.slice(0, -2);
      text += margin + sign;
    } else if (sign === ',') text += sign + margin;
    else text += sign === ':' ? ': ' : sign;
  }
  return text;
}

/** The index after the closing quote, or -1 if the line has none. */
function endOfString(text: string, start: number): number {
  for (let at = start + 1; at < text.length && text[at] !== '\n'; at += 1) {
    if (text[at] === '"') return at + 1;
    if (text[at] === '\\') at += 1;
  }
  return -1;
}

/** Whether the list or object at `start` is longer than this in the compact form. An escape counts as one character. */
function isLonger(text: string, start: number, maxLength: number): boolean {
  let [depth, length, isQuoted] = [0, 0, false];
  for (let at = start; at < text.length && length <= maxLength; at += 1) {
    const sign = text.charAt(at);
    if (isQuoted || sign > ' ') length += 1;
    if (sign === '"') isQuoted = !isQuoted;
    else if (sign === '\\') at += text[at + 1] === 'u' ? 5 : 1;
    else if (isQuoted) continue;
    else if (sign === '{' || sign === '[') depth += 1;
    else if ((sign === '}' || sign === ']') && (depth -= 1) === 0) break;
  }
  return length > maxLength;
}

class Reader {
  readonly #text: string;
  readonly #duplicates: 'accept' | 'refuse';
  readonly #maxLength: number;
  #at = 0;
  #line = 1;

  constructor(text: string, duplicates: 'accept' | 'refuse', maxLength = Infinity) {
    this.#text = text;
    this.#maxLength = maxLength;
    this.#duplicates = duplicates;
  }

  wholeObject(): Map<string, Field> {
    if (this.#peek() !== '{') this.#expected('one JSON object of keys and values');
    return this.#last(this.#fields(0));
  }

  wholeValue(): string {
    return this.#last(this.#value(1));
  }

  #last<Result>(result: Result): Result {
    if (this.#peek() !== '') this.#expected('nothing after the last bracket');
    return result;
  }

  #value(depth: number): string {
    const sign = this.#peek();
    if (sign === '"') return JSON.stringify(this.#string());
    if (sign !== '{' && sign !== '[') return this.#word();
    if (depth > MAX_DEPTH) this.#fail(`the value is nested more than ${MAX_DEPTH} levels deep`);
    const mayBeLonger = depth === 1 && this.#text.length > this.#maxLength;
    if (mayBeLonger && isLonger(this.#text, this.#at, this.#maxLength))
      this.#fail('the value is too large');
    const items: string[] = [];
    if (sign === '[') {
      this.#eachItem(']', () => items.push(this.#value(depth + 1)));
      return `[${items.join()}]`;
    }
    for (const [key, { json }] of this.#fields(depth)) items.push(`${JSON.stringify(key)}:${json}`);
    return `{${items.join()}}`;
  }

  #fields(depth: number): Map<string, Field> {
    const fields = new Map<string, Field>();
    this.#eachItem('}', () => {
      if (this.#peek() !== '"') this.#expected('a key in double quotes');
      const line = this.#line;
      const key = this.#string();
      const earlier = fields.get(key);
      if (earlier !== undefined && this.#duplicates === 'refuse')
        this.#fail(
          earlier.line === line
            ? 'it has a duplicate key'
            : `line ${earlier.line} has the same key`,
        );
      if (this.#peek() !== ':') this.#expected('a colon after the key');
      this.#at += 1;
      fields.set(key, { line, json: this.#value(depth + 1) });
    });
    return fields;
  }

  /** Reads from an opening bracket to its closing one. */
  #eachItem(closer: '}' | ']', readItem: () => void): void {
    this.#at += 1;
    while (this.#peek() !== closer) {
      readItem();
      if (this.#peek() === closer) break;
      if (this.#peek() !== ',') this.#expected(`a comma or ${closer} before this`);
      const line = this.#line;
      this.#at += 1;
      if (this.#peek() === closer) throw new JsonMistake(line, 'JSON allows no trailing comma');
    }
    this.#at += 1;
  }

  #string(): string {
    const start = this.#at;
    this.#at = endOfString(this.#text, start);
    if (this.#at < 0) this.#fail('a string has no closing quote on its line');
    try {
      return JSON.parse(this.#text.slice(start, this.#at)) as string;
    } catch {
      return this.#fail(
        'a string has a bad escape or a control character: write \\ as \\\\, and a tab as \\t',
      );
    }
  }

  #word(): string {
    WORD.lastIndex = this.#at;
    const [word] = WORD.exec(this.#text) ?? this.#expected(A_VALUE);
    this.#at += word.length;
    return word;
  }

  /** Skips blanks. @returns the next character, which is empty at the end */
  #peek(): string {
    for (; ; this.#at += 1) {
      const sign = this.#text.charAt(this.#at);
      if (sign === '\n') this.#line += 1;
      else if (sign !== ' ' && sign !== '\t' && sign !== '\r') return sign;
    }
  }

  /** Names the usual mistakes, and otherwise what should have come. */
  #expected(what: string): never {
    const rest = this.#text.slice(this.#at, this.#at + 7);
    if (rest === '') this.#fail('it is cut short');
    if (/^(?:\/[/*]|#)/.test(rest)) this.#fail('JSON allows no comments');
    if (/^['‘’“”„]/.test(rest)) this.#fail('JSON needs straight double quotes');
    if (/^(?:<{7}|={7}|>{7})/.test(rest)) this.#fail('it has the marker of a merge conflict');
    if (/^[\p{C}\p{Z}]/u.test(rest)) {
      const code = (rest.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0');
      this.#fail(`it has the invisible character U+${code}`);
    }
    return this.#fail(`expected ${what}`);
  }

  #fail(problem: string): never {
    throw new JsonMistake(this.#line, problem);
  }
}

const WORD = /(?:true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?)(?![\w.])/y;
const A_VALUE = 'a value: text in double quotes, a number, true, false, null, a list or an object';
/** The reader recurses, and copies a value once for each level. */
const MAX_DEPTH = 128;
