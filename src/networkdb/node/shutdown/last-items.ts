import type { Links } from '../../links/links.ts';
import type { Uses } from '../../replica/context.ts';
import { oneWayMs } from '../../replica/peers/distance.ts';
import { OWN_LEAVE } from '../../replication/index.ts';

/**
 * Each step of `takeLastItems` waits this long for an answer. For a distant member that has been sending messages or
 * calls, the wait is extended to the one-way delay. Other members probably have nothing in flight, and must not delay a
 * stop.
 */
const STEP_MS = 100;

/**
 * Members send messages and calls until they hear of a leave. A node that closed at once would make them report those
 * as lost, so it first reads and acknowledges what is still on its way. Never rejects.
 */
export async function takeLastItems(
  { membership, waiters }: Uses<'membership' | 'waiters'>,
  links: Pick<Links, 'drained' | 'hasSentMessages' | 'isOpen' | 'stats'>,
): Promise<void> {
  const members = Object.keys(links.stats()).filter((member) => links.isOpen(member));
  if (members.length === 0) return;
  const stepMs = (member: string): number =>
    links.hasSentMessages(member) ? oneWayMs({ membership }, member, STEP_MS) : STEP_MS;
  const roundTrip = (member: string): Promise<undefined> => {
    const answered = waiters.create<undefined>('an answer');
    membership.pings.roundTrip(member, stepMs(member), () => answered.resolve(undefined));
    return answered.promise;
  };
  // The first round trip gives a member time to hear of the leave, unless it has acknowledged that. The second gives
  // the messages and calls that it had queued by then time to arrive.
  const unaware = members.filter((member) => !membership.news.hasHeard(member, OWN_LEAVE));
  await Promise.allSettled(unaware.map(roundTrip));
  await Promise.allSettled(members.map(roundTrip));
  await links.drained({ timeoutMs: STEP_MS });
  // Closing a connection discards the acknowledgements that are still in it, so give them one round trip to arrive.
  await Promise.allSettled(members.filter((it) => links.hasSentMessages(it)).map(roundTrip));
}
