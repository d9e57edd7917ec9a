// The life of the client's calls: signals, timers, watches, logins and connections. Its clock stands still unless a test moves it.
import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import type { ServerHttp2Session } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { createServer } from 'node:net';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import { CALLS } from '../../../src/coordination/etcd/grpc/api.ts';
import type { ClientOptions } from '../../../src/coordination/etcd/grpc/client.ts';
import { EtcdClient } from '../../../src/coordination/etcd/grpc/client.ts';
import { encode } from '../../../src/coordination/etcd/grpc/protobuf.ts';
import { etcd } from '../../../src/coordination/etcd/index.ts';
import { framed } from '../../../src/runtime/node/http2/answer.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';
import type { Reply } from '../../support/etcd/grpc-server.ts';
import { begin, grpc, serve, succeed } from '../../support/etcd/grpc-server.ts';
import { slow } from '../../support/slow.ts';

/** Sends one empty message, and leaves the stream open. */
const stayOpen: Reply = (stream) => begin(stream).write(Buffer.alloc(5));

function connect(t: TestContext, options: ClientOptions) {
  const clock = new VirtualClock();
  const rpc = new EtcdClient(clock, options);
  t.after(() => rpc.close());
  return { rpc, clock };
}

test('a call that has ended leaves no timer and no listener, also if the server keeps its stream open', async (t) => {
  const { url } = await serve(t, (stream, headers) =>
    (headers[':path']?.endsWith('KeepAlive') === true ? stayOpen : succeed)(stream),
  );
  const { rpc, clock } = connect(t, { endpoints: [url] });
  const { signal } = new AbortController();
  for (const call of ['range', 'leaseKeepAlive'] as const) await rpc.call(call, {}, signal);
  assert.deepEqual([clock.pendingCount, getEventListeners(signal, 'abort')], [0, []]);
});

test('a signal ends a call with its reason, also during the login, and nothing is sent after that', async (t) => {
  for (const login of [{}, { user: 'root' }]) {
    const [stop, reason] = [new AbortController(), new Error('stopping')];
    let calls = 0;
    const { url } = await serve(t, (stream) => {
      if ((calls += 1) === 1) stop.abort(reason);
      else succeed(stream);
    });
    const { rpc } = connect(t, { endpoints: [url], ...login });
    await assert.rejects(rpc.call('range', {}, stop.signal), reason);
    await assert.rejects(rpc.call('txn', {}, stop.signal), reason);
    assert.equal(calls, 1);
  }
});

test('a request that cannot be encoded is not blamed on the server', async (t) => {
  const { rpc } = connect(t, { endpoints: [(await serve(t, succeed)).url] });
  await assert.rejects(rpc.call('leaseGrant', { ttl: 1.5 as never }), TypeError);
});

test('a watch is repeated after a passing failure, moves on after an outage, and has no time limit', async (t) => {
  const replies = [grpc(14, 'etcdserver: leader changed'), grpc(14, 'closing')];
  const first = await serve(t, (stream) => replies.shift()?.(stream));
  const second = await serve(t, stayOpen);
  const { rpc, clock } = connect(t, { endpoints: [first.url, second.url] });
  const [stop, reason] = [new AbortController(), new Error('stopping')];
  t.after(() => stop.abort());
  await assert.rejects(rpc.watch({}, stop.signal).next(), /closing/);
  const watch = rpc.watch({}, stop.signal);
  await watch.next();
  assert.equal(clock.pendingCount, 0);
  stop.abort(reason);
  await assert.rejects(watch.next(), reason);
});

/** A server that gives these replies in turn. `seen` has the name and the token of each call. */
async function loggingIn(t: TestContext, replies: readonly Reply[]) {
  const seen: string[] = [];
  const { url } = await serve(t, (stream, { ':path': path = '', token = '' }) => {
    (replies[seen.length] ?? succeed)(stream);
    seen.push(`${path.replace(/.*\//, '')} ${String(token)}`.trim());
  });
  const { rpc } = connect(t, { endpoints: [url], user: 'root', password: 'secret' });
  return { read: () => rpc.call('range', {}), seen };
}

function granting(token: string): Reply {
  return (stream) => begin(stream).end(framed(encode(CALLS.authenticate[2], { token })));
}

test('the client logs in once, and again when its token has expired', async (t) => {
  const expired = grpc(16, 'etcdserver: invalid auth token');
  const { read, seen } = await loggingIn(t, [granting('a'), succeed, expired, granting('b')]);
  await read();
  await read();
  assert.deepEqual(seen, ['Authenticate', 'Range a', 'Range a', 'Authenticate', 'Range b']);
});

test('a wrong password is refused, and a server without passwords is not asked again', async (t) => {
  const { read, seen } = await loggingIn(t, [
    grpc(3, 'etcdserver: authentication failed'),
    grpc(9, 'etcdserver: authentication is not enabled'),
  ]);
  await assert.rejects(read(), { code: 'ERR_STORE_REFUSED', message: /authentication failed/ });
  await read();
  await read();
  assert.deepEqual(seen, ['Authenticate', 'Authenticate', 'Range', 'Range']);
});

test('closing a store closes its connection', async (t) => {
  const { url, server } = await serve(t, succeed);
  const store = etcd(url);
  const [opened] = await Promise.all([once(server, 'session'), store.nodes()]);
  store.close();
  await once(opened[0] as ServerHttp2Session, 'close');
});

slow('a connection that answers neither a call nor a ping is closed', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { rpc, clock } = connect(t, { endpoints: [url] });
  const failed = assert.rejects(rpc.call('txn', {}), { code: 'ERR_STORE_UNREACHABLE' });
  const [socket] = (await once(server, 'connection')) as [Socket];
  await once(socket, 'data');
  const closed = new Promise((resolve) => socket.on('error', resolve).on('close', resolve));
  clock.runNext();
  await Promise.all([failed, closed]);
});
