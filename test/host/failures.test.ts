import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { test } from 'node:test';
import { inspect } from 'node:util';

import { every } from '../../src/coordination/discovery/index.ts';
import { Gateway } from '../../src/add-ons/gateway/index.ts';
import type { LogFields, Network, NetworkDB, Warning } from '../../src/index.ts';
import { json, utf8 } from '../../src/index.ts';
import { TestSocket } from '../add-ons/gateway/test-socket.ts';
import { slow } from '../support/slow.ts';
import { Stage } from './stage.ts';

/* Where the author of a callback or schema sees its failures. */

const SECRET = 'hunter2';

interface Scene {
  readonly db: NetworkDB;
  readonly network: Network;
  readonly sleep: (ms: number) => Promise<void>;
  readonly lines: (LogFields & { text: string })[];
  readonly warnings: Warning[];
}

function withLogger(play: (scene: Scene) => Promise<void> | void): Promise<void> {
  return Stage.run(async (stage) => {
    const lines: Scene['lines'] = [];
    const warnings: Warning[] = [];
    const note = (fields: LogFields, text: string): number => lines.push({ ...fields, text });
    const { runtime, ...options } = stage.options();
    const logger = { debug() {}, info() {}, warn: note, error: note };
    const db = await stage.node({ ...options, runtime: { ...runtime, logger } });
    db.on('warning', (warning) => warnings.push(warning));
    const network = await db.joinNetwork('shop');
    await play({ db, network, lines, warnings, sleep: (ms) => stage.world.sleep(ms) });
  });
}

function withoutLogger(
  t: TestContext,
  play: (scene: Omit<Scene, 'lines' | 'warnings'>, printed: string[]) => Promise<void>,
): Promise<void> {
  return Stage.run(async (stage) => {
    const printed: string[] = [];
    t.mock.method(process, 'emitWarning', (text: string, { detail }: { detail: string }) =>
      printed.push(`${text}\n${detail}`),
    );
    const { runtime, ...options } = stage.options();
    const db = await stage.node({
      ...options,
      runtime: { ...runtime, logger: undefined as never },
    });
    const network = await db.joinNetwork('shop');
    await play({ db, network, sleep: (ms) => stage.world.sleep(ms) }, printed);
  });
}

function failWith({ message }: { message: string }): never {
  throw new Error(message);
}

/** Quotes the value as validators do, here in a line that looks like a frame. */
function checkCard(value: unknown): never {
  const issues = [{ path: ['card', { key: 'number' }], input: value }];
  throw Object.assign(new RangeError(`invalid\n    at ${String(value)} (a.js:1:1)`), { issues });
}

// @shows bounds-6
test('each distinct failure of a subscriber is reported with its place, and repeats are counted', () =>
  withLogger(async ({ db, network, sleep, warnings }) => {
    const [chat, orders] = [network.channel('chat', utf8()), network.channel('orders', utf8())];
    for (const channel of [chat, orders]) channel.subscribe(failWith, { local: true });
    for (const text of ['no room 1', 'no room 2', 'no user', 'no room 3']) await chat.publish(text);
    await sleep(10);
    await orders.publish('no user');
    await sleep(10);
    network
      .table('prices', utf8())
      .subscribe(() => failWith({ message: 'no user' }), { local: true });
    network.table('prices', utf8()).set('lamp', '1');
    await sleep(60_000);
    await chat.publish('no room 4');
    await sleep(10);
    assert.deepEqual(
      warnings.map(({ message, fields }) => [message, fields['repeated']]),
      [
        ['a listener (subscribe) threw: no room 1 (channel chat)', undefined],
        ['a listener (subscribe) threw: no user (channel chat)', undefined],
        ['a listener (subscribe) threw: no user (channel orders)', undefined],
        ['a listener (subscribe) threw: no user (table prices)', undefined],
        ['a listener (subscribe) threw: no room 4 (channel chat)', 2],
      ],
    );
    assert.equal(db.stats().tables.counters['listeners.failed'], 7);
  }));

