/*
 * `networkdb/nestjs`: a transport for NestJS, in place of `Transport.REDIS`. Requires the `@nestjs/microservices` package.
 */

export { NetworkClient } from './client.ts';
export { NetworkServer } from './server.ts';
