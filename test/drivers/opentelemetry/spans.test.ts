import assert from 'node:assert/strict';
import { hasSubscribers } from 'node:diagnostics_channel';

import { json, NetworkDB } from '../../../src/index.ts';
import { slow } from '../../support/slow.ts';
import { traced } from './scene.ts';

slow('spans have the names, kinds, attributes and links of the semantic conventions', () =>
  traced(async ({ api, networks: [a, b, c], world, request, paths, spans }) => {
    b.service('stock', json()).serve(async () => {
      await b.flush();
      await b.channel('news', json()).publish(1, { topics: ['sold'] });
    });
    c.channel('news').subscribe(() => undefined);
    void a.channel('news').watch().next();
    await request('buy', () => a.service('stock', json()).callAny());
    await world.sleep(100);
    const handler = 'buy > n/stock > n/stock';
    assert.deepEqual(paths(), [
      'buy > n/stock',
      handler,
      `${handler} > flush n`,
      `${handler} > publish news`,
      `${handler} > publish news > process news`,
      `${handler} > publish news > receive news`,
    ]);
    const on = (node: string, peer?: string) => ({
      'networkdb.network': 'n',
      'networkdb.node': node,
      ...(peer && { 'networkdb.peer': peer }),
    });
    const rpc = { 'rpc.system.name': 'networkdb', 'rpc.method': 'n/stock' };
    const messaging = (name: string, type = name) => ({
      'messaging.system': 'networkdb',
      'messaging.operation.name': name,
      'messaging.operation.type': type,
      'messaging.destination.name': 'news',
      'messaging.networkdb.topics': ['sold'],
    });
    assert.deepEqual(
      Object.fromEntries(
        spans.map(({ kind, name, attributes }) => [`${api.SpanKind[kind]} ${name}`, attributes]),
      ),
      {
        'INTERNAL buy': {},
        'CLIENT n/stock': { ...on('n1', 'n2'), ...rpc, 'rpc.status_code': 'OK' },
        'SERVER n/stock': { ...on('n2', 'n1'), ...rpc },
        'CLIENT flush n': {
          ...on('n2'),
          'networkdb.flush.holder_count': 2,
          'networkdb.flush.missing': [],
        },
        'PRODUCER publish news': { ...on('n2'), ...messaging('publish', 'send') },
        'CONSUMER process news': { ...on('n3', 'n2'), ...messaging('process') },
        'CLIENT receive news': { ...on('n1', 'n2'), ...messaging('receive') },
      },
    );
    const { spanId } = spans.find(({ name }) => name === 'publish news')!.spanContext();
    assert.deepEqual(
      spans.flatMap(({ links }) => links.map((link) => link.context.spanId)),
      [spanId, spanId],
    );
  }),
);

slow('no handler, listener or watch loop sees the trace or baggage of an unrelated request', () =>
  traced(async ({ api, contextOf, networks: [a, b, plain], ends, world, request, current }) => {
    ends[2]!();
    const seen: [expected: unknown, actual: string][] = [];
    const check = async (expected: unknown): Promise<void> => {
      seen.push([expected, current()]);
      await world.sleep(seen.length % 5);
      seen.push([expected, current()]);
    };
    for (const network of [a, b]) {
      void request('setup', async () => {
        const news = network.channel('c', json());
        network.service('s', json()).serve(check);
        news.subscribe(({ message }) => check(message), { local: true });
        for await (const item of news.watch({ local: true })) {
          await api.context.with(contextOf(item), () => check(item.message));
          seen.push(['setup', current()]);
        }
      });
    }
    plain.channel('c').subscribe(() => check('none'), { local: true });
    const send = (network: typeof a, text: string) =>
      Promise.all([
        network.channel('c', json()).publish(text),
        network.service('s', json()).callAny(text),
      ]);
    for (let at = 0; at < 20; at += 1) {
      void request(`r${at}`, () => send(a, `r${at}`));
      void send(a, 'none');
      void request('not instrumented', () => send(plain, 'none'));
      if (at % 5 === 0) await world.sleep(3);
    }
    await world.sleep(2_000);
    assert.deepEqual(
      seen.filter(([expected, actual]) => expected !== actual),
      [],
    );
    assert.equal(seen.length, 60 * 14);
  }),
);

