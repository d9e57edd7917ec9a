/**
 * A storage for `@nestjs/throttler`.
 *
 * @module
 */

export { NetworkThrottlerStorage } from './storage.ts';
