import assert from 'node:assert/strict';
import { test } from 'node:test';

import { fileText, parseJson } from '../../src/runtime/index.ts';

const TEXT = '{\n  "name": "Zoë 🦊"\n}\n';

function utf16be(text: string): Buffer {
  return Buffer.from(text, 'utf16le').swap16();
}

test('text decodes the same with any byte order mark and line ending', () => {
  for (const text of [TEXT, TEXT.replaceAll('\n', '\r\n')]) {
    const marked = `\uFEFF${text}`;
    const forms = [
      Buffer.from(text),
      Buffer.from(marked),
      Buffer.from(marked, 'utf16le'),
      utf16be(marked),
    ];
    for (const bytes of forms) assert.equal(fileText(bytes), TEXT);
  }
  assert.equal(fileText(new Uint8Array()), '');
  assert.equal(fileText(Buffer.from('a')), 'a');
});

test('invalid text is rejected with its line number', () => {
  const latin1 = Buffer.from('one\ntwo\nZoë\n', 'latin1');
  assert.throws(() => fileText(latin1), {
    name: 'SyntaxError',
    message: 'line 3 is not UTF-8: save the file as UTF-8',
  });
  const cut = Buffer.from('\uFEFFone\ntwo', 'utf16le').subarray(0, -1);
  assert.throws(() => fileText(cut), { message: /^line 2 is not UTF-16LE/ });
});

test('UTF-16 without a byte order mark is refused', () => {
  for (const bytes of [Buffer.from(TEXT, 'utf16le'), utf16be(TEXT)])
    assert.throws(() => fileText(bytes), { message: /^line 2 is not UTF-8/ });
  assert.throws(() => parseJson(fileText(Buffer.from('{}', 'utf16le'))), SyntaxError);
});

test('a zero byte at the start of a log spoils only its line', () => {
  for (const start of ['\0#', '#\0'])
    assert.equal(fileText(Buffer.from(`${start}\nZoë\n`), true), `${start}\nZoë\n`);
});

test('JSON may have comments and trailing commas', () => {
  const text = `\uFEFF// {
    /* "a": 0, */ "a": [1, -2.5e3, true, null, [], {},], // "b"
    "b//": "/* \\" */", /* * / **/
    "__proto__": { "c": "\\u00eb", },
  }`.replace('// {', '// x\r\n {');
  const expected = { a: [1, -2500, true, null, [], {}], 'b//': '/* " */' };
  const { ['__proto__']: last, ...rest } = parseJson(text) as Record<string, unknown>;
  assert.deepEqual(rest, expected);
  assert.deepEqual(last, { c: 'ë' });
  assert.equal(parseJson(' 7 // seven'), 7);
});

test('a JSON error gives the line and the expected token, but never the content', () => {
  for (const [text, message] of [
    ['', 'line 1: expected a value before the end'],
    ['{\n"a": 1\n"secret": 2\n}', "line 3: expected ',' or '}'"],
    ['{\n"a": secret\n}', 'line 2: expected a value'],
    ["{\n'secret': 1\n}", 'line 2: expected a name in double quotes'],
    ['{\n"a" "secret"}', "line 2: expected ':'"],
    ['[1,\n,2]', 'line 2: expected a value'],
    ['[,]', 'line 1: expected a value'],
    ['{,}', 'line 1: expected a name in double quotes'],
    ['[1,\n2\n', "line 3: expected ',' or ']' before the end"],
    ['{}\n{}', 'line 2: expected nothing more'],
    ['{\n"a": "secret\n"}', 'line 2: expected a value'],
    ['{}\n/* secret', 'line 2: expected nothing more'],
    ['{\n"a": 01}', 'line 2: expected a value'],
  ] as const) {
    assert.throws(() => parseJson(text), { name: 'SyntaxError', message }, text);
  }
});
