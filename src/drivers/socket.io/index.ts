/**
 * A socket.io server adapter. Requires the `socket.io-adapter` package.
 *
 * @module
 */

export type { SocketIoAdapterOptions } from './create-adapter.ts';
export { createAdapter } from './create-adapter.ts';
