import assert from 'node:assert/strict';

import * as Registry from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import type { ServiceProblem, Traffic } from '../../../src/tools/survey/index.ts';
import { servicesOf, surveyCalls, Surveyor } from '../../../src/tools/survey/index.ts';
import { Callers } from '../../support/callers.ts';
import { settleFully } from '../../support/command.ts';
import { Shop } from '../../support/shop.ts';
import { slow, smallOr } from '../../support/slow.ts';

interface Services {
  readonly instances: (Traffic & { member: string; problem: string | null })[];
  readonly services: (Traffic & { unreportedCallers: string[] })[];
}

/** The members d1 and d2 each call `orders` on d3 to d5 ten times a second. */
async function busyShop(): Promise<{ shop: Shop; callers: Callers }> {
  const shop = await Shop.of(5);
  const callers = new Callers(shop);
  for (const number of [3, 4, 5]) callers.register(shop.node(number), 'orders');
  await shop.sleep(1_000);
  for (const number of [1, 2]) callers.call(shop.node(number), 'orders', 10, true);
  await shop.sleep(10_000);
  return { shop, callers };
}

async function jsonOf<Result>(shop: Shop, ...args: string[]): Promise<Result> {
  return JSON.parse((await shop.run([...args, '--json'])).output) as Result;
}

async function problemsOf(shop: Shop): Promise<string[]> {
  const { serviceProblems } = await jsonOf<{ serviceProblems: ServiceProblem[] }>(shop, 'status');
  return serviceProblems.map(({ code, member }) => `${code} ${member ?? '-'}`);
}

function open(shop: Shop, number: number, options = {}) {
  return Registry.registry(shop.node(number).db.network('shop')!, 'orders', json(), options);
}

slow(
  'the commands lead from a failing instance to its drain, although retries hide it',
  async () => {
    const { shop, callers } = await busyShop();
    assert.equal((await shop.run(['status', '--strict'])).exitCode, 0);
    callers.faults.set('d4', { failureRate: 1 });
    await shop.sleep(10_000);
    const status = await shop.run(['status']);
    assert.match(
      status.output,
      /^shop: OK, 5 members\nservice: the instance d4 of shop\/orders fails: .* by d1, d2\n$/,
    );
    const doctor = await shop.run(['doctor']);
    assert.match(doctor.output, /fix: .* networkdb drain d4, .*\n.*: 1 instance fails\n$/);
    const strict = await shop.run(['status', '--strict']);
    assert.deepEqual([status.exitCode, doctor.exitCode, strict.exitCode], [0, 0, 1]);
    const { instances, services } = await jsonOf<Services>(shop, 'services', 'orders');
    assert.deepEqual(
      instances.map(({ problem }) => problem),
      [null, 'instance-fails', null],
    );
    assert.equal(services[0]!.calls.failures, 0);
    assert.ok(instances[1]!.calls.failures >= 4);
    await shop.run(['drain', 'd4']);
    assert.equal((await shop.run(['status', '--strict'])).exitCode, 0);
    await callers.stop();
    await shop.close();
  },
);

