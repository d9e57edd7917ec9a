/*
 * `networkdb/socket.io`: a socket.io server adapter. Requires the `socket.io-adapter` package.
 */

export type { SocketIoAdapterOptions } from './create-adapter.ts';
export { createAdapter } from './create-adapter.ts';
