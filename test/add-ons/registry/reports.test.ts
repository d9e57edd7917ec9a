import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import { slow } from '../../support/slow.ts';
import type { Replica } from './fleet.ts';
import { listed, withFleet } from './fleet.ts';

const ALONE = { gateways: 0, backends: 1 };

/** Records a replica's events from now on. */
function eventsOf(t: TestContext, { db }: Replica): string[] {
  const events: string[] = [];
  t.mock.method(
    db.node as Required<typeof db.node>,
    'recordEvent',
    (kind: string, text: string) => {
      events.push(`${kind} ${text.replace('shop/orders on ', '')}`);
    },
  );
  return events;
}

function statesOf({ db }: Replica): unknown[] {
  return db.node.reports().flatMap((it) => (it.kind === 'instance' ? [it['state']] : []));
}

test('an instance and its reader each record once why it has left the list', (t) =>
  withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
    const [own, seen] = [eventsOf(t, backend), eventsOf(t, gateway)];
    const value = { name: 'n2' };
    for (const step of [
      () => backend.orders.register(value, { check: () => ({ statusCode: 503 }), intervalMs: 50 }),
      () => backend.orders.register(value),
      () => void backend.orders.withdraw(),
      () => backend.orders.register(value),
    ]) {
      step();
      await world.sleep(300);
    }
    assert.deepEqual(own, [
      'unlisted n2: its check failed with status 503',
      'listed n2: its check passes',
      'unlisted n2: its program has withdrawn it',
      'listed n2',
    ]);
    backend.node.crash();
    await world.sleep(300);
    assert.deepEqual(seen, [
      'unlisted n2: check failed',
      'listed n2',
      'unlisted n2: withdrawn',
      'listed n2',
      'unlisted n2: its member does not answer',
    ]);
  }));

test('a check that keeps failing is logged once', () =>
  withFleet(ALONE, async ({ world, backend }) => {
    backend.orders.register({ name: 'n1' }, { check: () => false });
    await world.sleep(3_000);
    const lines = world.trace.lines({ kinds: ['log'], text: 'registry:' }).map(({ text }) => text);
    assert.match(lines.join('\n'), /^warn .*because its check failed.*\ninfo .*is left out.*$/);
  }));

slow('a member is reported as failed until it returns', () =>
  withFleet({ gateways: 2, backends: 1 }, async ({ world, gateway, backend }) => {
    backend.node.pause(15_000);
    await world.sleep(14_000);
    assert.deepEqual(statesOf(gateway), ['failed']);
    await world.until(() => listed(gateway).length === 1);
    assert.deepEqual(statesOf(gateway), []);
  }),
);

test('an instance that a stop has taken off is reported as draining, even after resume()', () =>
  withFleet(ALONE, ({ backend }) =>
    backend.db.stop(() => {
      backend.db.resume();
      assert.deepEqual(statesOf(backend), ['draining']);
    }),
  ));

test('an empty service is reported as lacking once it is listed or called', () =>
  withFleet(ALONE, async ({ backend: { db, network } }) => {
    registry(network, 'unused', json());
    registry(network, 'listed', json()).list();
    await assert.rejects(registry(network, 'called', json()).run(() => 1));
    const lacking = db.node.reports().filter((it) => it['isLacking']);
    assert.deepEqual(
      lacking.map((it) => it['service']),
      ['listed', 'called'],
    );
  }));

slow('the latest ten failed members are reported', () =>
  withFleet({ gateways: 1, backends: 11 }, async ({ world, gateway, backends }) => {
    for (const { node } of backends) {
      node.crash();
      await world.sleep(15_000);
    }
    const members = gateway.db.node.reports().flatMap((it) => it['member'] ?? []);
    assert.deepEqual(
      members,
      backends.slice(1).map(({ name }) => name),
    );
  }),
);

test('the calls of all services add up to one report, which outlasts them', () =>
  withFleet(ALONE, async ({ backend: { db, network } }) => {
    for (const name of ['mail', 'stock']) {
      await using service = registry(network, name, json());
      service.register(1);
      await service.run(() => 1);
    }
    const totals = db.node.reports().filter(({ kind }) => kind === 'registry');
    assert.deepEqual(totals, [{ kind: 'registry', calls: 2, retries: 0, failures: 0 }]);
  }));
