import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { channel } from 'node:diagnostics_channel';
import { test } from 'node:test';

import type { TraceEvents } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import { withThree } from '../../support/networks.ts';
import { slow } from '../../support/slow.ts';
import { carryHeaders, listen } from './tracer.ts';

slow('each operation publishes the events of a TracingChannel, and ends with asyncEnd', (t) =>
  withThree(async ([a, b], world) => {
    const events = new Map<object, string>();
    for (const name of ['call', 'handle', 'publish', 'deliver', 'flush'] as const) {
      for (const step of ['start', 'end', 'asyncStart', 'asyncEnd', 'error'])
        listen(t, name, {
          [step]: (event: object) => events.set(event, `${events.get(event) ?? name} ${step}`),
        });
    }
    b.service('s', json()).serve((request) => request ?? assert.fail());
    b.channel('c', json()).subscribe(() => Promise.reject(new Error('on purpose')));
    await a.service('s', json()).callAny(1);
    await assert.rejects(a.service('s', json()).call('n2'));
    await a.channel('c', json()).publish(1);
    await world.sleep(100);
    await a.flush();
    assert.deepEqual(
      [...events.values()],
      [
        'call start end asyncStart asyncEnd',
        'handle start end asyncStart asyncEnd',
        'call start end error asyncStart asyncEnd',
        'handle start error end asyncStart asyncEnd',
        'publish start end asyncStart asyncEnd',
        'deliver start end error asyncStart asyncEnd',
        'flush start end asyncStart asyncEnd',
      ],
    );
    assert.deepEqual([...events.keys()][0], {
      node: a.node,
      network: 'n',
      service: 's',
      member: 'n2',
      headers: {},
      result: 1,
    });
  }),
);

// @shows messages-17
test('each message and request arrives with its own headers, or with none', (t) =>
  withThree(async ([a, b], world) => {
    const tracer = carryHeaders(t);
    const ids = Array.from({ length: 60 }, (_, at) => (at % 20 < 3 ? 'none' : `id${at}`));
    const text = json((value) => (typeof value === 'string' ? value : assert.fail()));
    const heard = [a, b, b].map((network) => {
      const seen: string[] = [];
      network
        .channel('c', text)
        .subscribe(() => seen.push(tracer.received['id'] ?? 'none'), { local: true });
      return seen;
    });
    for (const network of [a, b])
      network.service('s', json()).serve(() => tracer.received['id'] ?? 'none');
    const options = { afterWrites: true };
    const [news, service] = [a.channel('c', json(), options), a.service('s', json(), options)];
    a.table('t', json()).set('k', 1);
    const replies = ids.map((id, at) => {
      // The padding makes the headers of one turn fill several frames.
      tracer.sent = id === 'none' ? {} : { id, padding: 'x'.repeat(2_000) };
      void news.publish(at === 30 ? 'x'.repeat(100_000) : id);
      const reply = service.callAny();
      tracer.sent = { id: 'unreadable' };
      if (at % 7 === 0) void news.publish(0);
      return reply;
    });
    assert.deepEqual(await Promise.all(replies), ids);
    await world.sleep(500);
    assert.deepEqual(heard, [ids, ids, ids]);
  }));

slow('headers beyond 10 KiB lose their longest fields, and the request still arrives', (t) =>
  withThree(async ([a, b], world) => {
    const tracer = carryHeaders(t);
    b.service('s', json()).serve(() => Object.keys(tracer.received));
    const arriving = (sizeBytes: number): Promise<unknown> => {
      tracer.sent = { b: 'x'.repeat(sizeBytes - 4), id: '1' };
      return a.service('s', json()).call('n2');
    };
    assert.deepEqual([await arriving(10_241), await arriving(10_240)], [['id'], ['id', 'b']]);
    assert.equal(world.node('n1').db.stats().tables.counters['links.droppedHeaders'], 1);
  }),
);

slow(
  'a request and a message that wait for serve() and subscribe() after a join keep their headers',
  (t) =>
    withThree(async ([a], world) => {
      const tracer = carryHeaders(t);
      const late = await (await world.spawn({ join: world.nodes })).db.joinNetwork('n');
      tracer.sent = { id: 'early' };
      const reply = a.service('s', json()).call(late.node.name);
      await a.channel('c', json()).send(late.node.name, 1);
      await world.sleep(200);
      late.service('s', json()).serve(() => tracer.received);
      const heard = new Promise((resolve) =>
        late.channel('c').subscribe(() => resolve(tracer.received)),
      );
      assert.deepEqual([await reply, await heard], [tracer.sent, tracer.sent]);
    }),
);

slow(
  'a store that is bound to the channel reaches the handler, which may return a lazy thenable',
  (t) =>
    withThree(async ([a, b]) => {
      const [store, start] = [
        new AsyncLocalStorage<unknown>(),
        channel('tracing:networkdb:handle:start'),
      ];
      start.bindStore(store, (event) => (event as TraceEvents['handle']).from);
      t.after(() => {
        start.unbindStore(store);
        store.disable();
      });
      let runs = 0;
      b.service('s', json()).serve(() => ({
        then: (resolve: (reply: unknown) => void) => resolve([store.getStore(), (runs += 1)]),
      }));
      assert.deepEqual([await a.service('s', json()).call('n2'), runs], [['n1', 1], 1]);
    }),
);
