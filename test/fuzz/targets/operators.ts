import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

import { fileText } from '../../../src/runtime/index.ts';
import {
  ExportReader,
  FIRST_LINE,
  LAST_LINE,
} from '../../../src/networkdb/node/backups/export-format.ts';
import { parseSettings, settingsText } from '../../../src/tools/cli/import-export/settings-file.ts';
import { LineReader } from '../../../src/memberlist/delegates/query.ts';
import { CodecError, utf8 } from '../../../src/runtime/index.ts';
import { readStatus } from '../../../src/tools/survey/index.ts';
import type { FuzzTarget } from '../target.ts';

const STATUS = [
  { member: 'a', stalls: { longestMs: 1 }, keys: [{ fingerprint: 'f' }], timings: { a: 1 } },
  { warning: 'WARN_LIMIT', message: 'm', agoMs: 1 },
  { suspect: 'b', by: ['a'] },
  { network: 'shop', entries: 1, sum: '0-0' },
  { gone: { name: 'c', address: '10.0.0.3:7946' } },
  { backlog: { to: 'b', waitedMs: 1 } },
  { report: { kind: 'task', task: 't' } },
];

const SETTINGS = `{
  "on": true,
  "limits": { "10": [1.0, -2e+3, 9007199254740993, null, [], {}], "hex": "ff" },
  "text": "Grüße \\"a\\" \\u00e9\\n // {b},"
}
`;

const TYPED_BACKUP = `${FIRST_LINE}{"network":"n","table":"t","key":"k","value":{"hex":"ff","on":[1.0,true]}}\n${LAST_LINE}`;

/** What the operators' tools read: the status of a member, a backup, and a file of settings. */
export function operatorTargets(): FuzzTarget[] {
  return [
    {
      name: 'member status',
      seeds: [utf8(STATUS.map((line) => `${JSON.stringify(line)}\n`).join(''))],
      run: (bytes) => readStatus(new LineReader().push(bytes)),
      // Every field that is missing gets a neutral value.
      bound: { perByte: 40, base: 4_096 },
    },
    {
      name: 'backup file',
      seeds: [readFileSync('test/golden/export-1.jsonl'), utf8(TYPED_BACKUP)],
      run: refusing((text) => {
        const reader = new ExportReader();
        const entries = text.split('\n').map((line) => reader.read(line));
        reader.end();
        return entries;
      }),
    },
    {
      name: 'file of settings',
      seeds: [utf8(SETTINGS), utf8('{}')],
      run: refusing((text) => {
        const settings = [...parseSettings(text)];
        // What the reader accepts must be JSON, and mean the same when it is written again.
        const again = settingsText(settings.map(([key, { json }]) => [key, json]));
        assert.deepEqual(parsedOrNull(again), parsedOrNull(text.trimEnd()));
        return settings;
      }),
    },
  ];
}

/** Reads a file's text, and refuses it as the other decoders do. */
function refusing(read: (text: string) => unknown): FuzzTarget['run'] {
  return (bytes) => {
    try {
      return read(fileText(bytes));
    } catch (error) {
      throw error instanceof SyntaxError
        ? new CodecError('ERR_CODEC_MALFORMED', error.message)
        : error;
    }
  };
}

function parsedOrNull(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
