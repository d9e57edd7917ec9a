import { once } from 'node:events';
import type {
  ClientRequest,
  IncomingHttpHeaders,
  IncomingMessage,
  RequestListener,
  RequestOptions,
  Server as HttpServer,
  ServerOptions,
} from 'node:http';
import { createServer, request } from 'node:http';
import type { ClientHttp2Session } from 'node:http2';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { connect, createServer as createTcpServer } from 'node:net';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';

import type { Balancer } from '../../../../src/add-ons/registry/calls/balancer.ts';
import type {
  ProxyHandler,
  ProxyOptions,
  Registry,
} from '../../../../src/add-ons/registry/index.ts';
import { registry } from '../../../../src/add-ons/registry/index.ts';
import { Service } from '../../../../src/add-ons/registry/service.ts';
import type { NetworkDB } from '../../../../src/index.ts';
import { json } from '../../../../src/index.ts';
import { until } from '../../../../testkit/until.ts';
import { HOST, node, portOf } from '../../http/servers.ts';

/* A proxy and its instances, on real sockets. The instance at place N is the member N, and the first also is the gateway. */

export interface Value {
  readonly url: string;
  readonly at: number;
}

export interface Gateway {
  readonly port: number;
  readonly server: HttpServer;
  readonly proxy: ProxyHandler;
  readonly orders: Registry<Value>;
  readonly balancer: Balancer;
  readonly urls: readonly string[];
  /** What `onError` has heard. */
  readonly failures: { status: number; tried: number[]; error: Error }[];
  readonly warnings: string[];
  readonly placeOf: (member: string) => number;
}

interface Setup extends ProxyOptions<Value> {
  /** The path in each instance's URL. */
  readonly prefix?: string;
  readonly server?: ServerOptions;
  /** Runs before the proxy. */
  readonly middleware?: (...args: Parameters<RequestListener>) => unknown;
}

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  readonly message: IncomingMessage;
}

/** Nothing listens there, and no test can take the port by chance. */
export const CLOSED = `http://${HOST}:1`;
/** Sends each request to the first instance that has not had it. */
export const IN_ORDER: Setup = { route: () => ({ prefer: ({ at }) => at === 0 }) };

/** Starts a server until the end of the test. @returns its port */
export async function start(t: TestContext, server: Server): Promise<number> {
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket));
  await once(server.listen(0, HOST), 'listening');
  t.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return portOf(server);
}

/** @param instances - each a handler, a server or a URL */
export async function gateway(
  t: TestContext,
  instances: readonly (RequestListener | Server | string)[],
  { middleware, prefix = '', server: serverOptions = {}, ...options }: Setup = {},
): Promise<Gateway> {
  const members: NetworkDB[] = [];
  const handles: Registry<Value>[] = [];
  const urls: string[] = [];
  do {
    const db = await node(t);
    if (members.length > 0) await db.join([`${HOST}:${members[0]!.localMember.port}`]);
    members.push(db);
    handles.push(registry(await db.joinNetwork('shop'), 'orders', json<Value>()));
  } while (members.length < instances.length);
  for (const [at, given] of instances.entries()) {
    const it = typeof given === 'function' ? createServer(given) : given;
    urls.push(typeof it === 'string' ? it : `http://${HOST}:${await start(t, it)}${prefix}`);
    handles[at]!.register({ url: urls[at]!, at });
  }
  const orders = handles[0]!;
  await until(() => orders.list().length === instances.length);

  const failures: Gateway['failures'] = [];
  const warnings: string[] = [];
  members[0]!.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
  const placeOf = (member: string): number => members.findIndex(({ name }) => name === member);
  const proxy = orders.proxy({
    onError: (error, _, { status, tried }) =>
      failures.push({ status, tried: tried.map(placeOf), error }),
    ...options,
  });
  const afterMiddleware: RequestListener = (...args) =>
    void Promise.resolve(middleware?.(...args)).then(() => proxy(...args));
  const server = createServer(serverOptions, middleware === undefined ? proxy : afterMiddleware);
  const port = await start(t, server.on('upgrade', proxy.upgrade));
  const { balancer } = Service.open(members[0]!.network('shop')!, 'orders');
  return { port, server, proxy, balancer, orders, urls, failures, warnings, placeOf };
}

/** The tries and streams that count as load. */
export function inFlight({ balancer }: Gateway): number {
  const sizes = [...balancer.records.all.values()].map((it) =>
    it.inFlight.size(balancer.clock.now()),
  );
  return sizes.reduce((sum, size) => sum + size, 0);
}

/** An instance that answers each request with these bytes. */
export function answering(bytes: string): Server {
  return createTcpServer((socket) => {
    socket.on('error', () => undefined).on('data', () => socket.write(bytes, 'latin1'));
  });
}

/** An instance that answers with what it has got, as a {@link Seen} in JSON. */
export const mirror: RequestListener = (message, response) => {
  const reply = (body: string): void => {
    const { headers, method, trailers, url } = message;
    response.end(JSON.stringify({ method, url, headers, body, trailers }));
  };
  text(message).then(reply, () => undefined);
};

export interface Seen {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  readonly trailers: Record<string, string>;
}

export function seenIn({ body }: { body: string }): Seen {
  return JSON.parse(body.slice(body.indexOf('{'), body.lastIndexOf('}') + 1)) as Seen;
}

/** Begins a request on a connection of its own. */
export function begin({ port }: { port: number }, options: RequestOptions = {}): ClientRequest {
  return request({ host: HOST, port, agent: false, ...options }).on('error', () => undefined);
}

export async function headOf(outgoing: ClientRequest): Promise<IncomingMessage> {
  return ((await once(outgoing, 'response')) as [IncomingMessage])[0];
}

export async function answerTo(outgoing: ClientRequest): Promise<Answer> {
  const message = await headOf(outgoing);
  return {
    status: message.statusCode!,
    headers: message.headers,
    body: await text(message),
    message,
  };
}

export function ask(
  to: { port: number },
  options?: RequestOptions,
  body?: string,
): Promise<Answer> {
  return answerTo(begin(to, options).end(body));
}

/** Serves a proxy over HTTP/2, and connects to it. */
export async function overHttp2(
  t: TestContext,
  listener: Parameters<typeof createHttp2Server>[1],
): Promise<ClientHttp2Session> {
  const port = await start(t, createHttp2Server({}, listener));
  const session = connectHttp2(`http://${HOST}:${port}`).on('error', () => undefined);
  t.after(() => session.destroy());
  return session;
}

/** Sends a request without a body over HTTP/2. It rejects for a protocol error. */
export async function askHttp2(
  session: ClientHttp2Session,
  headers: Record<string, string> = {},
): Promise<Omit<Answer, 'message'>> {
  const stream = session.request(headers, { endStream: true });
  const [head] = (await once(stream, 'response')) as [IncomingHttpHeaders];
  return { status: Number(head[':status']), headers: head, body: await text(stream) };
}

/** Sends bytes, and returns all that comes back until the gateway closes the connection. */
export async function raw({ port }: { port: number }, bytes: string): Promise<string> {
  const socket = connect(port, HOST).setEncoding('latin1');
  socket.write(bytes, 'latin1');
  return (await socket.toArray()).join('');
}
