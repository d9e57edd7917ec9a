export { NetworkThrottlerStorage } from 'networkdb/nestjs-throttler';
