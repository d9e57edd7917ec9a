// What the reader of a tables file accepts, skips as damage, and refuses.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { keyspaceOf } from '../../../../src/networkdb/store/keyspaces.ts';
import {
  entryLine,
  logHead,
  LogReader,
} from '../../../../src/networkdb/tables/file/tables-file-text.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { entryOf, lineWith } from './lines.ts';

function read(text: string, label = '') {
  const reader = new LogReader(label);
  const entries = text.split('\n').flatMap((line) => reader.read(line) ?? []);
  const cutoffs = reader.vectors(1_000).map(({ cutoff }) => cutoff);
  const keys = entries.map(({ address }) => address.key);
  return { entries, keys, cutoffs, damaged: reader.damaged };
}

test('a line with a correct checksum and impossible contents is damage, and the next line is read', () => {
  for (const line of [
    lineWith('n', 't', 7, 'v', 'a', 1),
    lineWith('n', 't', 'k', 'v', 7, 1),
    lineWith('n', 't', 'k', 'v', 'a', -1),
    lineWith('n', '', 'k', 'v', 'a', 1),
    lineWith('n', 't', 'k', 'v', '\ud800', 1),
    lineWith('n', 't', 'k', { hex: 'xy' }, 'a', 1),
    lineWith('n', 't', 'k', 'v', 'a', 1, 2 ** 48),
    `#seen ${lineWith('n', 't', 'soon', [1, 2])}`,
    `#cutoff ${lineWith('n', 'soon', 1)}`,
  ]) {
    const { keys, damaged } = read(logHead('') + line + entryOf('next', 'v'));
    assert.deepEqual({ keys, damaged }, { keys: ['next'], damaged: [3] }, line);
  }
});

test('a file whose header is damaged still gives its entries', () => {
  const { keys, damaged } = read(`netw?rkdb-tables 1\n${entryOf('k', 'v')}`);
  assert.deepEqual({ keys, damaged }, { keys: ['k'], damaged: [1] });
});

test('a cluster with a label refuses the file of a cluster without one', () => {
  assert.throws(
    () => read(logHead(''), 'prod'),
    /with no label, but this one has the label "prod"/,
  );
});

test('the cutoff of an earlier release proves deletes only in a file without damage', () => {
  const text = `${logHead('')}#cutoff ${lineWith('n', 900, 800)}`;
  assert.deepEqual(read(text).cutoffs, [800]);
  assert.deepEqual(read(`${text}?\n`).cutoffs, []);
});

test('an entry keeps its serial number in the file, with or without expiry', () => {
  for (const expires of [false, true]) {
    const location = { keyspace: keyspaceOf('n', 'network', expires), table: 't', key: 'k' };
    const line = entryLine({
      ...PLAIN,
      ...location,
      time: 1,
      owner: 'a',
      isDeleted: false,
      value: '\0\0\0\0\0\x01v',
      serial: 77,
    });
    assert.equal(read(logHead('') + line).entries[0]?.version.serial, 77);
  }
});

test('each of several damaged lines is named', () => {
  assert.deepEqual(read(`${logHead('')}?\n${entryOf('k', 'v')}?\n`).damaged, [3, 5]);
});

test('errors quote only the start of a version or a label', () => {
  for (const line of [`networkdb-tables ${'9'.repeat(5_000)}`, `cluster "${'x'.repeat(5_000)}"`])
    assert.throws(
      () => read(line),
      ({ message }: Error) => message.includes('…') && message.length < 250,
    );
});
