import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Shop } from '../../support/shop.ts';

/** The events of these kinds, without their times. */
async function eventsOf(shop: Shop, ...kinds: string[]): Promise<string[]> {
  const { output } = await shop.run(['events', '--json']);
  return output
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { kind: string; text: string; by: string[] })
    .filter(({ kind }) => kinds.includes(kind))
    .map(({ kind, text, by }) => `${kind} ${text} (${by.join()})`);
}

test('recorded events are shown in order, also if they repeat, and are no problem', async () => {
  const shop = await Shop.of(2);
  for (const kind of ['off', 'on', 'off']) shop.node(2).db.node.recordEvent?.(kind, 'pump');
  assert.deepEqual(await eventsOf(shop, 'on', 'off'), [
    'off pump (d2)',
    'on pump (d2)',
    'off pump (d2)',
  ]);
  assert.equal((await shop.run(['status'])).output, 'shop: OK, 2 members\n');
  await shop.close();
});

test('a noisy subject or kind pushes out only its own events', async () => {
  const shop = await Shop.of(1);
  const { node } = shop.node(1).db;
  node.recordEvent?.('off', 'x'.repeat(5_000), 'valve');
  for (let at = 0; at < 300; at += 1) node.recordEvent?.('off', `pump ${at}`, 'pump');
  for (let at = 0; at < 300; at += 1) node.recordEvent?.('tick', `${at}`);
  assert.deepEqual(await eventsOf(shop, 'off'), [
    `off ${'x'.repeat(1_000)}… (d1)`,
    ...Array.from({ length: 10 }, (_, at) => `off pump ${290 + at} (d1)`),
  ]);
  const ticks = await eventsOf(shop, 'tick');
  assert.deepEqual([ticks.length, ticks.at(-1)], [189, 'tick 299 (d1)']);
  await shop.close();
});

test('the recorded events of many members hide no join', async () => {
  const shop = await Shop.of(6);
  const joins = await eventsOf(shop, 'join');
  assert.notDeepEqual(joins, []);
  for (let at = 0; at < 1_200; at += 1)
    shop.node(1 + (at % 6)).db.node.recordEvent?.('tick', `${at}`);
  assert.equal((await eventsOf(shop, 'tick')).length, 1_000);
  assert.deepEqual(await eventsOf(shop, 'join'), joins);
  await shop.close();
});
