import { once } from 'node:events';
import type { ServerHttp2Stream } from 'node:http2';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';

import { GrpcChannel } from '../../../src/runtime/node/http2/index.ts';

/*
 * Cancels gRPC calls straight after another call's answer, while Node is still reading that answer's last frame.
 * A reset at that moment corrupts memory, so this runs as a process of its own. It prints the calls that failed.
 */

const openOnServer = new Set<Promise<unknown>>();
const server = createServer().on('stream', (stream: ServerHttp2Stream, headers) => {
  openOnServer.add(new Promise((resolve) => stream.once('close', resolve)));
  stream.on('error', () => undefined).resume();
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  if (headers[':path'] === '/watch') stream.write(Buffer.alloc(5));
  else stream.end(Buffer.alloc(5));
});
await once(server.listen(0, '127.0.0.1'), 'listening');
const channel = new GrpcChannel(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, {});

function exchange(path: string, signal: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
  const message = new Uint8Array(1);
  return channel.exchange({ path, metadata: {}, message, staysOpen: path === '/watch', signal });
}

async function call(): Promise<void> {
  const answers = exchange('/call', new AbortController().signal);
  while ((await answers.next()).done !== true);
}

/** Each of these waits for an answer, then begins a call that must succeed, and cancels something else. */
const WAYS: Record<string, () => Promise<unknown>> = {
  async 'aborting a running watch'() {
    const stop = new AbortController();
    const watch = exchange('/watch', stop.signal);
    await watch.next();
    await call();
    const bystander = call();
    await microtasks();
    stop.abort();
    return Promise.all([bystander, watch.return()]);
  },
  async 'aborting a watch that is not yet sent'() {
    const stop = new AbortController();
    await call();
    const bystander = call();
    const first = exchange('/watch', stop.signal).next();
    await microtasks();
    stop.abort();
    const cancelled = first.then(
      () => Promise.reject(new Error('it answered after the abort')),
      () => undefined,
    );
    return Promise.all([bystander, cancelled]);
  },
  async 'leaving a watch'() {
    const watch = exchange('/watch', new AbortController().signal);
    await watch.next();
    await call();
    return Promise.all([call(), microtasks().then(() => watch.return())]);
  },
  async 'dropping the connection'() {
    await call();
    const dropped = call().catch(() => undefined);
    await microtasks();
    channel.drop();
    return Promise.all([call(), dropped]);
  },
};

/** Lets the calls that have begun reach their streams, without a turn of the event loop. */
async function microtasks(): Promise<void> {
  for (let count = 0; count < 10; count += 1) await Promise.resolve();
}

for (const [name, way] of Object.entries(WAYS)) {
  for (let round = 0; round < 5; round += 1) {
    await way().catch((error: unknown) => console.log(`${name}: ${String(error)}`));
  }
  // The cancellations must reach the server too.
  await Promise.all(openOnServer);
}
channel.close();
server.close();
console.log('done');
