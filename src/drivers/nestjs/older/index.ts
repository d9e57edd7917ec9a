import type { WaitOptions } from '../../../runtime/index.ts';
import { GossipError, shuffle } from '../../../runtime/index.ts';
import type { Listing, Protocol, Request } from '../protocol.ts';

/*
 * A server of the copied transport of 1.0 has only its own service, so `callAny()` on a pattern's service would pass it
 * over. In a rolling deploy, the first new server would then get all requests.
 */

const UUID_LENGTH = 36;

/** Only those servers have a UUID as their ID. */
export function isCopiedServer({ server }: Listing): boolean {
  return server.length === UUID_LENGTH;
}

/** Calls a random server, suspects last. If it refuses the request without running it, the next one gets it. */
export async function callListed(
  protocol: Protocol,
  listings: Listing[],
  request: Request,
  wait: WaitOptions,
): Promise<string> {
  const { node } = protocol.network;
  shuffle(node.random, listings);
  listings.sort((a, b) => Number(node.isSuspect(a.member)) - Number(node.isSuspect(b.member)));
  let refusal: unknown;
  for (const { member, server } of listings) {
    try {
      return await protocol.requestsTo(server, request.pattern).call(member, request, wait);
    } catch (error) {
      if (!(error instanceof GossipError) || error.fields['mayHaveRun'] !== false) throw error;
      refusal = error;
    }
  }
  throw refusal;
}