slow('a failed span has the type of its error, and no value that a codec quotes', () =>
  traced(async ({ api, networks: [a, b], world, spans }) => {
    const strict = json((value) => (value === 'secret' ? assert.fail(value) : value));
    b.service('s', { request: strict, reply: json() }).serve((request) =>
      request === 1 ? 'secret' : new URL(''),
    );
    const service = a.service('s', { request: json(), reply: strict });
    for (const request of [0, 1, 'secret']) await assert.rejects(service.call('n2', request));
    a.channel('c', json()).subscribe(() =>
      service.call('n2', 'secret').catch((cause: unknown) => {
        throw new Error(`no stock: ${String((cause as Error).cause)}`, { cause });
      }),
    );
    world.node('n2').pause(1_000);
    await assert.rejects(service.call('n2', 1, { timeoutMs: 50 }));
    a.table('t', json()).set('k', 1);
    await assert.rejects(a.flush({ timeoutMs: 200 }));
    await assert.rejects(a.channel('c', json()).send('nobody', 1));
    const failed = spans.filter(({ status }) => status.code === api.SpanStatusCode.ERROR);
    assert.deepEqual(
      failed.map(({ attributes }) => attributes['error.type']),
      [
        'TypeError',
        'ERR_CALL_FAILED',
        'ERR_CALL_FAILED',
        'ERR_CALL_REFUSED',
        'ERR_TIMEOUT',
        'ERR_TIMEOUT',
        'ERR_MEMBER_UNKNOWN',
      ],
    );
    assert.match(String(failed[0]!.events[0]?.attributes?.['exception.stacktrace']), /spans\.test/);
    assert.deepEqual(failed[5]!.attributes['networkdb.flush.missing'], ['n2']);
    await a.channel('c', json()).send('n1', 1);
    await world.sleep(2_000);
    assert.equal(spans.at(-1)?.status.message, 'the codec refused a value');
    assert.doesNotMatch(
      JSON.stringify(spans.map((span) => [span.status, span.events, span.attributes])),
      /secret/,
    );
  }),
);

slow('a trace that is not sampled makes no span on any member', () =>
  traced(async ({ api: { context, trace }, networks: [a, b], spans }) => {
    const unsampled = { traceId: 'a'.repeat(32), spanId: 'b'.repeat(16), traceFlags: 0 };
    b.service('s', json()).serve(() => trace.getActiveSpan()?.spanContext().traceId);
    const reply = await context.with(trace.setSpanContext(context.active(), unsampled), () =>
      a.service('s', json()).call('n2'),
    );
    assert.deepEqual([reply, spans], [unsampled.traceId, []]);
  }),
);

slow(
  'instrument() may be called twice, and its end finishes the open spans and then unsubscribes',
  () =>
    traced(async ({ instrument, networks: [a, b], ends, world, paths }) => {
      assert.throws(() => instrument(Promise.resolve() as never), { code: 'ERR_ARGUMENT_INVALID' });
      const again = instrument(world.node('n1').db);
      b.service('s', json()).serve(() => world.sleep(100));
      await a.flush();
      for (const end of [again, again]) end();
      const open = a.service('s', json()).call('n2');
      await world.sleep(50);
      for (const end of ends) end();
      await Promise.all([open, a.flush()]);
      assert.deepEqual(paths(), ['flush n', 'n/s', 'n/s > n/s']);
      assert.equal(hasSubscribers('tracing:networkdb:call:start'), false);
    }),
);

slow('a propagator that throws fails no call', () =>
  traced(async ({ api: { propagation }, networks: [a, b], request, current, paths }) => {
    propagation.disable();
    propagation.setGlobalPropagator({
      inject: () => assert.fail(),
      extract: () => assert.fail(),
      fields: () => [],
    });
    request('setup', () => b.service('s', json()).serve(current));
    assert.deepEqual([await a.service('s', json()).call('n2'), paths()], ['none', ['n/s']]);
  }),
);

slow('the failure of a handler or listener is logged in the trace of its request', () =>
  traced(async ({ world, request, current, instrument, ends }) => {
    const lines: string[] = [];
    const note = (fields: object): unknown => 'error' in fields && lines.push(current());
    const { host: bindAddress, runtime: ports } = world.start('logged', () => undefined);
    const runtime = { ...ports, logger: { debug() {}, info() {}, warn: note, error: note } };
    const db = await request('boot', () => NetworkDB.create({ bindAddress, runtime }));
    ends.push(instrument(db));
    const network = await db.joinNetwork('own');
    const fail = (how: unknown): Promise<never> =>
      how === 'throws' ? assert.fail('thrown') : Promise.reject(new Error('rejected'));
    request('setup', () => {
      network.service('s', json()).serve(fail);
      network.channel('c', json()).subscribe(({ message }) => fail(message), { local: true });
    });
    for (const how of ['throws', 'rejects']) {
      await assert.rejects(
        request(`call ${how}`, () => network.service('s', json()).call(db.name, how)),
      );
      await request(`message ${how}`, () => network.channel('c', json()).publish(how));
      await world.sleep(10);
    }
    assert.deepEqual(lines, ['call throws', 'message throws', 'call rejects', 'message rejects']);
    await db.close();
  }),
);