// @shows bounds-6
test('an unreadable value is reported with its place, field and frames, and is never logged itself', () =>
  withLogger(async ({ db, network, sleep, lines, warnings }) => {
    const strict = json(checkCard);
    network.table('cards', json()).set('ann', SECRET);
    for (let read = 0; read < 3; read += 1) network.table('cards', strict).get('ann');
    network.presence('buyers', json()).track('ann', SECRET);
    assert.deepEqual([...network.presence('buyers', strict).entries()], []);
    network.channel('sales', strict).subscribe(() => undefined, { local: true });
    await network.channel('sales', json()).publish(SECRET);
    await sleep(10);
    network.service('pay', strict).serve((request) => request);
    network.service('echo', { request: json<never>(), reply: strict }).serve((request) => request);
    for (const name of ['pay', 'echo'])
      await assert.rejects(network.service(name, json()).call(db.name, SECRET));

    const places = lines.map(
      ({ table, topic, channel, service }) => table ?? topic ?? channel ?? service,
    );
    assert.deepEqual(places, ['cards', 'buyers', 'sales', 'pay', 'echo']);
    for (const { error } of lines)
      assert.match((error as Error).stack!, /^RangeError: .* card\.number\n {4}at checkCard /);
    assert.doesNotMatch(inspect([lines, warnings.slice(0, 2)], { depth: 9 }), new RegExp(SECRET));
    assert.deepEqual(
      warnings.map(({ fields }) => fields['field']),
      Array(3).fill('card.number'),
    );
    assert.equal((warnings[2]?.fields['error'] as { code: string }).code, 'ERR_TABLE_CODEC');
    assert.equal(db.stats().tables.counters['services.unreadable'], 1);
  }));

test('a failure that reaches the caller or onUnreadable is reported nowhere else', () =>
  withLogger(({ network, lines }) => {
    const heard: unknown[] = [];
    const table = network.table('cards', json<unknown>(checkCard), {
      onUnreadable: ({ error }) => void heard.push(error.fields['field']),
    });
    assert.throws(
      () => table.set('key', 1),
      /cannot write the key "key" in the table cards: .* the field card\.number$/,
    );
    network.table('cards', json()).set('key', 1);
    table.get('key');
    assert.deepEqual([heard, lines], [['card.number'], []]);
  }));

test("a handler's error is logged once and raises no warning, and obeying its signal is no failure", () =>
  withLogger(async ({ db, network, sleep, lines, warnings }) => {
    const service = network.service('stock', utf8());
    service.serve(async (message, { signal }) => {
      await sleep(100);
      signal.throwIfAborted();
      return failWith({ message });
    });
    for (const timeoutMs of [500, 500, 10])
      await assert.rejects(service.call(db.name, 'sold out', { timeoutMs }));
    await sleep(200);
    assert.deepEqual(
      lines.map(({ text }) => text),
      ['the handler of the service stock failed'],
    );
    assert.match((lines[0]?.['error'] as Error).stack!, /sold out\n {4}at failWith/);
    assert.deepEqual(warnings, []);
  }));

test('a listener may throw any value, also for each warning that it hears', () =>
  withLogger(async ({ db, sleep, warnings }) => {
    const unreadable = Object.defineProperty(new Error(), 'message', { get: () => assert.fail() });
    for (const odd of [undefined, Symbol('odd'), Object.create(null), unreadable] as Error[])
      db.on('update', () => Promise.reject(odd) as never);
    db.on('warning', failWith);
    db.setTags({ role: 'new' });
    await sleep(10);
    assert.equal(warnings.length, 5);
  }));

