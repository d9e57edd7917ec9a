import type { Clock } from '../../../src/runtime/index.ts';
import type { MemoryRuntime } from '../../../src/simulator/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import type { MemberCluster } from '../../../testkit/memberlists.ts';

/*
 * Runtimes with a wrong or missing wall clock. Without one, a member sends random nonces, like Go
 * members and older versions.
 */

/** Returns a `runtime` option whose wall clock is `aheadMs` ahead. */
export function runtimeAhead(cluster: MemberCluster, host: string, aheadMs: number): MemoryRuntime {
  const runtime = createMemoryRuntime({ network: cluster.network, host, seed: seedOf(host) });
  runtime.jumpClock(aheadMs);
  return runtime;
}

/** Returns a `runtime` option without a wall clock. */
export function runtimeWithoutDate(
  cluster: MemberCluster,
  host: string,
): Omit<MemoryRuntime, 'clock'> & { clock: Clock } {
  const runtime = runtimeAhead(cluster, host, 0);
  const { clock } = runtime;
  return {
    ...runtime,
    clock: {
      now: () => clock.now(),
      schedule: (delayMs, run) => clock.schedule(delayMs, run),
      afterPendingInput: (run) => clock.afterPendingInput(run),
    },
  };
}

function seedOf(host: string): number {
  return Number(host.split('.').at(-1)) + 5000;
}
