import { readFileSync } from 'node:fs';

import { fileText } from '../../../src/runtime/index.ts';
import { ExportReader } from '../../../src/tools/cli/export-format.ts';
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

/** What the operators' tools read: the status of a member, and a backup. */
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
      seeds: [readFileSync('test/golden/export-1.jsonl')],
      run: (bytes) => {
        try {
          const reader = new ExportReader();
          const entries = fileText(bytes)
            .split('\n')
            .map((line) => reader.read(line));
          reader.end();
          return entries;
        } catch (error) {
          throw error instanceof SyntaxError
            ? new CodecError('ERR_CODEC_MALFORMED', error.message)
            : error;
        }
      },
    },
  ];
}
