import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Network, protobuf, utf8 } from '../../src/networkdb/index.ts';
import { FakeCluster } from '../../testkit/peers/fake-membership.ts';

/*
 * Programs rely on which arguments are accepted, and on the fields of the errors.
 */

function joined(): Network {
  return new Network(new FakeCluster().startAll(['a'])[0]!.engine, 'n');
}

function assertRefused(call: (given: never) => unknown, given: unknown, fields: object): void {
  assert.throws(() => call(given as never), { code: 'ERR_ARGUMENT_INVALID', fields });
}

test('invalid table options report the writers policy', () => {
  const open = (options: never): unknown => joined().table('t', utf8(), options);
  assertRefused(open, { writers: 'all' }, { writers: 'all' });
  assertRefused(open, { onUnreadable: 1 }, { writers: undefined });
  assertRefused(open, null, { writers: null });
  assertRefused(open, { writer: 'any' }, { argument: 'writer' });
});

test('an invalid lifetime is reported with the writers policy', () => {
  const open = (options: never): unknown => joined().table('t', utf8(), options);
  assertRefused(open, { lifetime: 'long' }, { writers: 'any', lifetime: 'long' });
});

test('an invalid range reports its limit and direction', () => {
  const table = joined().table('t');
  for (const method of ['entries', 'ownEntries'] as const) {
    const read = (range: never): unknown => table[method](range);
    assertRefused(read, { prefix: 1, limit: 2 }, { limit: 2, reverse: undefined });
    assertRefused(read, { limit: 0.5, reverse: true }, { limit: 0.5, reverse: true });
    assertRefused(read, null, { limit: -1, reverse: undefined });
  }
});

test('invalid arguments of a protobuf codec report both options', () => {
  assertRefused(protobuf, {}, { maxBytes: 1_048_576, verify: true });
  const type = { verify: String, encode: String, decode: String } as never;
  const create = (options: never): unknown => protobuf(type, options);
  assertRefused(create, { maxBytes: 0 }, { maxBytes: 0, verify: true });
  assertRefused(create, { maxBytes: 1, verify: 1 }, { maxBytes: 1, verify: 1 });
});

test('false counts as no options for a table or a range', () => {
  const table = joined().table('t', utf8(), false as never);
  table.set('k', 'v');
  assert.equal([...table.entries(false as never)].length, 1);
});

test('a watch reports an unknown option before an invalid one', () => {
  const watch = (options: never): unknown => joined().watch(options);
  assertRefused(watch, { timeoutMs: -1 }, { argument: 'timeoutMs' });
  assertRefused(watch, { signal: 1, other: 1 }, { argument: 'other' });
  assertRefused(watch, { signal: 1, table: 1 }, { argument: 'signal', value: undefined });
  assertRefused(watch, { table: 1 }, { table: 1 });
  assertRefused(watch, { batch: { max: 0 } }, { max: 0 });
  assertRefused(watch, null, { argument: 'options', value: undefined });
});

test('a watch ignores the filters that its handle fixes, whatever their type', async () => {
  const network = joined();
  const table = network.table('t', utf8());
  table.set('k', 'v');
  const ofNetwork = { network, local: true };
  const ofTable = { network, table, local: true };
  assert.equal((await network.watch(ofNetwork).next()).value?.kind, 'create');
  assert.equal((await table.watch(ofTable).next()).value?.kind, 'create');
});
