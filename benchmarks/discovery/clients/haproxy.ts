import { createSocket } from 'node:dgram';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';

import { BACKEND_HOST, GATEWAY_HOSTS, REQUEST_PORTS, SERVER_PORT } from '../addresses.ts';
import { BACKENDS, TIMEOUT_MS } from '../requests.ts';
import type { HaproxySettings } from '../sides.ts';
import type { Client, Place } from './client.ts';
import { deregisterThenClose, retry } from './client.ts';
import { sendHttp } from './http.ts';

/*
 * Each gateway sends its requests through an HAProxy on its own host. A backend enables and drains itself through the
 * runtime API of both, as a deploy script would.
 */

const LOG_PORT = SERVER_PORT + 1;
/** A backend whose requests fail may still pass its checks. So it must pass them for this long before it returns. */
const RISE_MS = 10_000;
/** It must give up before its client does, or it neither counts a timeout against the backend nor repeats the GET. */
const SERVER_TIMEOUT_MS = 0.9 * TIMEOUT_MS;
/** A row of `show servers state` that is running, and neither drains nor is in maintenance. */
const SERVING = /^\d+ checked \d+ (\d+) \S+ 2 [04] /gm;

export function haproxyConfig(
  { checkMs, errorLimit, getTryMs = SERVER_TIMEOUT_MS }: HaproxySettings,
  host: string,
): string {
  const servers: string[] = [];
  for (let port = REQUEST_PORTS.first + 1; port <= REQUEST_PORTS.last; port += 1)
    servers.push(`server ${port} ${BACKEND_HOST}:${port} disabled`);
  const rulesAndServers = `
  # A POST is repeated only if no connection was made.
  http-request disable-l7-retry unless METH_GET
  http-request set-timeout server ${getTryMs}ms if METH_GET
  ${servers.join('\n  ')}`;
  return `
global
  maxconn 400
  stats socket ipv4@${host}:${SERVER_PORT} level admin
  log ${host}:${LOG_PORT} local0 notice

defaults
  mode http
  log global
  balance leastconn
  retries 3
  option redispatch 1
  retry-on all-retryable-errors
  timeout connect 200ms
  timeout client 30s
  timeout server ${SERVER_TIMEOUT_MS}ms

frontend gateway
  bind ${host}:${REQUEST_PORTS.first}
  # Fail open: if most checks fail, use every backend whose port is open.
  use_backend listening if { nbsrv(checked) lt ${BACKENDS / 2} }
  default_backend checked

backend checked
  option httpchk GET /health
  default-server check inter ${checkMs}ms fall 1 rise ${RISE_MS / checkMs} observe layer7 error-limit ${errorLimit} on-error mark-down
  ${rulesAndServers}

backend listening
  default-server check
  ${rulesAndServers}
`;
}

export function haproxyClient({ host, port }: Place): Client {
  const setState = (state: string): Promise<unknown> => {
    const command = `set server checked/${port} state ${state}; set server listening/${port} state ${state}`;
    return Promise.all(GATEWAY_HOSTS.map((proxy) => ask(proxy, command)));
  };
  return {
    register: () => void retry(() => setState('ready')),
    async stop(close) {
      await deregisterThenClose(() => setState('drain'), close);
      await setState('maint');
    },
    follow(onList) {
      const read = async (): Promise<void> => {
        const rows = await ask(host, 'show servers state checked');
        onList([...rows.matchAll(SERVING)].map(([, name]) => Number(name)));
      };
      // It logs each change of a server's state. Polling would add to its idle cost.
      let reading = Promise.resolve();
      createSocket('udp4', () => void (reading = reading.then(read))).bind(LOG_PORT, host);
      return (post, signal) => sendHttp(host, REQUEST_PORTS.first, post, signal);
    },
  };
}

function ask(host: string, command: string): Promise<string> {
  const socket = connect(SERVER_PORT, host);
  socket.write(`${command}\n`);
  return text(socket);
}
