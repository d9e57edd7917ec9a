import { CHECKED_MS, KILLED_MS } from '../promises/registry.ts';
import { KNOWN_MS } from '../promises/rule.ts';
import { perform } from '../service/acts.ts';
import { nth } from '../service/caller.ts';
import type { Directory } from '../service/directory.ts';
import { rest } from './calm.ts';
import type { Fleet, Instance } from './fleet.ts';
import { overload } from './overload.ts';

/* The bounds of the registry hold only without faults. So in the calm, its backends go through all that can befall them. */

/** A state lasts this much longer than its bound, so that the rules see it. */
const MARGIN_MS = 100;
/** After this long, only the connections that a backend keeps are still open. */
const QUIET_MS = 200_000;
const SICK_RESULTS = ['fails', 'throws', 'hangs'] as const;
const NO_DRAWS = { node: 0, other: 0, key: 0 };

/** A process that uses the registry. */
export interface Backend {
  readonly instance: Instance;
  readonly directory: Directory;
}

/** The one network on which the registry is put through its rounds. */
export function networkOfRounds({ networks, settings }: Fleet): string {
  return nth(networks, settings.seed) as string;
}

/** The processes that use the registry on that network. The seed decides which comes first. */
export function backendsOf(fleet: Fleet): readonly Backend[] {
  const backends = fleet.instances.flatMap((instance) => {
    const directory = instance.service.site(networkOfRounds(fleet))?.directory;
    return directory ? { instance, directory } : [];
  });
  return backends.map((_, at) => nth(backends, fleet.settings.seed + at) as Backend);
}

/** Ends a member's drain, if it has one. */
export function resume({ node, service }: Instance, network: string): void {
  if (node.db.localMember.isDraining) perform(service, 'standBy', NO_DRAWS, network);
}

/** Backends fall sick, recover, drain, resume, withdraw and return, and are overloaded. Then one is killed and one is stopped. */
export async function registryRound(fleet: Fleet): Promise<void> {
  const { world, settings } = fleet;
  const [network, backends] = [networkOfRounds(fleet), backendsOf(fleet)];
  if (backends.length === 0) return;
  const gateways = backends.map(({ directory }) => directory.openGateway());
  const each = async (
    boundMs: number,
    act: (backend: Backend) => unknown,
    among = backends,
  ): Promise<void> => {
    if (among.length === 0) return;
    await Promise.all(among.map(act));
    await world.sleep(boundMs + MARGIN_MS);
    fleet.record({ kind: 'steady', network, side: null, forMs: 0 });
  };
  const toggleDrain = ({ instance }: Backend): void =>
    perform(instance.service, 'standBy', NO_DRAWS, network);
  const sicken = (backend: Backend): void => {
    const result = nth(SICK_RESULTS, settings.seed + backends.indexOf(backend)) ?? 'fails';
    fleet.count(`registry: a check that ${result}`);
    backend.directory.setResult(result);
  };
  const registerAnew = async ({ directory }: Backend): Promise<void> => {
    await directory.withdraw();
    directory.register(true);
  };
  await each(CHECKED_MS, ({ directory, instance }) => {
    resume(instance, network);
    directory.setResult('passes');
    directory.register(true);
  });
  // As many checks fail as still count, then one more, and then all.
  const half = backends.length >> 1;
  await each(CHECKED_MS, sicken, backends.slice(0, half));
  await each(CHECKED_MS, sicken, backends.slice(half, half + 1));
  await each(CHECKED_MS, sicken, backends.slice(half + 1));
  await each(KNOWN_MS, registerAnew, backends.slice(0, 1));
  await each(CHECKED_MS, ({ directory }) => directory.setResult('passes'));
  await gateways[0]?.breakAndMend();
  await overload(fleet, network, gateways);
  await each(KNOWN_MS, toggleDrain);
  await each(KNOWN_MS, toggleDrain);
  await each(0, ({ directory }) => directory.withdraw());
  await each(KNOWN_MS, ({ directory }) => directory.register(false));

  // One backend stays, as a reader.
  const [, killed, stopped] = backends.map(({ instance }) => instance);
  if (killed !== undefined) {
    // The silence is dear, so only some small runs have it.
    const isQuiet = settings.seed % 3 === 0 && fleet.instances.length <= 4;
    if (isQuiet) await world.sleep(QUIET_MS);
    fleet.count(`registry: kills of a ${isQuiet ? 'quiet' : 'busy'} backend`);
    for (const gateway of gateways) gateway.occupyAll();
    fleet.crash(killed);
    await world.sleep(KILLED_MS + MARGIN_MS);
  }
  if (stopped !== undefined) {
    fleet.count('registry: stops');
    await fleet.stop(stopped, true);
  }
  await world.converge();
  // Those two must stay out even when no instance answers.
  const survivors = backendsOf(fleet);
  await each(KNOWN_MS, toggleDrain, survivors);
  await each(KNOWN_MS, toggleDrain, survivors);
  await rest(fleet);
}