test('without a logger, each failure is printed with its stack', (t) =>
  withoutLogger(t, async ({ network, sleep }, printed) => {
    for (const name of ['room-1', 'room-2']) {
      network.channel(name, utf8()).subscribe(failWith, { local: true });
      await network.channel(name, utf8()).publish('closed');
    }
    await sleep(10);
    assert.equal(printed.length, 2);
    assert.match(
      printed[1]!,
      /\nError: closed\n {4}at failWith.*\nIn network shop, channel room-2$/s,
    );
  }));

slow("a gateway warns of failures of tables and of the application's own store", () =>
  withLogger(async ({ db, sleep, warnings }) => {
    const fail = (): never => failWith({ message: 'a bug' });
    const options = {
      url: 'ws://gw.test/',
      authorize: () => 'ann',
      graceMs: 500,
      tables: fail,
      store: { recordAgents: fail, nodes: fail },
    };
    const gateway = new Gateway(await db.joinNetwork('networkdb.agents'), options, () => undefined);
    const socket = new TestSocket();
    socket.handlers = gateway.accept(socket, {}, { remoteAddress: 'one' });
    socket.handlers.message(JSON.stringify({ hello: { session: 's', dial: 1 } }));
    await sleep(45_000);
    gateway.close();
    assert.deepEqual(
      warnings.map(({ message }) => message.split(',')[0]),
      ['gateway: tables threw', 'gateway: the store threw'],
    );
  }),
);

test('once a listener of warnings fails, its error and the warnings are printed', (t) =>
  withoutLogger(t, async ({ db, sleep }, printed) => {
    db.on(
      'warning',
      () => Promise.reject(new Error('a bug', { cause: new Error('root') })) as never,
    );
    for (const text of ['first', 'second']) db.node.warnOfUsage(text, {});
    await sleep(10);
    db.node.warnOfUsage('later', {});
    assert.deepEqual(
      printed.map((text) => text.split('\n')[0]),
      ['first', 'second', 'a listener (on warning) threw: a bug', 'later'],
    );
    assert.match(printed[2]!, /\nCaused by: Error: root\n {4}at /);
  }));

test("a handler's error is logged with its code and causes, but without the request that it carries", () =>
  withLogger(async ({ db, network, lines }) => {
    const service = network.service('login', utf8());
    service.serve((value) => {
      const cause = Object.assign(new Error('no user', { cause: { value } }), { value });
      throw Object.assign(new TypeError('invalid', { cause }), { code: 'E_FORM', value });
    });
    await assert.rejects(service.call(db.name, SECRET));
    const shown = inspect(lines, { depth: 9 });
    assert.match(shown, /TypeError: invalid.*E_FORM.*\[cause\]: Error: no user/s);
    assert.doesNotMatch(shown, new RegExp(SECRET));
  }));

test('a scan of unreadable values formats no stack for a repeat, and still finds another failure', () =>
  withLogger(({ network, warnings }) => {
    let formatted = 0;
    const check = (value: unknown): never => {
      if (value === 99) throw new Error('too large');
      const get = (): string => `${(formatted += 1)}`;
      throw Object.defineProperty(new Error(`${String(value)} is invalid`), 'stack', { get });
    };
    for (let at = 0; at < 100; at += 1) network.table('t', json()).set(`${at}`, at);
    assert.deepEqual([...network.table('t', json(check))], []);
    assert.equal(warnings.length, 2);
    assert.ok(formatted <= 2, `${formatted} stacks`);
  }));

slow('unreadable states in many topics hide neither a table nor a channel', () =>
  withLogger(async ({ network, sleep, warnings }) => {
    const strict = json(checkCard);
    for (let room = 0; room < 70; room += 1) {
      network.presence(`room ${room}`, json()).track('ann', 1);
      network.presence(`room ${room}`, strict).entries();
    }
    network.table('cards', json()).set('key', 1);
    network.table('cards', strict).get('key');
    network.channel('sales', strict).subscribe(() => undefined, { local: true });
    await network.channel('sales', json()).publish(1);
    await sleep(10);
    assert.deepEqual(
      warnings.slice(64).map(({ fields }) => fields['table'] ?? fields['channel']),
      ['cards', 'sales'],
    );
  }),
);

