import assert from 'node:assert/strict';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import { answeredOf, Surveyor, Timeline } from '../../../src/tools/survey/index.ts';
import { settleFully } from '../../support/command.ts';
import { Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/** The events of these kinds, without their times. */
async function eventsOf(shop: Shop, ...kinds: string[]): Promise<string[]> {
  const { output } = await shop.run(['events', '--json']);
  return output
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { kind: string; text: string; by: string[] })
    .filter(({ kind }) => kinds.includes(kind))
    .map(({ kind, text, by }) => `${kind} ${text} (${by.sort().join()})`);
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

slow('the recorded events of many members hide no join', async () => {
  const shop = await Shop.of(6);
  const joins = await eventsOf(shop, 'join');
  assert.notDeepEqual(joins, []);
  for (let at = 0; at < 1_200; at += 1)
    shop.node(1 + (at % 6)).db.node.recordEvent?.('tick', `${at}`);
  assert.equal((await eventsOf(shop, 'tick')).length, 1_000);
  assert.deepEqual(await eventsOf(shop, 'join'), joins);
  await shop.close();
});

function orders(shop: Shop, number: number) {
  return registry(shop.node(number).db.network('shop')!, 'orders', json());
}

test('each failed check and each return is one event with its reason, and no warning', async () => {
  const shop = await Shop.of(2);
  const warnings: string[] = [];
  for (const { db } of shop.dbs) db.on('warning', ({ message }) => warnings.push(message));
  orders(shop, 1);
  let result: unknown;
  for (result of [false, true, new Response(null, { status: 503 }), true, false]) {
    orders(shop, 2).register(2, { check: () => result, intervalMs: 100 });
    await shop.sleep(500);
  }
  assert.deepEqual(await eventsOf(shop, 'listed', 'unlisted'), [
    'unlisted shop/orders on d2: its check failed (d2)',
    'listed shop/orders on d2: its check passes (d1,d2)',
    'unlisted shop/orders on d2: its check failed with status 503 (d1,d2)',
    'listed shop/orders on d2: its check passes (d1,d2)',
    'unlisted shop/orders on d2: its check failed (d1,d2)',
  ]);
  assert.deepEqual(warnings, []);
  await shop.kill(2);
  assert.equal(
    (await eventsOf(shop, 'unlisted')).at(-1),
    'unlisted shop/orders on d2: check failed (d1)',
  );
  await shop.close();
});

const REFUSED = new TypeError('postgres://ada:secret@db', { cause: { code: 'ECONNREFUSED' } });
const FAULTS: Record<string, (shop: Shop) => unknown> = {
  'its check threw ECONNREFUSED (d1,d2,d3)': (shop) =>
    orders(shop, 3).register(3, { check: () => Promise.reject(REFUSED) }),
  'its check timed out after 1000 ms (d1,d2,d3)': (shop) =>
    orders(shop, 3).register(3, { check: () => new Promise(() => undefined) }),
  'its member drains or stops (d1,d2,d3)': (shop) => shop.node(3).db.drain(),
  'its program has withdrawn it (d1,d2,d3)': (shop) => void orders(shop, 3).withdraw(),
  'withdrawn (d1,d2)': (shop) => settleFully(shop, shop.node(3).db.stop()),
  'its member does not answer (d1,d2)': (shop) => shop.kill(3),
};
for (const [reason, cause] of Object.entries(FAULTS)) {
  slow(`an instance leaves the list with the event: ${reason}`, async () => {
    const shop = await Shop.of(3);
    orders(shop, 3).register(3);
    await shop.sleep(5_000);
    for (const number of [1, 2]) orders(shop, number);
    await cause(shop);
    await shop.sleep(30_000);
    const events = await eventsOf(shop, 'listed', 'unlisted');
    assert.deepEqual(
      events.filter((it) => it !== 'listed shop/orders on d3 (d3)'),
      [`unlisted shop/orders on d3: ${reason}`],
    );
    await shop.close();
  });
}

slow('the readers record that a frozen instance has left the list and returned', async () => {
  const shop = await Shop.of(3);
  for (const number of [1, 2]) orders(shop, number);
  orders(shop, 3).register(3);
  await shop.sleep(5_000);
  shop.node(3).runtime.pause(20_000);
  await shop.sleep(60_000);
  assert.deepEqual(await eventsOf(shop, 'listed', 'unlisted'), [
    'listed shop/orders on d3 (d1,d2,d3)',
    'unlisted shop/orders on d3: its member does not answer (d1,d2)',
    'listed shop/orders on d3 (d1,d2)',
  ]);
  await shop.close();
});

slow(
  'a flapping check leaves the other events, and a follower gets each of its own once',
  async () => {
    const shop = await Shop.of(2);
    orders(shop, 1).register(1);
    let checks = 0;
    orders(shop, 2).register(2, { check: () => (checks += 1) > 300 || checks % 2 === 0 });
    await shop.sleep(310_000);
    const events = await eventsOf(shop, 'listed', 'unlisted');
    assert.deepEqual([events.length, events[0]], [11, 'listed shop/orders on d1 (d1,d2)']);
    const { queries, localMember } = shop.node(1).db;
    const members = answeredOf(
      await settleFully(shop, new Surveyor(queries, () => [localMember]).inquire()),
    );
    const timeline = new Timeline(queries);
    assert.ok((await settleFully(shop, timeline.update(members))).length > 11);
    assert.deepEqual(await settleFully(shop, timeline.update(members)), []);
    await shop.close();
  },
);

test('a check that goes on failing for another reason gets another event', async () => {
  const shop = await Shop.of(2);
  for (const cause of [{ error: REFUSED }, { status: 302 }]) {
    orders(shop, 2).register(2, { check: () => ({ ok: false, ...cause }), intervalMs: 100 });
    await shop.sleep(500);
  }
  assert.deepEqual(await eventsOf(shop, 'unlisted'), [
    'unlisted shop/orders on d2: its check failed with ECONNREFUSED (d2)',
    'unlisted shop/orders on d2: its check failed with status 302 (d2)',
  ]);
  await shop.close();
});
