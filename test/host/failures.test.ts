import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';

import { Gateway } from '../../src/gateway/index.ts';
import type { LogFields, Network, NetworkDB, Warning } from '../../src/index.ts';
import { json, utf8 } from '../../src/index.ts';
import { TestSocket } from '../gateway/test-socket.ts';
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

function failWith({ message }: { message: string }): never {
  throw new Error(message);
}

/** Quotes the value as validators do, here in a line that looks like a frame. */
function checkCard(value: unknown): never {
  const issues = [{ path: ['card', { key: 'number' }], input: value }];
  throw Object.assign(new RangeError(`invalid\n    at ${String(value)} (a.js:1:1)`), { issues });
}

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

test('an unreadable value is reported with its place, field and frames, and is never logged itself', () =>
  withLogger(async ({ db, network, sleep, lines, warnings }) => {
    const strict = json(checkCard);
    network.table('cards', json()).set(SECRET, SECRET);
    for (let read = 0; read < 3; read += 1) network.table('cards', strict).get(SECRET);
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
    assert.throws(() => table.set('key', 1), /the field card\.number$/);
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
  Stage.run(async (stage) => {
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
    for (const name of ['room-1', 'room-2']) {
      network.channel(name, utf8()).subscribe(failWith, { local: true });
      await network.channel(name, utf8()).publish('closed');
    }
    await stage.world.sleep(10);
    assert.equal(printed.length, 2);
    assert.match(
      printed[1]!,
      /\nError: closed\n {4}at failWith.*\nIn network shop, channel room-2$/s,
    );
  }));

test("a gateway warns of failures of tables and of the application's own store", () =>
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
  }));
