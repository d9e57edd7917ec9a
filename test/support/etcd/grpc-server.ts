import { once } from 'node:events';
import type { Http2Server, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';

/* A gRPC server on loopback whose replies the test chooses. */

export type Reply = (stream: ServerHttp2Stream) => void;
const GRPC = { 'content-type': 'application/grpc' };

export function begin(stream: ServerHttp2Stream): ServerHttp2Stream {
  stream.respond(GRPC, { waitForTrailers: true });
  return stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
}

export const succeed: Reply = (stream) => begin(stream).end(Buffer.alloc(5));
export const http =
  (code: number): Reply =>
  (stream) => {
    stream.respond({ ':status': code, 'content-type': 'text/html' });
    stream.end('<p>no</p>');
  };
export const grpc =
  (code: number, text: string): Reply =>
  (stream) => {
    stream.respond({ ...GRPC, 'grpc-status': code, 'grpc-message': text }, { endStream: true });
  };

export async function serve(
  t: TestContext,
  reply: (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void,
): Promise<{ readonly url: string; readonly server: Http2Server }> {
  const server = createServer().listen(0, '127.0.0.1');
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.on('error', () => undefined).resume();
    reply(stream, headers);
  });
  await once(server, 'listening');
  t.after(() => server.close());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, server };
}
