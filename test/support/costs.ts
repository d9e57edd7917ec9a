import assert from 'node:assert/strict';

import type { World } from '../../src/simulator/index.ts';
import { Fabric } from '../../src/simulator/network/fabric.ts';
import { ClockView } from '../../src/simulator/time/clock-view.ts';

/*
 * Counts what simulated members do, for the tests that `docs/internals/algorithms.md` lists. On a real host each timer, packet
 * and write to a connection wakes a process.
 */

/** What all members together have done. */
export interface Cost {
  readonly timers: number;
  /** The waits for the end of a turn of the event loop. */
  readonly turns: number;
  readonly packets: number;
  readonly packetBytes: number;
  readonly connections: number;
  readonly streamBytes: number;
  /** How often a host has written to its connections. */
  readonly writesOf: (node: { readonly host: string }) => number;
}

/** Returns what the members do while `work` runs. */
export async function costOf(world: World, work: () => Promise<unknown>): Promise<Cost> {
  const calls = { timers: 0, turns: 0 };
  const writes = new Map<string, number>();
  const restores = [
    observe(ClockView.prototype, 'fire', () => (calls.timers += 1)),
    observe(ClockView.prototype, 'fireDeferred', () => (calls.turns += 1)),
    observe(Fabric.prototype, 'streamDelay', ([host, , sizeBytes]) => {
      if (sizeBytes !== 0) writes.set(host as string, (writes.get(host as string) ?? 0) + 1);
    }),
  ];
  const before = world.network.counters();
  await work().finally(() => restores.forEach((restore) => restore()));
  const after = world.network.counters();
  const added = (name: string): number => (after[name] ?? 0) - (before[name] ?? 0);
  return {
    ...calls,
    packets: added('packets.sent'),
    packetBytes: added('packets.bytes'),
    connections: added('streams.opened'),
    streamBytes: added('streams.bytes'),
    writesOf: ({ host }) => writes.get(host) ?? 0,
  };
}

/** Returns the virtual time until a condition holds, to a hundredth of `withinMs`. Infinity if it takes longer. */
export async function timeUntil(
  world: World,
  condition: () => boolean,
  withinMs: number,
): Promise<number> {
  const startedAt = world.now;
  while (!condition() && world.now - startedAt < withinMs) await world.sleep(withinMs / 100);
  return condition() ? world.now - startedAt : Infinity;
}

/** Asserts that a count is within its limit. @param what - the count's unit, for the message */
export function atMost(count: number, limit: number, what: string): void {
  assert.ok(count <= limit, `${count} ${what}, and at most ${limit} were expected`);
}

/**
 * Hears each call of a method. The mocks of `node:test` would record a stack trace for each, which takes longer than the
 * simulation.
 *
 * @returns a function that restores the method
 */
function observe<T extends object>(
  owner: T,
  name: keyof T,
  onCall: (args: readonly unknown[]) => void,
): () => void {
  const method = owner[name] as (...args: unknown[]) => unknown;
  const observed = function (this: T, ...args: unknown[]): unknown {
    onCall(args);
    return method.apply(this, args);
  };
  Object.assign(owner, { [name]: observed });
  return () => void Object.assign(owner, { [name]: method });
}
