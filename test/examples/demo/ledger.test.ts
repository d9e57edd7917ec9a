import assert from 'node:assert/strict';
import { test } from 'node:test';

import { tableHash } from '../../../examples/demo/digest.ts';
import { Ledger } from '../../../examples/demo/ledger.ts';
import type { Dump, SeenEntry } from '../../../examples/demo/processes/messages.ts';

/*
 * The demo's claim "lost = 0" is only as good as its audit. These tests give the audit missing,
 * changed, wrongly owned and leftover entries.
 */

function ledgerOf(...keys: string[]): Ledger {
  const ledger = new Ledger();
  ledger.record(
    'm1',
    keys.map((key) => ({ table: 'writes', key, digest: 'd1' })),
  );
  return ledger;
}

function dumpOf(...entries: SeenEntry[]): Dump {
  return { endpoints: [], dataset: [], writes: entries };
}

function seen(key: string, owner = 'm1', digest = 'd1'): SeenEntry {
  return { key, owner, digest };
}

void test('a member with exactly the written entries passes the audit', () => {
  const audit = ledgerOf('a', 'b').audit('s', new Map([['m2', dumpOf(seen('b'), seen('a'))]]));
  assert.deepEqual(
    [audit.compared, audit.lost, audit.ghosts, audit.otherHashes, audit.examples],
    [2, 0, 0, 0, []],
  );
});

void test('missing, changed and wrongly owned entries count as lost', () => {
  const dumps = new Map([
    ['m2', dumpOf(seen('a'))],
    ['m3', dumpOf(seen('a'), seen('b', 'm1', 'd0'))],
    ['m4', dumpOf(seen('a'), seen('b', 'm4'))],
  ]);
  const audit = ledgerOf('a', 'b').audit('s', dumps);
  assert.deepEqual([audit.lost, audit.ghosts, audit.otherHashes], [3, 0, 3]);
  assert.deepEqual(audit.examples, ['m2 lacks writes b', 'm3 lacks writes b', 'm4 lacks writes b']);
});

void test('deleted entries and entries of a departed member count as unexpected', () => {
  const ledger = ledgerOf('a', 'b');
  ledger.record('m1', [{ table: 'writes', key: 'a', digest: null }]);
  ledger.record('m4', [{ table: 'writes', key: 'c', digest: 'd1' }]);
  ledger.forget('m4');
  const dump = dumpOf(seen('a'), seen('b'), seen('c', 'm4'));
  const audit = ledger.audit('s', new Map([['m2', dump]]));
  assert.deepEqual([audit.compared, audit.lost, audit.ghosts, audit.otherHashes], [1, 0, 2, 1]);
  assert.deepEqual(audit.examples, ['m2 still has writes a', 'm2 still has writes c']);
});

void test('the last acknowledged write of a key counts', () => {
  const ledger = ledgerOf('a');
  const before = ledger.hashOf('writes');
  ledger.record('m1', [{ table: 'writes', key: 'a', digest: 'd2' }]);
  assert.equal(ledger.hashOf('writes'), tableHash([seen('a', 'm1', 'd2')]));
  assert.notEqual(ledger.hashOf('writes'), before);
});

void test('a table hash depends on keys, owners and values, but not their order', () => {
  const one = tableHash([seen('a'), seen('b')]);
  assert.equal(tableHash([seen('b'), seen('a')]), one);
  const others = [
    [seen('a')],
    [seen('a'), seen('b', 'm2')],
    [seen('a'), seen('b', 'm1', 'd2')],
    [seen('am'), seen('b')],
    [seen('a'), seen('b'), seen('c')],
  ];
  const hashes = new Set([one, ...others.map((entries) => tableHash(entries))]);
  assert.equal(hashes.size, others.length + 1);
});