slow('services sums the callers, and keeps its figures on a terminal of 80 columns', async () => {
  const { shop, callers } = await busyShop();
  const { services } = await jsonOf<Services>(shop, 'services');
  assert.ok(Math.abs(services[0]!.calls.perSecond - 20) < 0.5);
  assert.deepEqual(services[0]!.callers, ['d1', 'd2']);
  const { output, told } = await shop.run(['services', 'orders'], { columns: 80 });
  assert.match(output, /^NETWORK +SERVICE +MEMBER +STATE +VALUE +CALLS\/S +SUCCESS +P50 +P99$/m);
  assert.match(output, /^shop +orders +d3 +listed +\{\S+… +6\.\d +100% +[\d.]+ ms +\d+ ms$/m);
  assert.match(told.join(), /^shop\/orders: [\d.]+ calls\/s, 100% succeed, .* called by d1, d2$/);
  await callers.stop();
  const own = [1, 2].map((number) => open(shop, number).stats());
  const { instances } = await jsonOf<Services>(shop, 'services', 'orders');
  assert.deepEqual(
    instances.map(({ calls }) => calls.count),
    [0, 1, 2].map((at) => own[0]![at]!.calls + own[1]![at]!.calls),
  );
  await shop.close();
});

slow('status names a slow instance, and a service whose calls all fail', async () => {
  const { shop, callers } = await busyShop();
  callers.faults.set('d5', { extraMs: 400 });
  await shop.sleep(20_000);
  assert.deepEqual(await problemsOf(shop), ['instance-slow d5']);
  await shop.run(['drain', 'd5']);
  for (const member of ['d3', 'd4']) callers.faults.set(member, { failureRate: 1 });
  await shop.sleep(5_000);
  assert.deepEqual(await problemsOf(shop), ['calls-fail -']);
  assert.match(
    (await shop.run(['doctor'])).output,
    /read the logs of its instances.*\n.*: calls to 1 service fail\n$/,
  );
  await callers.stop();
  await shop.close();
});

slow('doctor advises no drain when all instances hang', async () => {
  const { shop, callers } = await busyShop();
  for (const member of ['d3', 'd4', 'd5']) callers.faults.set(member, { extraMs: 100_000 });
  await shop.sleep(80_000);
  assert.match(
    (await shop.run(['doctor'])).output,
    /^service: calls to shop\/orders hang: \d+ are waiting, and none has been answered for .*\n.*read the logs.*\n.*: calls to 1 service fail\n$/,
  );
  await callers.stop();
  await shop.sleep(100_000);
  await shop.close();
});

slow('status --strict fails on an empty service only if a member needs it', async () => {
  const shop = await Shop.of(2);
  open(shop, 1, { optional: true }).list();
  assert.equal((await shop.run(['status', '--strict'])).exitCode, 0);
  open(shop, 2).list();
  assert.deepEqual(await problemsOf(shop), ['no-instance -']);
  const [plain, strict] = [await shop.run(['status']), await shop.run(['status', '--strict'])];
  assert.deepEqual(
    [plain.exitCode, plain.output, strict.exitCode],
    [0, 'shop: OK, 2 members\n', 1],
  );
  assert.match(strict.output, /service: shop\/orders has no healthy instance/);
  await shop.close();
});

slow('doctor names a loopback URL once a member on another host reads it', async () => {
  const shop = await Shop.of(2);
  const own = open(shop, 1);
  own.register({ url: 'http://user:secret@[::1]:3000' });
  own.list();
  assert.match((await shop.run(['doctor'])).output, /nothing is wrong/);
  open(shop, 2).list();
  const { exitCode, output } = await shop.run(['doctor']);
  assert.match(
    output,
    /^service: d1 registered a loopback URL \(\[::1\]\) for shop\/orders, .*\(d2\)/,
  );
  assert.doesNotMatch(output, /secret|nothing is wrong/);
  assert.deepEqual([exitCode, (await shop.run(['status', '--strict'])).exitCode], [0, 0]);
  await shop.close();
});

slow('a status that is cut says so, and the calls are still summed', async () => {
  const { shop, callers } = await busyShop();
  await callers.stop();
  const end = shop
    .node(1)
    .db.node.report(() => Array.from({ length: 20_005 }, () => ({ kind: 'other' })));
  const { output, told } = await shop.run(['services']);
  assert.match(told.join('\n'), /^note: .* only 20,000 rows about them: d1 \(7 more\)$/m);
  assert.match(output, /d1,d2/);
  assert.match((await shop.run(['status'])).told.join(), /d1 \(7 more\)/);
  end();
  await shop.close();
});

slow('services sums the calls of 30 services of many instances', async () => {
  const size = smallOr(8, 100);
  const shop = await Shop.of(size);
  const handles = shop.dbs.map(({ db }) =>
    Array.from({ length: 30 }, (_, at) => Registry.registry(db.network('shop')!, `s${at}`, json())),
  );
  for (const handle of handles.flat()) handle.register(1);
  await shop.sleep(20_000);
  for (const handle of handles.slice(0, 8).flat())
    for (let call = 0; call < size; call += 1) await handle.run(() => 1);
  const { instances, services } = await jsonOf<Services>(shop, 'services');
  assert.equal(instances.length, 30 * size);
  assert.ok(instances.every(({ callers, calls }) => callers.length === 8 && calls.count === 8));
  assert.ok(services.every(({ calls }) => calls.count === 8 * size));
  await shop.close();
});

slow('a caller that does not answer is named, and holds up nothing for long', async () => {
  const { shop, callers } = await busyShop();
  await callers.stop();
  const { queries, localMember } = shop.node(1).db;
  const survey = await settleFully(shop, new Surveyor(queries, () => [localMember]).survey());
  shop.network.cut(shop.node(1).host, shop.node(2).host);
  const askedAt = shop.clock.now();
  const [orders] = await settleFully(shop, surveyCalls(queries, survey, servicesOf(survey)));
  assert.deepEqual([orders!.calls.traffic.callers, orders!.silentCallers], [['d1'], ['d2']]);
  assert.ok(shop.clock.now() - askedAt <= 5_100);
  await shop.close();
});
