import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { TableOptions } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

/** Two members open an empty table at once, and the first writes. Returns the warnings of each. */
async function warningsOf(...kinds: readonly TableOptions[]): Promise<readonly string[][]> {
  const { value } = await simulate({ nodes: 2 }, async (world) => {
    const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('prod')));
    const warnings = world.nodes.map(({ db }) => {
      const told: string[] = [];
      db.on('warning', ({ code, message }) => told.push(`${code}: ${message}`));
      return told;
    });
    const [first] = networks.map((network, at) => network.table('flags', utf8(), kinds[at]));
    first!.set('checkout', 'off');
    await world.sleep(15_000);
    return warnings;
  });
  return value;
}

slow(
  'a member is warned of entries that it cannot see because it opened the table as another kind',
  async () => {
    const [writer, reader] = await warningsOf({ lifetime: 'network' }, {});
    assert.deepEqual(writer, []);
    assert.equal(reader?.length, 1);
    assert.match(
      reader[0]!,
      /^WARN_TABLE_LIFETIME: .*prod\/flags with the lifetime 'owner'.*'network'/,
    );
    const [, withoutTtl] = await warningsOf({ ttlMs: 60_000 }, {});
    assert.match(withoutTtl![0]!, /'owner' and no ttlMs.*'owner' and ttlMs/);
  },
);

test('members that open a table alike are not warned', async () => {
  assert.deepEqual(await warningsOf({ ttlMs: 60_000 }, { ttlMs: 30_000 }), [[], []]);
});

test('the error for a second handle of another kind names the options to pass', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('prod');
    const cases: [first: TableOptions, second: TableOptions, cure: RegExp][] = [
      [{ lifetime: 'network' }, {}, /: open it with \{ lifetime: 'network' \},/],
      [{ lifetime: 'network', ttlMs: 5 }, {}, /: open it with \{ lifetime: 'network', ttlMs \}/],
      [{}, { ttlMs: 5 }, /: open it with \{ lifetime: 'owner' \} and without ttlMs/],
    ];
    for (const [at, [first, second, message]] of cases.entries()) {
      network.table(`t${at}`, utf8(), first);
      assert.throws(() => network.table(`t${at}`, utf8(), second), { message });
    }
  });
});
