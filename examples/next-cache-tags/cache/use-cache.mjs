import nextCache from 'next/dist/server/lib/cache-handlers/default.js';

import { publish } from './publish.mjs';

const handler = nextCache.createDefaultCacheHandler(50 * 2 ** 20);

/* Next.js's own cache for `use cache`, which also publishes revalidated tags. */
export default {
  ...handler,
  async updateTags(tags, durations) {
    await Promise.all([handler.updateTags(tags, durations), publish(tags, durations)]);
  },
};
