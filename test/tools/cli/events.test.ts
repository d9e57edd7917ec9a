import assert from 'node:assert/strict';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import type * as Survey from '../../../src/tools/survey/index.ts';
import { answeredOf, Surveyor, Timeline } from '../../../src/tools/survey/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { Callers } from '../../support/callers.ts';
import { settleFully } from '../../support/command.ts';
import { needs } from '../../support/releases.ts';
import { addReleased } from '../../support/settings.ts';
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
  for (const kind of ['off', 'on', 'off']) shop.node(2).db.node.recordEvent(kind, 'pump');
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
  node.recordEvent('off', 'x'.repeat(5_000), 'valve');
  for (let at = 0; at < 300; at += 1) node.recordEvent('off', `pump ${at}`, 'pump');
  for (let at = 0; at < 300; at += 1) node.recordEvent('tick', `${at}`);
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
    shop.node(1 + (at % 6)).db.node.recordEvent('tick', `${at}`);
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
    'listed shop/orders on d2: its check passes (d2)',
    'unlisted shop/orders on d2: its check failed with status 503 (d2)',
    'listed shop/orders on d2: its check passes (d2)',
    'unlisted shop/orders on d2: its check failed (d2)',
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
  'its check threw ECONNREFUSED (d3)': (shop) =>
    orders(shop, 3).register(3, { check: () => Promise.reject(REFUSED) }),
  'its check timed out after 1000 ms (d3)': (shop) =>
    orders(shop, 3).register(3, { check: () => new Promise(() => undefined) }),
  'its member drains or stops (d3)': (shop) => shop.node(3).db.drain(),
  'its program has withdrawn it (d3)': (shop) => void orders(shop, 3).withdraw(),
  'withdrawn (d1)': (shop) => settleFully(shop, shop.node(3).db.stop()),
  'its member does not answer (d1)': (shop) => shop.kill(3),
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
    'listed shop/orders on d3 (d1)',
    'unlisted shop/orders on d3: its member does not answer (d1)',
    'listed shop/orders on d3 (d1)',
  ]);
  // That journal lacks the instance's own reasons, so the finding has the present one.
  orders(shop, 3).register(3, { check: () => new Response(null, { status: 503 }) });
  await shop.sleep(3_000);
  assert.match(
    (await shop.run(['status'])).output,
    /d3 is left out .*: check failed with status 503/,
  );
  await shop.close();
});

slow('of two readers that saw the same, the one that was not frozen tells it', async () => {
  const shop = await Shop.of(3);
  for (const number of [1, 2]) orders(shop, number);
  orders(shop, 3).register(3);
  await shop.sleep(5_000);
  shop.node(1).runtime.pause(35_000);
  await shop.kill(3);
  await shop.sleep(60_000);
  assert.deepEqual(await eventsOf(shop, 'unlisted'), [
    'unlisted shop/orders on d3: its member does not answer (d2)',
  ]);
  await shop.close();
});

