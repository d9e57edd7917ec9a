import type { Network } from './network.ts';

/**
 * A flush for the add-ons that write during a request. A suspect has probably crashed, so it is waited for only if it
 * answers in a healthy member's place, or if no other member is healthy. This uses only the public API.
 *
 * @throws the errors of `flush()`
 */
export async function flushPastSuspects(
  network: Network,
  options: { readonly tables: readonly string[]; readonly timeoutMs: number },
): Promise<void> {
  const { node } = network;
  const others = network.peers().filter((name) => name !== node.name);
  const healthy = others.filter((name) => !node.isSuspect(name));
  if (healthy.length > 0 && healthy.length < others.length) {
    const { missing } = await network.flush({ ...options, members: healthy.length });
    // That list also has the members that are listed, but not yet known to be peers.
    if (missing.every((name) => others.includes(name) && !healthy.includes(name))) return;
  }
  await network.flush(options);
}
