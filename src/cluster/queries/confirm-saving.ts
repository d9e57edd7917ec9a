import { sleep, StateError } from '../../runtime/index.ts';
import type { SeedSurvey } from '../join/seed-survey.ts';
import { isOwnAddress } from '../join/own-host.ts';
import { noMajority, OUTNUMBERED_MS } from '../keys/majority.ts';
import type { Uses } from '../../memberlist/index.ts';
import { ANSWER_MS, askWitnesses } from './key-status.ts';

type Context = Parameters<typeof askWitnesses>[0] &
  Uses<'listening' | 'local' | 'loopHealth'> & { readonly seeds: SeedSurvey };

/**
 * Resolves if this side may write the store from which the whole cluster starts. While this process is frozen, the others
 * may change the key without it. So answers from before a freeze count for nothing, and neither does silence.
 *
 * @throws StateError
 */
export async function confirmSaving(context: Context): Promise<void> {
  const { listening, loopHealth } = context;
  const { clock } = context.ports;
  for (const end = listening.now() + OUTNUMBERED_MS; ;) {
    const askedAt = clock.now();
    const stall = loopHealth.lastLong;
    const { doubters, silent } = await askWitnesses(context);
    // A stall may be reported only after the answers that waited for its end.
    const isFresh = loopHealth.lastLong === stall && clock.now() - askedAt < ANSWER_MS + PAUSE_MS;
    if (isFresh && doubters.length + silent.length === 0 && !context.absent.isOutnumbered) break;
    if (listening.now() >= end) throw noMajority(context, doubters, silent);
    await sleep(clock, PAUSE_MS, context.queries.stopped);
  }
  assertInCluster(context);
}

/**
 * Refuses a process that may have missed its cluster. Without seeds, a job looks like a single replica. If nothing has
 * ever run at its seeds, a member that it meets may be just another such job, and does not count.
 */
function assertInCluster(context: Context): void {
  const { absent, ports, seeds } = context;
  const hosts = seeds.hosts();
  const hasWrongSeeds =
    seeds.targets.length > 0 && hosts.every((it) => seeds.wasClosed(it) && !absent.hasKnown(it));
  if (absent.hasMetMember && !hasWrongSeeds) return;
  const { stranger } = context.keyManager.foreign;
  if (stranger !== null && ports.clock.now() - stranger.at < STRANGER_MS) {
    const text = `this process has met no member, and ${stranger.host} sends to it with another key, which save() could overwrite: restart this process with the stored key, or stop that one`;
    throw new StateError('ERR_ROTATION_BLOCKED', text, { members: [] });
  }
  if (hosts.length > 0 && hosts.every((seed) => isOwnAddress(context, seed))) return;
  const text = `this process has met no member at its seeds, so save() could overwrite the key of a cluster that it has missed: give it the service's seeds and ports, or, if it is the only replica, its own address as its only seed`;
  throw new StateError('ERR_ROTATION_BLOCKED', text, { members: [] });
}

const PAUSE_MS = 500;
/** Members that have lost their seed try it again within this time. */
const STRANGER_MS = 600_000;
