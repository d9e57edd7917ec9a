/*
 * What `Registry.proxy` needs of `node:http`. Importing this does not load that module, so a program without a proxy
 * does not pay for it.
 */

export type {
  ClientRequest,
  IncomingHttpHeaders,
  IncomingMessage,
  InformationEvent,
  OutgoingHttpHeaders,
  ServerResponse,
} from 'node:http';
export type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
export type { Socket } from 'node:net';
export type { Duplex } from 'node:stream';

export { nodeClock } from '../clock.ts';
export { soon } from '../timers.ts';
export { keepEarlyAnswer, keepSending } from './early-answer.ts';
export type { Origin } from './pool.ts';
export { ConnectionPool, originOf } from './pool.ts';
export { failOnReset, resetConnection, trackAccepted } from './reset.ts';
export { emitAsRequest, hasBody, responseToUpgrade, serverOf } from './upgrade.ts';
