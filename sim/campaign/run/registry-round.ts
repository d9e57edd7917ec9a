import { CHECKED_MS, KILLED_MS } from '../promises/registry.ts';
import { KNOWN_MS } from '../promises/rule.ts';
import { perform } from '../service/acts.ts';
import { nth } from '../service/caller.ts';
import type { Directory } from '../service/directory.ts';
import { rest } from './calm.ts';
import type { Fleet, Instance } from './fleet.ts';

/* The bounds of the registry hold only without faults. So in the calm, its backends go through all that can befall them. */

/** A state lasts this much longer than its bound, so that the rules see it. */
const MARGIN_MS = 100;
/** After this long, only the connections that a backend keeps are still open. */
const QUIET_MS = 200_000;
const NO_DRAWS = { node: 0, other: 0, key: 0 };

/** Backends fall sick, recover, drain, resume, withdraw and return. Then one is killed and one is stopped. */
export async function registryRound(fleet: Fleet): Promise<void> {
  const { world, settings } = fleet;
  const network = nth(fleet.networks, settings.seed) as string;
  const backends = fleet.instances.flatMap((instance) => {
    const directory = instance.service.site(network)?.directory;
    return directory ? { instance, directory } : [];
  });
  if (backends.length === 0) return;
  const each = async (
    boundMs: number,
    act: (directory: Directory, instance: Instance, at: number) => unknown,
  ): Promise<void> => {
    await Promise.all(backends.map((it, at) => act(it.directory, it.instance, settings.seed + at)));
    await world.sleep(boundMs + MARGIN_MS);
  };
  const toggleDrain = (_: Directory, { service }: Instance): void =>
    perform(service, 'standBy', NO_DRAWS, network);
  await each(CHECKED_MS, (directory, instance) => {
    if (instance.node.db.localMember.isDraining) toggleDrain(directory, instance);
    directory.setResult('passes');
    directory.register(true);
  });
  await each(CHECKED_MS, (directory, _, at) => {
    const result = nth(['fails', 'throws', 'hangs'] as const, at) ?? 'fails';
    fleet.count(`registry: a check that ${result}`);
    directory.setResult(result);
  });
  await each(CHECKED_MS, (directory) => directory.setResult('passes'));
  await each(KNOWN_MS, toggleDrain);
  await each(KNOWN_MS, toggleDrain);
  await each(0, (directory) => directory.withdraw());
  await each(KNOWN_MS, (directory) => directory.register(false));

  // One backend stays, as a reader.
  const [, killed, stopped] = backends.map((_, at) => nth(backends, settings.seed + at)?.instance);
  if (killed !== undefined) {
    // The silence is dear, so only some small runs have it.
    const isQuiet = settings.seed % 3 === 0 && fleet.instances.length <= 4;
    if (isQuiet) await world.sleep(QUIET_MS);
    fleet.count(`registry: kills of a ${isQuiet ? 'quiet' : 'busy'} backend`);
    fleet.crash(killed);
    await world.sleep(KILLED_MS + MARGIN_MS);
  }
  if (stopped !== undefined) {
    fleet.count('registry: stops');
    await fleet.stop(stopped, true);
  }
  await world.converge();
  await rest(fleet);
}
