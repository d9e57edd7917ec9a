// Next.js loads several copies of this module into one process, so they meet in a global.
const PUBLISHER = Symbol.for('next-cache-tags');

export function setPublisher(publisher) {
  globalThis[PUBLISHER] = publisher;
}

/** Tells the other instances. Does nothing in a process that has not joined the cluster. */
export async function publish(tags, durations) {
  await globalThis[PUBLISHER]?.([tags].flat(), durations);
}