slow('a kill that a frozen reader learns of late unlists its instance once', async () => {
  const shop = await Shop.of(3);
  for (const number of [1, 2, 3]) orders(shop, number).register(number);
  await shop.sleep(5_000);
  const { queries, localMember } = shop.node(1).db;
  const [surveyor, timeline] = [new Surveyor(queries, () => [localMember]), new Timeline(queries)];
  const followed: string[] = [];
  const follow = async (ms: number): Promise<void> => {
    const end = shop.clock.now() + ms;
    while (shop.clock.now() < end) {
      await shop.sleep(2_000);
      const members = answeredOf(await settleFully(shop, surveyor.survey()));
      for (const { kind, text } of await settleFully(shop, timeline.update(members)))
        if (text.includes('d3') && kind !== 'suspect') followed.push(kind);
    }
  };
  await follow(1);
  shop.node(2).runtime.pause(35_000);
  await shop.kill(3);
  await follow(40_000);
  await shop.add({ nodeName: 'd3' }, shop.node(3).host);
  orders(shop, 4).register(3);
  await follow(20_000);
  const events = await eventsOf(shop, 'listed', 'unlisted');
  assert.deepEqual(
    events.filter((it) => it.includes('on d3')).map((it) => it.split(' ')[0]),
    ['listed', 'unlisted', 'listed'],
  );
  assert.deepEqual(followed.toSorted(), ['fail', 'join', 'join', 'listed', 'listed', 'unlisted']);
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
    assert.deepEqual([events.length, events[0]], [11, 'listed shop/orders on d1 (d1)']);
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

/** d1 and d2 call `orders` on d3 to d5, at different rates. d4 fails for a while, and recovers. */
async function afterIncident(logged: string[] = []): Promise<Shop> {
  const info = (fields: object, message: string): void => {
    if ('service' in fields) logged.push(message);
    throw new Error('the logger is broken');
  };
  const ignore = (): void => undefined;
  const shop = await Shop.of(5, { logger: { debug: ignore, info, warn: ignore, error: ignore } });
  const callers = new Callers(shop);
  for (const number of [3, 4, 5]) callers.register(shop.node(number), 'orders');
  await shop.sleep(1_000);
  callers.call(shop.node(1), 'orders', 30, true);
  callers.call(shop.node(2), 'orders', 10, true);
  callers.faults.set('d4', { failureRate: 1 });
  await shop.sleep(25_000);
  callers.faults.clear();
  await shop.sleep(20_000);
  await callers.stop();
  return shop;
}

slow("each caller's ejection and return are events of their own", async () => {
  const logged: string[] = [];
  const shop = await afterIncident(logged);
  assert.match(
    (await eventsOf(shop, 'ejected', 'returned')).join('\n'),
    /^ejected shop\/orders on d4: 3 calls in a row failed .* \(d1\)\nejected .* \(d2\)\nreturned shop\/orders on d4: .* \(d1\)\nreturned .* \(d2\)$/,
  );
  assert.deepEqual(
    logged.map((line) => /returned/.test(line)),
    [false, false, true, true],
  );
  assert.equal((await shop.run(['status'])).output, 'shop: OK, 5 members\n');
  await shop.close();
});

slow(
  'the tools of the last release show the ejections that newer callers record',
  needs(LAST_RELEASE),
  async () => {
    const shop = await afterIncident();
    await addReleased(shop, LAST_RELEASE);
    const old = await loadRelease<typeof Survey>(LAST_RELEASE, 'tools/survey/index.js');
    const { queries, localMember } = shop.node(6).db;
    const survey = await settleFully(shop, new old.Surveyor(queries, () => [localMember]).survey());
    const events = await settleFully(
      shop,
      new old.Timeline(queries).update(old.answeredOf(survey)),
    );
    assert.deepEqual(
      events.filter(({ subject }) => subject?.startsWith('calls')).map(({ kind }) => kind),
      ['ejected', 'ejected', 'returned', 'returned'],
    );
    await shop.close();
  },
);

slow(
  'an instance that gets only the retries of bad requests is not said to be ejected',
  async () => {
    const shop = await Shop.of(3);
    for (const number of [2, 3]) orders(shop, number).register(number);
    await shop.sleep(1_000);
    const options = { prefer: (value: unknown) => value === 2, retryIf: () => true };
    const handle = orders(shop, 1);
    const retried = new Set<unknown>();
    for (let call = 1; call <= 1_500; call += 1) {
      const work = (value: unknown): void => {
        if (call % 100 !== 0) return;
        retried.add(value);
        throw new Error('a bad request');
      };
      await handle.run(work, options).catch(() => undefined);
      if (call % 100 === 0) await shop.sleep(1_000);
    }
    assert.equal(retried.size, 2);
    assert.deepEqual(await eventsOf(shop, 'ejected'), []);
    await shop.close();
  },
);
