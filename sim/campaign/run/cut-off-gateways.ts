import { KNOWN_MS } from '../promises/rule.ts';
import { recover, rest } from './calm.ts';
import type { Fleet } from './fleet.ts';
import { backendsOf, networkOfRounds, resume } from './registry-round.ts';
import { split } from './steps.ts';

/* Random faults rarely leave a reader with a witness but no instance, and never say what it should list then. */

/** Ample for a change to arrive, or for two members to suspect all others. */
const WITHIN_MS = 120_000;
/** A partition of more members takes long to notice and to heal. */
const MAX_NODES = 6;
/**
 * A silence counts after two pings, and each waits longer by three of the round trips that were last measured. A slow
 * uplink, or a handshake that was retransmitted, leaves measurements of up to the default probe timeout behind.
 */
const DISTANT_MS = 2 * 3 * 500;

/** Cuts two readers off from all backends. One of the two then serves for a while, so that the silence counts. */
export async function cutOffGateways(fleet: Fleet): Promise<void> {
  const { world, settings, instances } = fleet;
  const network = networkOfRounds(fleet);
  const members = backendsOf(fleet);
  const [first, second, ...backends] = members;
  if (settings.isPrompt || instances.length > MAX_NODES) return;
  if (first === undefined || second === undefined || backends.length === 0) return;
  if (instances.some(({ service }) => service.site(network)?.network.standing === 'joining'))
    return;
  const gateways = [first, second];
  const side = gateways.map(({ instance }) => instance.service.caller.life);
  /** Waits until the lists that do not fail open have exactly these instances, and the others have had time to follow. */
  const untilListed = async (listed: typeof members): Promise<void> => {
    const due = listed.flatMap(({ directory }) => directory.value ?? []);
    const isDue = (list: readonly string[] = []): boolean =>
      list.length === due.length && due.every((value) => list.includes(value));
    const haveFollowed = (): boolean =>
      gateways.every((it) => isDue(it.directory.read().instances));
    await world.until(haveFollowed, { withinMs: WITHIN_MS });
    await world.sleep(KNOWN_MS);
  };
  const noteSteady = (forMs = 0): void => fleet.record({ kind: 'steady', network, side, forMs });

  fleet.record({ kind: 'relapse' });
  fleet.count('registry: gateways cut off');
  for (const { instance } of members) resume(instance, network);
  for (const { directory } of gateways) directory.openGateway();
  for (const { directory } of backends) directory.register(false);
  await Promise.all(gateways.map(({ directory }) => directory.withdraw()));
  await untilListed(backends);

  const cutAtMs = world.now;
  split(fleet, [first.instance, second.instance], 'all');
  await untilListed([]);
  // A failure hides the entries too, which a suspicion does not.
  const haveFailed = (): boolean => first.instance.node.db.members().length <= gateways.length;
  if (settings.seed % 2 === 0) await world.until(haveFailed, { withinMs: WITHIN_MS });
  noteSteady(world.now - cutAtMs);

  second.directory.register(false);
  await untilListed([second]);
  if (settings.faults.some((it) => it === 'slowUplink' || it === 'loss'))
    await world.sleep(DISTANT_MS);
  noteSteady();
  await second.directory.withdraw();
  await untilListed([]);
  noteSteady();

  await recover(fleet);
  await rest(fleet);
}
