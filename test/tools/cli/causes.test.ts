// How the commands and the page tell the cause of an incident from its effects.
import assert from 'node:assert/strict';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import { describeServices } from '../../../src/tools/page/services.ts';
import type { ServiceProblem } from '../../../src/tools/survey/index.ts';
import { servicesOf, surveyCalls, Surveyor } from '../../../src/tools/survey/index.ts';
import { Callers } from '../../support/callers.ts';
import { settleFully } from '../../support/command.ts';
import { Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/** What a member registers and calls. Its instance fails every call, unless it works. */
interface Role {
  readonly is?: string;
  readonly calls?: readonly string[];
  readonly works?: true;
}

async function during(roles: readonly Role[], look: (shop: Shop) => Promise<void>): Promise<void> {
  const shop = await Shop.of(roles.length);
  const callers = new Callers(shop);
  for (const [at, { is, works }] of roles.entries()) {
    if (is !== undefined) callers.register(shop.node(at + 1), is);
    if (works !== true) callers.faults.set(`d${at + 1}`, { failureRate: 1 });
  }
  await shop.sleep(1_000);
  for (const [at, { calls = [] }] of roles.entries())
    for (const service of calls) callers.call(shop.node(at + 1), service, 5);
  await shop.sleep(6_000);
  await look(shop);
  await callers.stop();
  await shop.sleep(2_000);
  await shop.close();
}

function assertProblems(roles: readonly Role[], expected: readonly string[]): Promise<void> {
  return during(roles, async (shop) => {
    const { output } = await shop.run(['doctor', '--json']);
    const { serviceProblems } = JSON.parse(output) as { serviceProblems: ServiceProblem[] };
    assert.deepEqual(
      serviceProblems.map(({ service, dependsOn = [] }) => [service, ...dependsOn].join(' ')),
      expected,
    );
  });
}

slow('doctor and the page name the cause first, and say what depends on it', () =>
  during([{ calls: ['api'] }, { is: 'api', calls: ['orders'] }, { is: 'orders' }], async (shop) => {
    const [cause, , effect, fix] = (await shop.run(['doctor'])).output.split('\n');
    assert.match(cause!, /^service: calls to shop\/orders fail: [^;]*$/);
    assert.match(effect!, /^service: calls to shop\/api fail: .*; it depends on shop\/orders,/);
    assert.match(fix!, /^  fix: begin with shop\/orders; if that is not the cause, read the logs/);

    const { queries, localMember } = shop.node(1).db;
    const survey = await settleFully(shop, new Surveyor(queries, () => [localMember]).survey());
    const called = await settleFully(shop, surveyCalls(queries, survey, servicesOf(survey)));
    const { serviceProblems, services } = describeServices(called, false);
    assert.match(serviceProblems[1]!.problem, /shop\/api .* depends on shop\/orders/);
    assert.deepEqual(
      services.map(({ name }) => name),
      ['shop/orders', 'shop/api'],
    );
  }),
);

slow('a chain of failing services begins at its end, also if that has no instance', () =>
  assertProblems(
    [{ calls: ['api'] }, { is: 'api', calls: ['orders'] }, { is: 'orders', calls: ['stock'] }],
    ['stock', 'orders shop/stock', 'api shop/stock shop/orders'],
  ),
);

slow('services that call each other blame neither, but what one of them calls', () =>
  assertProblems(
    [{ is: 'api', calls: ['orders'] }, { is: 'orders', calls: ['api', 'stock'] }, { is: 'stock' }],
    ['stock', 'api shop/stock', 'orders shop/stock'],
  ),
);

slow('a service that copes with a failing one passes no blame on', () =>
  assertProblems(
    [
      { calls: ['api'] },
      { is: 'api', calls: ['orders'] },
      { is: 'orders', calls: ['stock'], works: true },
      { is: 'stock' },
    ],
    ['api', 'stock'],
  ),
);

slow('an empty service that its callers can do without is no cause', () =>
  during([{ calls: ['api'] }, { is: 'api' }], async (shop) => {
    const extras = registry(shop.node(2).db.network('shop')!, 'extras', json(), { optional: true });
    for (let call = 0; call < 20; call += 1) {
      extras.run(() => 1).catch(() => undefined);
      await shop.sleep(500);
    }
    const { output } = await shop.run(['doctor']);
    assert.match(output, /calls to shop\/api fail[^]*calls to shop\/extras fail/);
    assert.doesNotMatch(output, /it depends on shop/);
  }),
);
