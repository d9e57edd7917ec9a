import { join } from 'node:path';

export default {
  cacheComponents: true,
  partialPrefetching: true,
  cacheHandlers: { default: join(import.meta.dirname, 'cache/use-cache.mjs') },
  cacheHandler: join(import.meta.dirname, 'cache/pages.mjs'),
  serverExternalPackages: ['networkdb'],
  output: 'standalone',
};
