// Next.js calls this once in each server. Its builds and helper processes load only the cache handlers, so they
// do not join the cluster.
export async function register() {
  if (process.env.NEXT_RUNTIME !== 'nodejs') return;
  const { shareTags } = await import('./cache/cluster.mjs');
  await shareTags();
}
