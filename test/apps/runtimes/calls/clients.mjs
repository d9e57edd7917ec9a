import assert from 'node:assert/strict';

import { createTRPCClient, httpBatchLink, httpBatchStreamLink, httpLink } from '@trpc/client';
import axios from 'axios';
import ky from 'ky';

import { assertSentOnce, IDS, serviceOf } from './services.mjs';

/* Clients that take a `fetch`, set up as the page on service discovery says. Each call returns the id that arrived. */

const ORIGIN = 'http://localhost';
const idIn = ({ url, body }) => (body ? JSON.parse(body).id : url.replace('/orders/', ''));

function kyOn({ fetch }) {
  const client = ky.create({ baseUrl: ORIGIN, fetch, retry: 0 });
  return {
    read: (id, signal) => client.get(`/orders/${id}`, { signal }).json().then(idIn),
    write: (id) => client.post('/orders', { json: { id } }).json().then(idIn),
  };
}

function axiosOn({ fetch }) {
  const client = axios.create({ baseURL: ORIGIN, adapter: 'fetch', env: { fetch } });
  return {
    read: async (id, signal) => idIn((await client.get(`/orders/${id}`, { signal })).data),
    write: async (id) => idIn((await client.post('/orders', { id })).data),
  };
}

function trpcOn({ fetch }, link) {
  // A client for each call keeps the calls out of one batch.
  const client = () => createTRPCClient({ links: [link({ url: `${ORIGIN}/trpc`, fetch })] });
  return {
    read: (id, signal) => client().get.query(id, { signal }),
    write: (id) => client().add.mutate(id),
  };
}

export function checkClients(check) {
  for (const [name, kind, clientOn] of [
    ['ky', 'echoes', kyOn],
    ['axios', 'echoes', axiosOn],
    ...[httpLink, httpBatchLink, httpBatchStreamLink].map((link) => [
      `tRPC's ${link.name}`,
      'trpc',
      (orders) => trpcOn(orders, link),
    ]),
  ]) {
    check(`${name} reads past a broken backend`, async () => {
      const [orders, bad] = await serviceOf('closes', kind);
      assert.deepEqual(await Promise.all(IDS.map((id) => clientOn(orders).read(id))), IDS);
      assert.ok((await bad.requests()).length > 0);
    });
    check(`${name} writes past a backend that refuses`, async () => {
      const [orders] = await serviceOf('refuses', kind);
      assert.deepEqual(await Promise.all(IDS.map(clientOn(orders).write)), IDS);
    });
    check(`${name} repeats no write that may have run`, async () => {
      const [orders, bad, good] = await serviceOf('closes', kind);
      await assertSentOnce(IDS.map(clientOn(orders).write), bad, good);
    });
    check(`${name} ends an aborted request`, async () => {
      const [orders, backend] = await serviceOf('hangs');
      const caller = new AbortController();
      const call = clientOn(orders).read('1', caller.signal);
      await Promise.race([call, backend.untilAsked()]);
      caller.abort();
      await assert.rejects(call);
      await backend.untilIdle();
    });
  }
  check('ky and axios pass the routing options on', async () => {
    const [{ fetch }] = await serviceOf('echoes', 'echoes');
    for (const get of [
      (route) => ky(ORIGIN, { fetch, retry: 0, ...route }).json(),
      (route) => axios(ORIGIN, { adapter: 'fetch', env: { fetch }, fetchOptions: route }),
    ]) {
      const tried = new Set();
      const route = { affinity: 'ann', only: () => true, onTry: ({ member }) => tried.add(member) };
      for (let count = 0; count < 4; count += 1) await get(route);
      assert.equal(tried.size, 1);
    }
  });
  check('a timeout of ky or axios counts against the instance', async () => {
    const signal = () => AbortSignal.timeout(200);
    for (const get of [
      ({ fetch }) => ky(ORIGIN, { fetch, retry: 0, timeout: false, signal: signal() }),
      ({ fetch }) => {
        const env = { fetch: (url, init) => fetch(url, { ...init, signal: signal() }) };
        return axios(ORIGIN, { adapter: 'fetch', env });
      },
    ]) {
      const [orders] = await serviceOf('hangs');
      await assert.rejects(get(orders));
      assert.equal(orders.stats()[0].failures, 1);
    }
  });
  check('ky and axios pass hedgeMs on', async () => {
    const hedged = { hedgeMs: 50 };
    for (const get of [
      ({ fetch }) => ky(ORIGIN, { fetch, retry: 0, timeout: false, ...hedged }).json(),
      ({ fetch }) => axios(ORIGIN, { adapter: 'fetch', env: { fetch }, fetchOptions: hedged }),
    ]) {
      const [orders, frozen] = await serviceOf('hangs', 'echoes');
      await Promise.all(IDS.map(() => get(orders)));
      await frozen.untilAsked();
    }
  });
}
