import assert from 'node:assert/strict';

import type { RegisterOptions, Registry } from '../../../src/add-ons/registry/index.ts';
import { registry } from '../../../src/add-ons/registry/index.ts';
import type { Network, NetworkDB } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import type { SimulateOptions, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { ClockView } from '../../../src/simulator/time/clock-view.ts';

export interface Target {
  readonly name: string;
  readonly url?: string | undefined;
}

/** A simulated member with a handle of the service `orders`. */
export interface Replica {
  readonly name: string;
  readonly node: World['nodes'][number];
  readonly db: NetworkDB;
  readonly network: Network;
  readonly orders: Registry<Target>;
  /** The code and text of each warning. */
  readonly warnings: string[];
}

export interface Fleet {
  readonly world: World;
  readonly gateways: readonly Replica[];
  readonly backends: readonly Replica[];
  /** The first of the gateways. */
  readonly gateway: Replica;
  /** The first of the backends. */
  readonly backend: Replica;
}

interface FleetOptions extends Omit<SimulateOptions, 'nodes'> {
  readonly gateways: number;
  readonly backends: number;
  readonly register?: (backend: Replica) => RegisterOptions;
}

/** Connections that only the start needed have closed after this time. */
export const QUIET_MS = 200_000;

/** A call that hangs fails its test after this time. The simulator's own limit takes minutes to reach. */
const MAX_MS = 3 * QUIET_MS;

export async function replicaOf(node: Replica['node']): Promise<Replica> {
  const { db } = node;
  const warnings: string[] = [];
  db.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
  const network = await db.joinNetwork('shop');
  await network.ready();
  const orders = registry(network, 'orders', json<Target>());
  return { name: db.name, node, db, network, orders, warnings };
}

export function listed({ orders }: Replica): string[] {
  return orders.list().map(({ name }) => name);
}

/** The instances that get any of eight calls. */
export async function called(orders: Registry<Target>): Promise<string[]> {
  const used = new Set<string>();
  for (let count = 0; count < 8; count += 1) await orders.run(({ name }) => used.add(name));
  return [...used].sort();
}

export function names(replicas: readonly Replica[]): string[] {
  return replicas.map(({ name }) => name).sort();
}

/** Records each list that a replica's subscription reports from now on, the present one first. */
export function listsOf({ orders }: Replica): string[] {
  const lists: string[] = [];
  orders.subscribe((list) => lists.push(list.map(({ name }) => name).join()));
  return lists;
}

/** How many timers a replica's process has. */
export function timerCount({ node }: Replica): number {
  const { clock } = node.runtime;
  assert.ok(clock instanceof ClockView);
  return clock.pendingCount;
}

/** The time until a condition holds. */
export async function msUntil(world: World, condition: () => boolean): Promise<number> {
  const since = world.now;
  await world.until(condition);
  return world.now - since;
}

/** Runs a scenario once all gateways list all backends. The gateways come first in the order of names. */
export async function withFleet(
  { gateways: gatewayCount, backends: backendCount, register, ...options }: FleetOptions,
  scenario: (fleet: Fleet) => unknown,
): Promise<void> {
  const nodes = gatewayCount + backendCount;
  await simulate({ seed: 1, maxVirtualMs: MAX_MS, ...options, nodes }, async (world) => {
    const all = await Promise.all(world.nodes.map(replicaOf));
    const [gateways, backends] = [all.slice(0, gatewayCount), all.slice(gatewayCount)];
    for (const backend of backends)
      backend.orders.register({ name: backend.name }, register?.(backend));
    await world.until(() => gateways.every((it) => listed(it).length === backendCount));
    await world.sleep(1_000);
    await scenario({ world, gateways, backends, gateway: gateways[0]!, backend: backends[0]! });
  });
}
