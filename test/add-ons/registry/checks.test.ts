import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';

import { isFailure } from '../../../src/add-ons/registry/health/check-result.ts';
import { Table } from '../../../src/index.ts';
import { listed, listsOf, withFleet } from './fleet.ts';

const VALUE = { name: 'n1' };
const message = (statusCode: number): PassThrough =>
  Object.assign(new PassThrough(), { statusCode, headers: {} });

test("an error response of any client fails a check, and a query's rows pass", () => {
  for (const status of [200, 503]) {
    const responses = [
      new Response(null, { status }),
      message(status),
      { statusCode: status, headers: {}, body: new PassThrough() },
      { status, statusText: '', headers: {}, config: {}, data: '' },
    ];
    for (const result of responses.flatMap((it): unknown[] => [it, [it], [{ rows: [] }, [it]]]))
      assert.equal(isFailure(result), status === 503);
  }
  const row = { status: 500, headers: {}, body: '' };
  for (const result of [
    row,
    [{ ...row, ok: false, statusCode: 500 }],
    [[false]],
    0,
    null,
    { db: { status: 'down' } },
  ])
    assert.equal(isFailure(result), false);
  assert.ok([false, ['PONG', false], { ok: false }, { statusCode: 500 }].every(isFailure));
});

test('a response that nobody reads is released, and one that never ends is cut off', () =>
  withFleet({ gateways: 0, backends: 1 }, async ({ world, backend }) => {
    const results: [Response, PassThrough, PassThrough, PassThrough][] = [];
    const check = (): unknown =>
      results[
        results.push([new Response('ok'), message(200), message(200).pause(), new PassThrough()]) -
          1
      ];
    backend.orders.register(VALUE, { check });
    const [unread, endless, own, noResponse] = results[0]!;
    await world.sleep(1_500);
    assert.deepEqual(
      [unread.bodyUsed, endless.readableFlowing, own.readableFlowing, noResponse.readableFlowing],
      [true, true, false, null],
    );
    await world.sleep(1_000);
    assert.deepEqual(
      [endless.destroyed, own.destroyed, results[1]![1].destroyed],
      [true, false, false],
    );
    await backend.orders.withdraw();
    assert.ok(results.every(([, body]) => body.destroyed));
  }));

test('a program can read the response of its latest check, also one that it gives again', () =>
  withFleet({ gateways: 0, backends: 1 }, async ({ world, backend }) => {
    const cached = new Response('ok');
    let latest = message(200);
    backend.orders.register(VALUE, { check: async () => [cached, (latest = message(200))] });
    await world.sleep(3_900);
    assert.deepEqual([cached.bodyUsed, latest.readableFlowing], [false, null]);
  }));

test('a check that needs the connection of the previous response gets it in time', () =>
  withFleet({ gateways: 0, backends: 1 }, async ({ world, backend }) => {
    const lists = listsOf(backend);
    let latest: Response | undefined;
    const check = async (): Promise<Response> => {
      while (latest?.bodyUsed === false) await world.sleep(50);
      return (latest = new Response('ok'));
    };
    backend.orders.register(VALUE, { check });
    await world.sleep(3_900);
    assert.deepEqual(lists, ['n1']);
  }));

test('a fake response that cannot be released passes, and so does a row with a strict getter', () =>
  withFleet({ gateways: 0, backends: 1 }, async ({ world, backend }) => {
    const row = Object.defineProperty({}, 'status', { get: () => assert.fail('not selected') });
    const body = { locked: false, cancel: () => undefined };
    const check = (): unknown => [row, { status: 200, headers: {}, json: () => null, body }];
    backend.orders.register(VALUE, { check });
    await world.sleep(2_500);
    assert.deepEqual(listed(backend), ['n1']);
  }));

test('a response that arrives after a withdrawal is cut off', () =>
  withFleet({ gateways: 0, backends: 1 }, async ({ world, backend }) => {
    const endless = message(200);
    backend.orders.register(VALUE, { check: () => world.sleep(100).then(() => endless) });
    void backend.orders.withdraw();
    await world.sleep(200);
    assert.ok(endless.destroyed);
  }));

test("a check's late result does not count, but is released", () =>
  withFleet({ gateways: 0, backends: 1 }, async ({ world, backend }) => {
    const [lists, response] = [listsOf(backend), new Response('ok')];
    const check = (): unknown => world.sleep(300).then(() => response);
    backend.orders.register(VALUE, { check, timeoutMs: 200 });
    await world.sleep(3_000);
    assert.deepEqual([lists, response.bodyUsed], [['n1', ''], true]);
  }));

test('checks keep their interval however often a program registers, and one in time is not aborted', () =>
  withFleet({ gateways: 0, backends: 1 }, async ({ world, backend }) => {
    const signals: AbortSignal[] = [];
    const check = ({ signal }: { signal: AbortSignal }): unknown =>
      world.sleep(signals.push(signal));
    for (let count = 0; count < 10; count += 1) {
      if (count === 1) await backend.orders.withdraw();
      backend.orders.register(VALUE, { check, timeoutMs: 200 });
      await world.sleep(300);
    }
    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      [false, false, false, false],
    );
  }));

test('a withdrawal aborts the running check, and the next registration must pass its own', () =>
  withFleet({ gateways: 0, backends: 1 }, async ({ world, backend }) => {
    const signals: AbortSignal[] = [];
    const check = ({ signal }: { signal: AbortSignal }): unknown =>
      world.sleep(100 * signals.push(signal));
    backend.orders.register(VALUE, { check });
    void backend.orders.withdraw();
    backend.orders.register(VALUE, { check });
    await world.sleep(150);
    assert.deepEqual([signals.map(({ aborted }) => aborted), listed(backend)], [[true, false], []]);
    await world.sleep(100);
    assert.deepEqual(listed(backend), ['n1']);
  }));

test('a check that passes again does not write the entry again', (t) =>
  withFleet({ gateways: 1, backends: 1 }, async ({ world, gateway, backend }) => {
    const check = t.mock.fn(() => true);
    backend.orders.register(VALUE, { check });
    await world.sleep(500);
    const set = t.mock.method(Table.prototype, 'set');
    await world.sleep(5_000);
    assert.ok(check.mock.callCount() >= 5);
    assert.equal(set.mock.callCount(), 0);
    assert.equal(listed(gateway).length, 1);
  }));
