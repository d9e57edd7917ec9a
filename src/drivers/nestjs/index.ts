/**
 * A transport for NestJS, in place of `Transport.REDIS`. Requires the `@nestjs/microservices` package.
 *
 * @module
 */

export { NetworkClient } from './client.ts';
export { NetworkServer } from './server.ts';
