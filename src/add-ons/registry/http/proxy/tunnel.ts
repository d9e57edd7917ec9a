import type { Duplex, IncomingMessage, Socket } from '../../../../runtime/node/proxy/index.ts';
import type { OpenBody } from '../../calls/work.ts';
import { headersToClient, interimHead } from './headers.ts';
import { isNamed } from './request.ts';

/** After this much silence, TCP probes the client, so that the WebSocket of a vanished one ends. */
const PROBE_AFTER_MS = 60_000;

/** The headers that ask for a WebSocket, and that grant one. */
export const WEBSOCKET = { connection: 'upgrade', upgrade: 'websocket' } as const;

/** No other protocol is passed on. One such as h2c would carry further requests past the gateway. */
export function namesWebSocket({ headers }: IncomingMessage): boolean {
  return isNamed(headers.upgrade ?? '', 'websocket');
}

/** Passes on the instance's 101, and then all bytes both ways, until either side closes. */
export function tunnel(client: Duplex, answer: IncomingMessage, open: OpenBody): void {
  const instance = answer.socket;
  const headers = { ...headersToClient(answer), ...WEBSOCKET };
  client.write(interimHead(101, 'Switching Protocols', headers), 'latin1');
  (client as Partial<Socket>).setKeepAlive?.(true, PROBE_AFTER_MS);
  open.countAsLoad(() => true);
  instance.on('close', () => {
    // Applications end WebSockets abruptly for many reasons, so that is no failure of the instance.
    open.end('left');
    client.end(() => client.destroy());
  });
  client.on('close', () => instance.end(() => instance.destroy()));
  instance.pipe(client).pipe(instance);
}
