// What people do out of habit either works, or gets an answer that says what to do instead.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';

import { written } from '../../src/coordination/discovery/index.ts';
import type { GossipError, Warning } from '../../src/index.ts';
import { json, NetworkDB } from '../../src/index.ts';
import type { SimNode } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { slow } from '../support/slow.ts';

function warningsOf({ db }: SimNode, wanted: string): Warning[] {
  const warnings: Warning[] = [];
  db.on('warning', (warning) => warning.code === wanted && warnings.push(warning));
  return warnings;
}

const keyOf = (fill: number): Uint8Array => new Uint8Array(32).fill(fill);

slow(
  'the first key of a member with peers raises a note on how to turn on encryption',
  async () => {
    await simulate({}, async (world) => {
      const nodes = [await world.spawn(), await world.spawn(), await world.spawn({ join: false })];
      const warnings = nodes.map((node) => warningsOf(node, 'WARN_USAGE'));
      const [adds, replaces, alone] = nodes.map(({ db }) => db.keyring);
      adds!.add(keyOf(1));
      replaces!.replaceKeys([keyOf(1)], keyOf(1));
      alone!.add(keyOf(1));
      await world.sleep(70_000);
      adds!.add(keyOf(2));
      await world.sleep(1);
      assert.deepEqual(
        warnings.map(({ length }) => length),
        [1, 1, 0],
      );
      assert.match(warnings[0]![0]!.message, /cut off .*keys\.md#turn-on-encryption/);
      assert.equal(adds!.list().length, 2);
    });
  },
);

test('a value that a codec refuses is reported with its key, unless the keys are secrets', async () => {
  const codec = json((value) => {
    if (typeof value !== 'number') throw new TypeError('not a number');
    return value;
  });
  for (const logKeys of [true, false]) {
    await simulate({}, async (world) => {
      const node = await world.spawn();
      const warnings = warningsOf(node, 'WARN_USAGE');
      const network = await node.db.joinNetwork('shop');
      const table = network.table('prices', codec, { logKeys });
      const check = ({ message, fields }: Warning | GossipError): boolean => {
        assert.equal(message.includes('key "apple"'), logKeys, message);
        assert.equal(fields['key'], logKeys ? 'apple' : undefined);
        return true;
      };
      assert.throws(() => table.set('apple', 'free' as never), check);
      assert.throws(() => table.create('apple', 'free' as never), {
        code: 'ERR_TABLE_CODEC',
        cause: new TypeError('not a number'),
      });
      network.table('prices', json()).set('apple', 'free');
      assert.equal(table.get('apple'), undefined);
      await world.sleep(1);
      assert.equal(warnings.length, 1);
      check(warnings[0]!);
    });
  }
});

slow(
  'a seed in the form of another program, or with a variable, gets a warning that names the right form',
  async () => {
    for (const [seed, expected] of [
      ['dns+shop.internal:7946', /"dns\+shop.internal" .* write NAME or NAME:PORT/],
      ['dns:shop.internal', /write NAME or NAME:PORT/],
      ['dnssrv+_gossip._tcp.shop', /write srv:NAME/],
      ['${SEEDS}', /"\$\{SEEDS\}" has a variable that was not expanded/],
      ['${SEEDS:-shop}', /not expanded/],
      ['$(SEEDS)', /not expanded/],
      ['%SEEDS%', /not expanded/],
      ['dns:7946', null],
      ['dns-1.shop_net', null],
    ] as const) {
      await simulate({}, async (world) => {
        const [first, node] = [await world.spawn(), await world.spawn({ join: false })];
        const warnings = warningsOf(node, 'WARN_SEEDS');
        await node.db.join(written(`${first.host},${seed}`, 'seeds'));
        await world.sleep(5_000);
        assert.equal(node.db.members().length, 2);
        assert.equal(warnings.length, expected === null ? 0 : 1, seed);
        if (expected !== null) assert.match(warnings[0]!.message, expected);
      });
    }
  },
);

test('a fixed list of seeds gets that warning too, without a password', async () => {
  await simulate({}, async (world) => {
    const node = await world.spawn();
    const warnings = warningsOf(node, 'WARN_SEEDS');
    await assert.rejects(node.db.join(['secret@${HOST}', 'a,b']), { code: 'ERR_JOIN_FAILED' });
    assert.match(warnings.map(({ message }) => message).join(), /not expanded.*"a,b" is a list/);
    assert.doesNotMatch(JSON.stringify(warnings), /secret/);
  });
});

test('bytes from another realm serve as keys, values and messages', async () => {
  const Foreign = runInNewContext('Uint8Array') as typeof Uint8Array;
  await simulate({ config: { encryption: { keys: [Foreign.from(keyOf(1))] } } }, async (world) => {
    const [a, b] = [await world.spawn(), await world.spawn()];
    const [here, there] = [await a.db.joinNetwork('shop'), await b.db.joinNetwork('shop')];
    const received: unknown[] = [];
    await there.channel('c').subscribe(({ message }) => received.push([...message])).ready;
    a.db.keyring.add(Foreign.from(keyOf(2)));
    const codec = { encode: (n: number) => Foreign.of(n), decode: ([n]: Uint8Array) => n! };
    here.table('raw').set('k', new Foreign(3_000).fill(7));
    here.table('coded', codec).set('k', 9);
    await here.channel('c').publish(Foreign.of(1, 2));
    await world.sleep(1_000);
    assert.deepEqual(there.table('raw').get('k'), new Uint8Array(3_000).fill(7));
    assert.equal(there.table('coded', codec).get('k'), 9);
    assert.deepEqual(received, [[1, 2]]);
    for (const other of [
      runInNewContext('new Uint16Array(1)'),
      { [Symbol.toStringTag]: 'Uint8Array' },
    ])
      assert.throws(() => here.table('raw').set('k', other as never), { code: 'ERR_TABLE_CODEC' });
  });
});

test('all unknown options are listed, and only the first ones get a hint, which is dear', async () => {
  const unknown = Array.from({ length: 100 }, (_, at) => [`bindPort${at}`, 1] as const);
  await assert.rejects(NetworkDB.create(Object.fromEntries(unknown)), ({ message }: Error) => {
    assert.equal(message.match(/a known option/g)?.length, 100);
    assert.equal(message.match(/did you mean bindPort/g)?.length, 16);
    return true;
  });
});
