import assert from 'node:assert/strict';

import { keyFingerprint } from '../../../src/codec/index.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

const NEW = '08'.repeat(32);
const NAME = keyFingerprint(NEW);

/** Collects the warnings of all members. @returns a function that gives them as lines */
function warningsOf(shop: Shop): () => string {
  const lines: string[] = [];
  for (const [at, { db }] of shop.dbs.entries())
    db.on('warning', ({ code, message }) => lines.push(`d${at + 1} ${code} ${message}`));
  return () => lines.join('\n');
}

for (const [
  situation,
  { count = 3, wire = 'protobuf', isRotated = false, isHalfAdded = false },
] of [
  ['beside one other', { count: 2 }],
  ['beside two others', {}],
  ['after a rotation', { isRotated: true }],
  ['that only one member lacks', { isHalfAdded: true }],
  ['on the memberlist wire', { wire: 'memberlist' }],
] as [string, { count?: number; wire?: 'memberlist'; isRotated?: true; isHalfAdded?: true }][]) {
  slow(`both sides and doctor name a key that is used too early: ${situation}`, async () => {
    const shop = await Shop.of(count, { wire });
    if (isRotated) await shop.settle(shop.node(2).db.rotateKey({ revoke: false }));
    const warnings = warningsOf(shop);
    const { keyring } = shop.node(1).db;
    if (isHalfAdded) shop.node(3).db.keyring.add(NEW);
    keyring.add(NEW);
    keyring.use(NEW);
    shop.flags(1).set('early', 'x'.repeat(5_000));
    shop.flags(2).set('late', 'y'.repeat(5_000));
    await shop.sleep(70_000);
    const { output } = await shop.run(['doctor', '--seed', shop.node(2).host]);
    assert.match(
      warnings(),
      new RegExp(
        `^d1 WARN_FOREIGN_TRAFFIC this member encrypts with key ${NAME}.*keyring.use`,
        'm',
      ),
    );
    assert.match(
      warnings(),
      new RegExp(`^d2 WARN_FOREIGN_TRAFFIC d1 encrypts with key ${NAME}.*keyring.use`, 'm'),
    );
    // On the memberlist wire, d1 answers the command under the new key too, so its paths cannot be tested.
    assert.match(
      output,
      wire === 'memberlist' ? /d1 .* has another key/ : /a key that only one side has/,
    );
    assert.doesNotMatch(warnings() + output, /UDP|TCP/);

    if (isRotated || count === 2) keyring.use(KEY);
    else for (const { db } of shop.dbs) db.keyring.add(NEW);
    const isHealed = (): boolean => shop.flags(1).has('late') && shop.flags(2).has('early');
    for (let seconds = 0; seconds < 90 && !isHealed(); seconds += 1) await shop.sleep(1_000);
    assert.ok(isHealed());
  });
}

slow('a partition in the middle of step 2 is not blamed on the key', async () => {
  const shop = await Shop.of(2, { encryption: { keys: [KEY, NEW] } });
  const warnings = warningsOf(shop);
  shop.node(1).db.keyring.use(NEW);
  await shop.sleep(5_000);
  shop.split(1);
  await shop.sleep(30_000);
  assert.match((await shop.run(['doctor'])).output, /UDP and TCP are blocked/);
  assert.doesNotMatch(warnings(), /WARN_FOREIGN_TRAFFIC/);
});
