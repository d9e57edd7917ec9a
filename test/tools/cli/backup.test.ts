// How `import` refuses a file without holding it.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { readBackup } from '../../../src/tools/cli/import-export/backup.ts';
import {
  entryLine,
  FIRST_LINE,
  LAST_LINE,
} from '../../../src/networkdb/node/backups/export-format.ts';
import { slow } from '../../support/slow.ts';

const MIB = 2 ** 20;
const ENTRY = { network: 'n', table: 't', key: 'k', value: 'v' };
const OPEN_VALUE = `${FIRST_LINE}{"network":"n","table":"t","key":"k","value":"`;

async function read(texts: Iterable<string>) {
  const chunks = async function* (): AsyncGenerator<Uint8Array, void> {
    for (const text of texts) yield Buffer.from(text);
  };
  return readBackup(chunks(), { tell: (note) => assert.fail(note) });
}

slow('a line without an end is refused as soon as it cannot be valid', async () => {
  for (const [start, filler, message, mebibytes] of [
    ['', '\0', /^line 1: it is not a JSON object$/, 1],
    ['[', '1', /^line 1: it is not a JSON object$/, 1],
    ['{"a":"', 'x', /^line 1: an export starts with/, 1],
    [OPEN_VALUE, '\0', /^line 2: it is not a JSON object$/, 1],
    [OPEN_VALUE, 'x', /^line 2: the value is too large/, 8],
  ] as const) {
    let count = 0;
    const texts = function* (): Generator<string, void> {
      yield start;
      while ((count += 1) < 60) yield filler.repeat(MIB);
    };
    await assert.rejects(read(texts()), { message });
    assert.equal(count, mebibytes);
  }
});

slow('a long name and a long list are refused with their line, and are not quoted', async () => {
  const long = 'x'.repeat(MIB);
  for (const [fields, message] of [
    [{ network: long }, /^line 2: the name of a network must have at most 255 bytes$/],
    [{ table: long }, /^line 2: the name of a table must have at most 255 bytes$/],
    [{ key: long }, /^line 2: the name of a key must have at most 1024 bytes$/],
    [{ [long]: 1 }, /^line 2: an entry has no field "x{100}…"$/],
    [{ key: Array.from({ length: 50_000 }, () => ({})) }, /^line 2: "key" must be text$/],
  ] as const) {
    const line = `${JSON.stringify({ ...ENTRY, ...fields })}\n`;
    await assert.rejects(read([FIRST_LINE, line, LAST_LINE]), { message });
  }
});

slow('a large value is read although escapes make its line longer than the limit', async () => {
  const value = '"[{,'.repeat(1_000) + 'ä'.repeat(2 * MIB);
  const { entries } = await read([FIRST_LINE, entryLine({ ...ENTRY, value }), LAST_LINE]);
  assert.ok([...entries][0]?.value === value);
});

slow('a file with too many tables is refused, and one with a table fewer is read', async () => {
  const lines = Array.from({ length: 100_001 }, (_, at) =>
    entryLine({ ...ENTRY, table: `${1e6 + at}`, value: '1' }),
  );
  await assert.rejects(read([FIRST_LINE, lines.join(''), LAST_LINE]), {
    message: /^line 100002: a file may have 100000 tables/,
  });
  const { tables } = await read([FIRST_LINE, lines.slice(1).join(''), LAST_LINE]);
  assert.equal(tables.get('n')?.size, 100_000);
});

test('a line that is not JSON is refused with the cause', async () => {
  const start = '{"network":"n","table":"t","key":"k","value":';
  for (const [end, message] of [
    ['"v",}', /^line 2: JSON allows no trailing comma$/],
    ['[1,2,]}', /^line 2: JSON allows no trailing comma$/],
    ['NaN}', /^line 2: expected a value: text in double quotes, a number/],
    ["'v'}", /^line 2: JSON needs straight double quotes$/],
    ['"v"},', /^line 2: expected nothing after the last bracket$/],
    ['"v"', /^line 2: it is cut short$/],
  ] as const)
    await assert.rejects(read([FIRST_LINE, `${start}${end}\n`, LAST_LINE]), { message });
});
