import assert from 'node:assert/strict';
import { getEventListeners, on, once } from 'node:events';
import { test } from 'node:test';

import type { Member, Warning } from '../../../../src/index.ts';
import { NetworkDB, utf8 } from '../../../../src/index.ts';
import { inspect } from '../../../../src/networkdb/index.ts';
import { DbCluster } from '../../../../testkit/cluster.ts';
import { recordingLogger } from '../../../support/ports/recording-logger.ts';
import { slow } from '../../../support/slow.ts';

test('once() and the helpers of node:events deliver the next event and leave no listener', async () => {
  const cluster = new DbCluster();
  const [a, b] = [await cluster.spawnDb(), await cluster.spawnDb()];
  const events = on(a.db, 'join');
  const waits = [
    new Promise<Member>((resolve) => a.db.once('join', resolve)),
    once(a.db, 'join').then(([member]) => member as Member),
    events.next().then(({ value }) => (value as [Member])[0]),
  ];
  await cluster.settle(b.db.join([a.host]));
  assert.deepEqual(
    (await Promise.all(waits)).map(({ name }) => name),
    ['d2', 'd2', 'd2'],
  );
  await events.return?.();
  assert.equal(inspect(a.db).leftBehind()['listeners'], 0);
  assert.throws(() => a.db.once('joined' as never, () => undefined), {
    code: 'ERR_ARGUMENT_INVALID',
  });
  await cluster.close();
});

test('a listener that throws raises a warning, and disturbs no other listener', async () => {
  const cluster = new DbCluster();
  const logger = recordingLogger();
  const [a, b] = [await cluster.spawnDb({ logger }), await cluster.spawnDb()];
  const error = new Error('the pool is exhausted');
  const fail = (): never => {
    throw error;
  };
  const warnings: Warning[] = [];
  let calls = 0;
  const count = (): number => (calls += 1);
  a.db.on('join', fail).on('join', count).on('join', count);
  a.db.on('warning', fail).on('warning', (warning) => warnings.push(warning));
  await cluster.settle(b.db.join([a.host]));
  assert.equal(calls, 1);
  assert.deepEqual(warnings.map(({ code, fields }) => [code, fields['hook']]).sort(), [
    ['WARN_LISTENER', 'on join'],
    ['WARN_LISTENER', 'on warning'],
  ]);
  assert.ok(logger.lines.some(({ fields }) => fields['err'] === error));
  await cluster.close();
});

test('a warning that nobody hears is printed once, whatever its numbers, and one that is heard is not', async (t) => {
  const printed = t.mock.method(process, 'emitWarning', () => undefined);
  await using db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
  const hear = (): void => undefined;
  db.on('warning', hear).node.warnOfLimit('heard', {});
  db.off('warning', hear).node.warnOfLimit('unheard', {});
  db.node.warnOfLimit('another, at 10', {});
  db.node.warnOfLimit('another, at 20', {});
  await using logged = await NetworkDB.create({
    bindAddress: '127.0.0.1',
    bindPort: 0,
    logger: recordingLogger(),
  });
  logged.node.warnOfLimit('logged', {});
  assert.deepEqual(
    printed.mock.calls.map((call) => call.arguments),
    ['unheard', 'another, at 10'].map((text) => [
      text,
      { type: 'NetworkDBWarning', code: 'WARN_LIMIT' },
    ]),
  );
});

test('an add-on can write as a leave begins, and one that throws does not stop it', async () => {
  const cluster = new DbCluster();
  const [leaver, stayer] = [await cluster.spawnDb(), await cluster.spawnDb()];
  await cluster.settle(leaver.db.join([stayer.host]));
  const open = async ({ db }: typeof leaver) =>
    (await cluster.settle(db.joinNetwork('shop'))).table('t', utf8(), { lifetime: 'network' });
  const [written, read] = [await open(leaver), await open(stayer)];
  const { node } = leaver.db;
  const codes: string[] = [];
  leaver.db.on('warning', ({ code }) => codes.push(code));
  node.beforeLeave(() => assert.fail('broken add-on'));
  node.beforeLeave(() => written.set('last', 'word'));
  node.beforeLeave(() => written.set('removed', 'word'))();
  await cluster.settle(leaver.db.leave());
  assert.deepEqual([[...read.keys()], codes], [['last'], ['WARN_LISTENER']]);
  await cluster.close();
});

slow(
  'statistics are logged for each network, and the health score only while it is not 0',
  async () => {
    const cluster = new DbCluster();
    const logger = recordingLogger();
    const logging = { statsIntervalMs: 10_000, healthIntervalMs: 1_000 };
    const { db, host } = await cluster.spawnDb({ logger, logging, hostname: 'web-1' });
    const table = (await cluster.settle(db.joinNetwork('shop'))).table('t', utf8());
    for (let i = 0; i < 50; i += 1) table.set(`k${i % 5}`, String(i));
    cluster.runFor(20_500);
    const fieldsWith = (name: string) =>
      logger.lines.map(({ fields }) => fields).filter((fields) => name in fields);
    assert.deepEqual(
      fieldsWith('messagesPerSecond').map(
        ({ network, hostname, peers, entries, messagesPerSecond }) => [
          network,
          hostname,
          peers,
          entries,
          messagesPerSecond,
        ],
      ),
      [
        ['shop', 'web-1', 1, 5, 5],
        ['shop', 'web-1', 1, 5, 0],
      ],
    );
    assert.deepEqual(fieldsWith('healthScore'), []);
    const others = await cluster.spawnJoinedDbs(3);
    await cluster.settle(db.join([others[0]!.host]));
    cluster.network.partition([[host], others.map((other) => other.host)]);
    cluster.runFor(10_000);
    assert.ok(fieldsWith('healthScore').length > 0);
    await cluster.close();
  },
);

test('a signal removes its own listeners, and is released by those that end otherwise', async () => {
  const cluster = new DbCluster();
  const [a, b] = [await cluster.spawnDb(), await cluster.spawnDb()];
  const heard: string[] = [];
  const hear = (word: string) => (): number => heard.push(word);
  const [reload, { signal }] = [new AbortController(), new AbortController()];
  const again = hear('added again');
  a.db.on('join', hear('aborted'), { signal: reload.signal });
  a.db.once('join', hear('aborted'), { signal: reload.signal });
  a.db.on('join', again, { signal: reload.signal }).off('join', again).on('join', again);
  reload.abort();
  a.db.on('join', hear('too late'), { signal: reload.signal });
  a.db.once('join', hear('once'), { signal });
  await cluster.settle(b.db.join([a.host]));
  assert.deepEqual(heard, ['added again', 'once']);
  assert.equal(getEventListeners(signal, 'abort').length, 0);
  assert.throws(() => a.db.on('join', again, { signal: reload as never }), /an AbortSignal/);
  a.db.on('leave', again, { signal });
  await cluster.close();
  assert.equal(getEventListeners(signal, 'abort').length, 0);
});

test('a listener that was added several times stays until all of its signals have aborted', async () => {
  const cluster = new DbCluster();
  const { db } = await cluster.spawnDb();
  const [first, second] = [new AbortController(), new AbortController()];
  const [shared, lasting, bare] = [() => 1, () => 2, () => 3];
  for (const { signal } of [first, first, second]) db.on('join', shared, { signal });
  db.on('join', lasting, { signal: first.signal }).on('join', lasting);
  db.on('join', lasting, { signal: second.signal });
  db.on('join', bare, first.signal as never);
  first.abort();
  assert.deepEqual(db.listeners('join'), [shared, lasting]);
  second.abort();
  assert.deepEqual(db.listeners('join'), [lasting]);
  await cluster.close();
});
