import type { GossipError, Service, ServiceOptions } from '../../../../src/index.ts';
import { json } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { talkers } from '../../../support/channels.ts';

export const serviceOf = (
  world: World,
  name: string,
  options?: ServiceOptions,
): Service<unknown, string> =>
  world.node(name).db.network('n')!.service<unknown, string>('s', json(), options);

/** Runs a test with four members. The given ones serve, and reply with their names. */
export async function withServers(
  servers: string[],
  run: (world: World) => Promise<void>,
): Promise<void> {
  await simulate({ seed: 1, nodes: 4 }, async (world) => {
    await talkers(world);
    for (const name of servers) serviceOf(world, name).serve(() => name);
    await world.sleep(2_000);
    await run(world);
  });
}

/** Makes a call from n1 every 10 ms, each with a new handle. @returns how often each reply or error code came */
export async function spread(
  world: World,
  count: number,
  timeoutMs = 300,
): Promise<Record<string, number>> {
  const calls: Promise<string>[] = [];
  for (let at = 0; at < count; at += 1) {
    const call = serviceOf(world, 'n1').callAny(at, { timeoutMs });
    calls.push(call.catch((error: unknown) => (error as GossipError).code));
    await world.sleep(10);
  }
  const counts: Record<string, number> = {};
  for (const outcome of await Promise.all(calls)) counts[outcome] = (counts[outcome] ?? 0) + 1;
  return counts;
}

/** A handler that never answers. */
export const hang = (): Promise<never> => new Promise(() => undefined);