test('a write warns if its schema only asserts, but not if it filters', () =>
  withLogger(({ network, warnings }) => {
    const filtered = network.table(
      'filtered',
      json((value) => (value === 1 ? value : undefined)),
    );
    for (const value of [1, null]) filtered.set('key', value as never);
    network.table('filtered', json()).set('key', 2);
    filtered.get('key');
    network
      .table(
        'flags',
        json<unknown>(() => undefined),
      )
      .set('key', 1);
    assert.match(
      warnings.map(({ message }) => message).join('\n'),
      /^.* table flags .*let it return the value$/,
    );
  }));

test('a ReferenceError in a schema is called a bug', () =>
  withLogger(({ network, warnings }) => {
    network.table('t', json()).set('key', 1);
    network
      .table(
        't',
        json<unknown>(() => assert.fail(new ReferenceError('typo'))),
      )
      .get('key');
    assert.match(warnings[0]!.message, /its codec has a bug/);
    assert.equal(String(warnings[0]!.fields['error']), 'ReferenceError: the codec has a bug');
  }));

test('with logKeys: false, the text that status shows names no field', () =>
  withLogger(({ network, warnings }) => {
    network.table('t', json()).set('key', 1);
    network.table('t', json<unknown>(checkCard), { logKeys: false }).get('key');
    assert.doesNotMatch(warnings[0]!.message, /card/);
  }));

test("with logKeys: false, a listener's failed write shows its key in no log line", () =>
  withLogger(async ({ network, sleep, lines, warnings }) => {
    const table = network.table('sessions', utf8(), { logKeys: false });
    const channel = network.channel('logout', utf8());
    channel.subscribe(({ message }) => table.delete(message, { ifPresent: false }), {
      local: true,
    });
    await channel.publish(SECRET);
    await sleep(10);
    assert.match(warnings[0]!.message, /in the table sessions does not exist/);
    assert.doesNotMatch(inspect([lines, warnings], { depth: 9 }), new RegExp(SECRET));
    assert.equal((warnings[0]!.fields['error'] as { fields: LogFields }).fields['key'], SECRET);
  }));

test('a value that a part of an AggregateError quotes is not logged, but the other parts are', () =>
  withLogger(async ({ network, sleep, lines }) => {
    const cards = network.table('cards', json<unknown>(checkCard));
    const tries = [() => failWith({ message: 'no stock' }), () => cards.set('key', SECRET)];
    const channel = network.channel('sales', utf8());
    channel.subscribe(() => Promise.any(tries.map((run) => Promise.resolve().then(run))), {
      local: true,
    });
    await channel.publish('');
    await sleep(10);
    const logged = inspect(lines, { depth: 9 });
    assert.match(logged, /no stock[^]*card\.number/);
    assert.doesNotMatch(logged, new RegExp(SECRET));
  }));

test('the caller learns which field of its request was unreadable', () =>
  withLogger(async ({ db, network }) => {
    network.service('pay', json(checkCard)).serve((request) => request);
    await assert.rejects(
      network.service('pay', json()).call(db.name, 1),
      /because of the field card\.number$/,
    );
  }));

slow(
  'each distinct failure of a source of seeds is reported, whatever it throws, and repeats are counted',
  () =>
    withLogger(async ({ db, sleep, warnings }) => {
      const errors = [new Error('down'), new Error('down'), Object.create(null) as Error];
      let round = 0;
      await db.join(every(5_000, () => Promise.reject(errors[round++ % 3]!)));
      await sleep(80_000);
      const reports = warnings
        .filter(({ code }) => code === 'WARN_SEEDS')
        .map(({ fields }) => fields);
      assert.deepEqual(
        reports.slice(0, 3).map(({ error }) => error),
        errors,
      );
      assert.ok(reports.some(({ repeated }) => repeated !== undefined));
    }),
);
