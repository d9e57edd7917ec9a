import assert from 'node:assert/strict';
import { test } from 'node:test';

import { apply, list } from '../../../src/coordination/etcd/directory.ts';
import { Etcd } from '../../../src/coordination/etcd/etcd.ts';
import type { Rpc } from '../../../src/coordination/etcd/grpc/api.ts';
import { TransportError, utf8 } from '../../../src/runtime/index.ts';
import { AWAY, REFUSED, VirtualStore } from '../../support/etcd/virtual-store.ts';
import { slow } from '../../support/slow.ts';

/** Follows `shop/`, and records the keys of each state. */
function follow({ store }: Pick<VirtualStore, 'store'>) {
  const seen: string[] = [];
  const ended = (async () => {
    for await (const values of store.follow('shop/')) seen.push([...values.keys()].join());
  })();
  return { seen, ended };
}

test('follow() refuses wrong arguments, and rejects if etcd refuses its first listing', async () => {
  const at = new VirtualStore();
  assert.throws(() => at.store.follow(''), /prefix must be a non-empty string/);
  assert.throws(() => at.store.follow('shop/', { stale: true } as never), /no option 'stale'/);
  at.fault = () => REFUSED;
  await assert.rejects(at.settle(follow(at).ended), REFUSED);
});

test('follow() pauses between its tries in an outage, and ends quietly in the middle of one', async () => {
  const at = new VirtualStore();
  at.fault = () => AWAY;
  const { ended } = follow(at);
  await at.pass(5);
  assert.ok(at.count('range') >= 2 && at.count('range') <= 6, String(at.count('range')));
  at.fault = () => 'silent';
  await at.pass(8);
  at.problems.length = 0;
  at.store.close();
  await at.settle(ended);
  assert.deepEqual(at.problems, []);
});

test('a cancelled watch is replaced, and reported unless a compaction has caused it', async () => {
  for (const [answer, problem] of [
    [{ compactRevision: 9n }, /^$/],
    [{ cancelReason: 'permission denied' }, /etcd cancelled a watch: permission denied$/],
  ] as const) {
    const at = new VirtualStore();
    at.nextWatch = [{ canceled: true, ...answer }];
    const { seen } = follow(at);
    await at.pass(1);
    at.fake.put('shop/a', '1');
    await at.pass(1);
    assert.deepEqual(seen, ['', 'a']);
    assert.match(at.problems.join(), problem);
  }
});

test('an event without a key changes nothing', () => {
  const values = new Map([['a', '1']]);
  apply(values, 'shop/', { events: [{ type: 0, kv: null }] });
  assert.deepEqual([...values], [['a', '1']]);
});

test('a prefix with more than 65,536 keys fails instead of showing a part of them', async () => {
  const tooMany = { code: 'ERR_STORE_FAILED', message: /more than 65536 keys under "shop\/"/ };
  const rpc = { call: () => Promise.resolve({ header: null, kvs: [], more: true }) };
  await assert.rejects(list(rpc as unknown as Rpc, 'shop/'), tooMany);

  const values = new Map<string, string>();
  for (let at = 0; at < 65_536; at += 1) values.set(String(at), '');
  const counts = { createRevision: 1n, modRevision: 1n, version: 1n, lease: 0n };
  const kv = { key: utf8('shop/another'), value: utf8(''), ...counts };
  assert.throws(() => apply(values, 'shop/', { events: [{ type: 0, kv }] }), tooMany);
});

test('follow() warns once each time it can no longer list its prefix, and goes on afterwards', async () => {
  const tooLarge = new TransportError('ERR_STORE_FAILED', 'there are more than 65536 keys');
  for (const [error, expected] of [
    [tooLarge, /^WARN_LIMIT follow\("shop\/"\) yields no changes .* more than 65536 keys; delete/],
    [REFUSED, /^WARN_USAGE follow\("shop\/"\) yields no changes .* credentials/],
    [AWAY, null],
  ] as const) {
    const at = new VirtualStore();
    const warnings: string[] = [];
    const store = new Etcd({ ...at.parts, warn: (code, text) => warnings.push(`${code} ${text}`) });
    const endOfWatch = [{ canceled: true, compactRevision: 9n }];
    at.nextWatch = endOfWatch;
    // Two listings succeed, and the watch after each ends at once.
    let listings = 0;
    at.onAnswer = () => (listings += 1);
    let allowed = 1;
    at.fault = (call) => (call === 'range' && listings >= allowed ? error : null);
    const { seen } = follow({ store });
    await at.pass(30);
    assert.equal(warnings.length, expected === null ? 0 : 1);
    at.fake.put('shop/a', '1');
    at.nextWatch = endOfWatch;
    allowed = 2;
    await at.pass(30);
    assert.deepEqual(seen, ['', 'a']);
    assert.equal(warnings.length, expected === null ? 0 : 2);
    for (const warning of warnings) assert.match(warning, expected!);
    store.close();
  }
});

slow(
  'follow() warns each time its prefix grows past the size of an answer, and goes on yielding',
  async () => {
    const at = new VirtualStore();
    const warnings: string[] = [];
    const store = new Etcd({ ...at.parts, warn: (code, text) => warnings.push(`${code} ${text}`) });
    const large = 'x'.repeat(9 * 2 ** 20);
    const { seen } = follow({ store });
    await at.pass(1);
    for (const [key, value, count] of [
      ['a', large, 0],
      ['b', large, 1],
      ['c', '1', 1],
      ['b', '1', 1],
      ['b', large, 2],
    ] as const) {
      at.fake.put(`shop/${key}`, value);
      await at.pass(1);
      assert.equal(warnings.length, count);
    }
    assert.equal(seen.length, 6);
    assert.match(warnings[0] ?? '', /^WARN_LIMIT follow\("shop\/"\).* 16 MiB.*next reconnect/);
    store.close();
  },
);
