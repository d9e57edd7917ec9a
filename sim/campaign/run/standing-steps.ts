import { NetworkDB, utf8 } from '../../../src/index.ts';
import type { SimProcess } from '../../../src/simulator/index.ts';
import { perform } from '../service/acts.ts';
import { codeOf, nth, outcomeOf } from '../service/caller.ts';
import type { Fleet, Instance } from './fleet.ts';
import type { Step } from './script.ts';

/* Steps that try a member's standing: a name server that lags, two processes with one name, calls during a stop. */

const PODS = 'pods.sim';
const CACHE_MS = 30_000;
const READY_WITHIN_MS = 90_000;
const POLL_MS = 250;

/** Deploys and rolls back at once, as an orchestrator does, while the name server repeats each answer for 30 s. */
export async function rollOut(fleet: Fleet, step: Step): Promise<void> {
  const { world, instances } = fleet;
  fleet.count('deploys with a stale name server');
  fleet.heal();
  world.names.setFailing(false);
  world.names.setDelay(0);
  await world.sleep(
    Math.max(world.network.heldMs, ...instances.map((it) => it.pausedUntilMs - world.now)),
  );
  let answeredAt = -Infinity;
  const refresh = (): void => {
    if (world.now - answeredAt < CACHE_MS) return;
    answeredAt = world.now;
    world.names.set(
      PODS,
      instances.map(({ node }) => node.host),
    );
  };
  refresh();
  fleet.record({ kind: 'rolling' });
  for (let round = 2 * instances.length; round > 0; round -= 1) {
    const [old] = instances as [Instance];
    const fresh = await fleet.start();
    const { db } = fresh.node;
    await outcomeOf(db.join([PODS]));
    for (const network of fleet.networks) fleet.enter(fresh, network, 2 * step.other);
    const isReady = (): boolean =>
      fleet.networks.every((it) => db.network(it)?.standing === 'ready');
    for (let ms = 0; ms < READY_WITHIN_MS && !isReady(); ms += POLL_MS) {
      await world.sleep(POLL_MS);
      refresh();
    }
    fleet.begin(isReady() ? Promise.resolve() : fleet.join(fresh));
    if (!isReady()) break;
    fresh.isMember = true;
    fleet.record({ kind: 'member' }, fresh);
    await fleet.stop(old, true);
  }
  fleet.read();
  fleet.record({ kind: 'rolled' });
}

/** A second process starts under the name of a running member, and both call a third. */
export async function startNameConflict(fleet: Fleet, step: Step): Promise<void> {
  const { world, instances, settings, networks } = fleet;
  const [first, third] = [nth(instances, step.node), nth(instances, step.node + 1)];
  if (first === undefined || third === undefined || first === third) return;
  // Otherwise the second may rightly take the name over, and the checkers know only the first.
  const isSound = !world.network.hasCuts && world.network.heldMs === 0 && settings.lossRate === 0;
  const isListed = instances.every(({ node }) => {
    const member = node.db.member(first.node.name);
    return member?.state === 'alive' && member.host === first.node.host;
  });
  if (!isSound || !isListed || fleet.awake.length < instances.length) return;
  fleet.count('second processes with one name');
  const network = networks[0] as string;
  const to = third.node.name;
  const main = async ({ host: bindAddress, runtime }: SimProcess): Promise<void> => {
    const { wire, label, profile } = settings;
    const keys = fleet.keys.length > 0 ? { encryption: { keys: fleet.keys } } : {};
    const options = {
      wire,
      label,
      profile,
      ...keys,
      nodeName: first.node.name,
      bindAddress,
      runtime,
    };
    await using db = await NetworkDB.create(options);
    db.on('warning', () => undefined);
    if ((await outcomeOf(db.join([third.node.host], { timeoutMs: 2_000 }))) !== null) return;
    const echo = (await db.joinNetwork(network, { waitForSync: false })).service('echo', utf8());
    for (let round = 0; round < 3; round += 1) {
      const id = `namesake ${step.id} ${round}`;
      perform(first.service, 'call', { ...step, other: step.other + round });
      fleet.record({ kind: 'calling', network, id, to });
      const error = await echo.call(to, id, { timeoutMs: 1_000 }).then(() => null, codeOf);
      if (error === null) throw new Error(`${to} answered a second ${db.name}`);
      await world.sleep(300);
    }
  };
  let isOver = false;
  const second = world.start(
    `namesake ${step.id}`,
    (self) => main(self).finally(() => (isOver = true)),
    {
      host: fleet.nextHost(),
    },
  );
  await world.until(() => isOver);
  if (second.isRunning) second.crash();
  // Its last claims are checked while the first still answers.
  await world.sleep(1_000);
}

/** Another member calls one that is about to stop, and goes on calling while it does. */
export async function callLeaver(fleet: Fleet, leaver: Instance, { other }: Step): Promise<void> {
  const caller = nth(
    fleet.awake.filter((instance) => instance !== leaver),
    other,
  );
  for (const [round, afterMs] of [4 * fleet.settings.latencyMs, 390, 10, 10, 10, 0].entries()) {
    if (caller === undefined || !fleet.awake.includes(caller)) return;
    const calls = caller.service.site(caller.service.networks[0])?.calls;
    if (calls) fleet.begin(calls.call(leaver.node.name, 0, round === 0));
    await fleet.world.sleep(afterMs);
  }
}
