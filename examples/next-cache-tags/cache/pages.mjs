import files from 'next/dist/server/lib/incremental-cache/file-system-cache.js';

import { publish } from './publish.mjs';

/* Next.js's own cache for static pages and `fetch`, which also publishes revalidated tags. */
export default class extends files.default {
  async revalidateTag(tags, durations) {
    await Promise.all([super.revalidateTag(tags, durations), publish(tags, durations)]);
  }
}
