import assert from 'node:assert/strict';
import { test } from 'node:test';

import { bytes, json, utf8 } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

// @shows saving-36
slow('a cached table decodes each version once for all handles, and freezes it', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [a, b] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('prod')));
    let decoded = 0;
    const codec = json<{ on: number[] }>((value) => {
      decoded += 1;
      return value as { on: number[] };
    });
    const read = () => b!.table('flags', codec, { cache: true }).get('k');
    for (const version of [1, 2]) {
      a!.table('flags', json()).set('k', { on: [version] });
      await world.sleep(1_000);
      assert.deepEqual(read(), { on: [version] });
      assert.equal(read(), read());
      assert.equal(decoded, version);
    }
    assert.throws(() => read()?.on.push(3), TypeError);
    assert.ok(!Object.isFrozen(b!.table('flags', codec).get('k')));
    assert.equal(b!.table('flags', bytes, { cache: true }).get('k')?.length, 10);
    a!.table('flags', utf8()).set('deep', `${'['.repeat(20_000)}${']'.repeat(20_000)}`);
    assert.ok(Object.isFrozen(a!.table('flags', json(), { cache: true }).get('deep')));
    await world.node('n1').stop();
    await world.sleep(1_000);
    assert.equal(read(), undefined);
  });
});

test('keys() takes a range and decodes nothing, and delete() can accept a missing key', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('prod');
    for (const key of ['a1', 'a2', 'a3', 'b']) network.table('t', utf8()).set(key, 'no JSON');
    const table = network.table('t', json(), { onUnreadable: () => assert.fail('decoded') });
    assert.equal(table.delete('a2'), true);
    assert.equal(table.delete('a2'), false);
    assert.throws(() => table.delete('a2', { ifPresent: false }), { code: 'ERR_ENTRY_NOT_FOUND' });
    assert.throws(() => table.delete('b', { ifExists: true } as never), /ifExists/);
    assert.deepEqual([...table.keys()], ['a1', 'a3', 'b']);
    assert.deepEqual([...table.keys({ prefix: 'a', reverse: true, limit: 1 })], ['a3']);
    assert.throws(() => table.keys({ limit: -1 }), { code: 'ERR_ARGUMENT_INVALID' });
  });
});
