import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';

/* What the HTTP gateways of the manual and of the examples both do. */

/** A backend whose requests the test answers itself. */
export interface HeldBackend {
  readonly url: string;
  next(): Promise<[IncomingMessage, ServerResponse]>;
}

export async function heldBackend(t: TestContext): Promise<HeldBackend> {
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    next: () => once(server, 'request') as ReturnType<HeldBackend['next']>,
  };
}

/** @param url - of a gateway that lists only this backend */
export async function gatewaySuite(
  t: TestContext,
  url: string,
  backend: HeldBackend,
  maxBodyBytes: number,
): Promise<void> {
  await t.test('it streams an answer, and breaks off when the backend does', async () => {
    const asked = fetch(url);
    const [, response] = await backend.next();
    response.flushHeaders();
    const reader = (await asked).body!.pipeThrough(new TextDecoderStream()).getReader();
    response.write('half');
    assert.equal((await reader.read()).value, 'half');
    response.destroy();
    await assert.rejects(reader.read());
  });
  await t.test('it ends the request of a client that has left', async () => {
    const client = new AbortController();
    const asked = fetch(url, { signal: client.signal });
    const [, response] = await backend.next();
    client.abort();
    await Promise.all([assert.rejects(asked), once(response, 'close')]);
  });
  await t.test('it refuses a body as soon as that is too large', async () => {
    const upload = request(url, { method: 'POST' });
    upload.write(Buffer.alloc(maxBodyBytes + 1));
    const [answer] = (await once(upload, 'response')) as [IncomingMessage];
    upload.destroy();
    assert.equal(answer.statusCode, 413);
  });
  await t.test('it passes on the largest body in chunks, and a redirect', async () => {
    const headers = { expect: '100-continue', authorization: 'Bearer a' };
    const upload = request(`${url}/a?b`, { method: 'POST', headers });
    upload.end(Buffer.alloc(maxBodyBytes));
    const [got, response] = await backend.next();
    assert.deepEqual(
      [got.url, got.headers.authorization, (await text(got)).length],
      ['/a?b', 'Bearer a', maxBodyBytes],
    );
    response.writeHead(303, { location: '/c' }).end();
    const [answer] = (await once(upload, 'response')) as [IncomingMessage];
    assert.deepEqual([answer.resume().statusCode, answer.headers.location], [303, '/c']);
  });
  await t.test('a compressed answer stays readable', async () => {
    const asked = fetch(url);
    const [, response] = await backend.next();
    response.setHeader('content-encoding', 'gzip').end(gzipSync('whole'));
    assert.equal(await (await asked).text(), 'whole');
  });
}
