// A member of 3.0 that joins soon after a batch takes its record for an entry.
import assert from 'node:assert/strict';

import type { Network } from '../../../src/index.ts';
import { BATCH_TABLE } from '../../../src/networkdb/store/batches.ts';
import { hasRelease, loadRelease } from '../../../testkit/released.ts';
import { lasting, pairAt, setPair } from '../../networkdb/batches/scene.ts';
import { startCommand } from '../../support/command.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

const WITH_3 = { skip: !hasRelease('3.0') };

/** Makes a batch, deletes one of its keys, and adds a member of 3.0. */
async function mixedShop(): Promise<{ shop: Shop; today: Network; old: Network }> {
  const shop = await Shop.of(1);
  const today = shop.node(1).db.network('shop')!;
  setPair(today, 'acme');
  lasting(today, 'keys').delete('acme');
  const release = (await loadRelease('3.0')).NetworkDB;
  const { db } = await shop.spawnDb({ encryption: { keys: [KEY] } }, undefined, { release });
  await shop.settle(db.join([shop.node(1).host]));
  const old = await shop.settle(db.joinNetwork('shop'));
  await shop.sleep(3_000);
  assert.ok(old.tables().has(BATCH_TABLE));
  return { shop, today, old };
}

slow('no command shows the records that a member of 3.0 lists', WITH_3, async () => {
  const { shop, today } = await mixedShop();
  const seed = ['--seed', shop.node(2).host];
  const watch = startCommand(shop, ['watch', 'shop', ...seed, '--key-file', '-'], { piped: KEY });
  watch.ended.catch(() => undefined);
  for (const words of [['export'], ['tables'], ['status', '--json'], ['members', '--json']]) {
    const { exitCode, output, told } = await shop.run([...words, ...seed]);
    assert.doesNotMatch(output + told.join(), /batches/, words[0]);
    assert.equal(exitCode, 0, output);
  }
  assert.match(watch.output(), /accounts/);
  assert.doesNotMatch(watch.output(), /batches/);

  // Members are compared key by key only if their checksums differ.
  shop.split(1);
  lasting(today, 'accounts').set('zeta', 1);
  const { output } = await shop.run(['status', ...seed]);
  assert.match(output, /shop\/accounts/);
  assert.doesNotMatch(output, /batches/);
  await shop.close();
});

slow('a record that 3.0 writes again brings no deleted key back', WITH_3, async () => {
  const { shop, today, old } = await mixedShop();
  // As an import does, this gives the record a new time.
  const bytes = { encode: (it: Uint8Array) => it, decode: (it: Uint8Array) => it };
  const records = old.table(BATCH_TABLE, bytes, { lifetime: 'network', ttlMs: 900_000 });
  for (const [key, value] of [...records]) records.set(key, value);
  await shop.settle(old.flush({ timeoutMs: 5_000 }));
  const joiner = (await shop.add()).db.network('shop')!;
  await shop.sleep(3_000);
  for (const it of [today, old, joiner]) assert.deepEqual(pairAt(it, 'acme'), [1, undefined]);
  await shop.close();
});
