import assert from 'node:assert/strict';

import { assertSentOnce, IDS, serviceOf } from './services.mjs';

/* The rules of `fetch()` that rest on the runtime's own errors, requests and streams. */

const bytesOf = (text) => new TextEncoder().encode(text);
const streamOf = (...parts) =>
  new ReadableStream({
    start(controller) {
      for (const part of parts) controller.enqueue(bytesOf(part));
      controller.close();
    },
  });

async function echoOf(call) {
  const response = await call;
  assert.equal(response.status, 200);
  return response.json();
}

const BODIES = {
  text: (id) => id,
  bytes: bytesOf,
  'a Blob': (id) => new Blob([id]),
  URLSearchParams: (id) => new URLSearchParams({ id }),
  FormData(id) {
    const form = new FormData();
    form.set('id', id);
    return form;
  },
};

const INPUTS = {
  'a path': (orders, init) => orders.fetch('/orders?a=1', init),
  'a Request': (orders, init) => orders.fetch(new Request('http://localhost/orders?a=1', init)),
};

function checkRepeats(check, send) {
  for (const [kind, bodyOf] of Object.entries(BODIES)) {
    check(`a refused POST of ${kind} is repeated whole`, async () => {
      const [orders, , good] = await serviceOf('refuses', 'echoes');
      const post = async (id) => {
        const init = { method: 'POST', headers: { 'x-id': id }, body: bodyOf(id) };
        const { method, url, headers, body } = await echoOf(send(orders, init));
        const isForm = ['FormData', 'URLSearchParams'].includes(kind);
        const sent = isForm ? (await new Response(body, { headers }).formData()).get('id') : body;
        assert.deepEqual([method, url, headers['x-id'], sent], ['POST', '/orders?a=1', id, id]);
        assert.equal(headers['content-length'], `${body.length}`);
      };
      await Promise.all(IDS.map(post));
      assert.equal((await good.requests()).length, IDS.length);
    });
  }
  for (const kind of ['resets', 'closes', 'unavailable']) {
    check(`a POST is not repeated after the backend "${kind}"`, async () => {
      const [orders, bad, good] = await serviceOf(kind, 'echoes');
      const calls = IDS.map((body) => echoOf(send(orders, { method: 'POST', body })));
      await assertSentOnce(calls, bad, good);
    });
    check(`a GET is repeated after the backend "${kind}"`, async () => {
      const [orders, bad] = await serviceOf(kind, 'echoes');
      await Promise.all(IDS.map(() => echoOf(send(orders))));
      assert.ok((await bad.requests()).length > 0);
    });
  }
  for (const [method, body] of [['POST', 'once'], ['PUT', 'once'], ['DELETE']]) {
    check(`a ${method} is not repeated when a reused connection closes`, async () => {
      const [orders, backend] = await serviceOf('closesAtWrite');
      await Promise.all(IDS.map(async () => (await send(orders)).text()));
      await assert.rejects(send(orders, { method, body }));
      assert.equal((await backend.requests()).length, IDS.length + 1);
    });
  }
  check('a redirect is not followed', async () => {
    const [orders, backend] = await serviceOf('redirects');
    assert.equal((await send(orders)).headers.get('location'), '/elsewhere');
    assert.equal((await backend.requests()).length, 1);
  });
}

function checkStreams(check, send) {
  check('an upload begins before its stream has ended', async () => {
    const [orders, backend] = await serviceOf('echoes');
    let source;
    const body = new ReadableStream({ start: (controller) => void (source = controller) });
    source.enqueue(bytesOf('first '));
    const call = send(orders, { method: 'POST', body, duplex: 'half' });
    await Promise.race([call, backend.untilAsked()]);
    source.enqueue(bytesOf('last'));
    source.close();
    assert.equal((await echoOf(call)).body, 'first last');
  });
  check('an upload of many chunks that are all ready arrives whole', async () => {
    const [orders] = await serviceOf('echoes');
    const parts = Array.from({ length: 1_100 }, (_, at) => `${at},`);
    const init = { method: 'POST', body: streamOf(...parts), duplex: 'half' };
    assert.equal((await echoOf(send(orders, init))).body, parts.join(''));
  });
  check('a stream is not sent twice', async () => {
    const [orders, bad, good] = await serviceOf('closes', 'echoes');
    const init = { method: 'POST', duplex: 'half', idempotent: true };
    const calls = IDS.map((id) => echoOf(send(orders, { ...init, body: streamOf(id) })));
    await assertSentOnce(calls, bad, good);
  });
  check('an answer streams, until an abort ends it', async () => {
    const [orders, ...backends] = await serviceOf('streams', 'streams');
    const caller = new AbortController();
    const reader = (await send(orders, { signal: caller.signal })).body.getReader();
    assert.equal(new TextDecoder().decode((await reader.read()).value), 'first');
    globalThis.gc(); // on Node, a collected Request no longer follows its signal
    caller.abort();
    await assert.rejects(reader.read(), { name: 'AbortError' });
    for (const backend of backends) await backend.untilIdle();
  });
}

function checkAborts(check, send) {
  check('an abort rejects with its reason, and ends the request', async () => {
    const [orders, backend] = await serviceOf('hangs');
    const [caller, reason] = [new AbortController(), new Error('enough')];
    const call = send(orders, { signal: caller.signal });
    await backend.untilAsked();
    globalThis.gc();
    caller.abort(reason);
    await assert.rejects(call, (error) => error === reason);
    await assert.rejects(send(orders, { signal: caller.signal }), (error) => error === reason);
    await backend.untilIdle();
    assert.equal((await backend.requests()).length, 1);
  });
  check('a timeout rejects as that of the global fetch does', async () => {
    const [orders] = await serviceOf('hangs');
    const signal = AbortSignal.timeout(20);
    await assert.rejects(send(orders, { signal }), { name: 'TimeoutError' });
  });
}

export function checkFetch(check) {
  for (const [input, send] of Object.entries(INPUTS)) {
    for (const group of [checkRepeats, checkStreams, checkAborts])
      group((name, play) => check(`with ${input}, ${name}`, play), send);
  }
  check('a hedge gets past a backend that hangs, and ends the request there', async () => {
    const [orders, frozen] = await serviceOf('hangs', 'echoes');
    const init = { method: 'PUT', idempotent: true, hedgeMs: 50 };
    const put = async (body) => (await echoOf(orders.fetch('/', { ...init, body }))).body;
    assert.deepEqual(await Promise.all(IDS.map(put)), IDS);
    await frozen.untilAsked();
    await frozen.untilIdle();
  });
  check('a global fetch that is replaced later gets every try', async () => {
    const [{ fetch: unbound }, ...backends] = await serviceOf('echoes', 'echoes');
    await echoOf(unbound('/'));
    const [original, asked] = [globalThis.fetch, []];
    globalThis.fetch = async (input, init) => {
      asked.push(new Request(input, init).url);
      return new Response('faked', { status: asked.length === 1 ? 503 : 200 });
    };
    const response = await unbound('/a').finally(() => (globalThis.fetch = original));
    assert.equal(await response.text(), 'faked');
    assert.deepEqual(new Set(asked), new Set(backends.map(({ url }) => `${url}/a`)));
  });
}
