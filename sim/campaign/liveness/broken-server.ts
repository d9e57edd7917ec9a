import { utf8 } from '../../../src/networkdb/index.ts';
import type { LivenessCluster } from './cluster.ts';
import type { Referee } from './referee.ts';

/*
 * A member of the core stays healthy while its handler of one service throws or hangs. `callAny()` must avoid it beside
 * the sick members, and return to it once it works.
 */

const CALLS = 48;
/**
 * The most calls that may reach the broken server. `callAny()` skips it for 1, 2, 4, 8 and 16 rounds, so this holds
 * even if a round has only two calls.
 */
const MOST_FAILURES = 5;
const LONGEST_PAUSE_ROUNDS = 16;

/** Breaks a server, mends it, and has the referee count its calls. */
export async function avoidBrokenServer(cluster: LivenessCluster, referee: Referee): Promise<void> {
  const { fleet, healthy, plan } = cluster;
  const { seed } = fleet.settings;
  const { intervalMs, promptMs } = referee.bounds;
  const [caller, broken] = healthy;
  if (caller === undefined || broken === undefined) return;
  const service = caller.network.service('fragile', utf8());
  if (!('callAny' in service)) return;
  let fault: 'throws' | 'hangs' | null = seed % 2 === 0 ? 'throws' : 'hangs';
  let reached = 0;
  fleet.count(`liveness: a server that ${fault}`);
  service.serve((request) => request);
  broken.network.service('fragile', utf8()).serve((request) => {
    reached += 1;
    if (fault === 'throws') throw new Error('the database is gone');
    return fault === 'hangs' ? new Promise<never>(() => undefined) : request;
  });
  const call = async (): Promise<void> => {
    await caller.node.sleep(intervalMs / 8);
    await service.callAny('', { timeoutMs: promptMs }).catch(() => undefined);
  };
  for (let count = 0; count < CALLS; count += 1) await call();
  referee.measure('avoids', `of ${CALLS} calls for a server that ${fault}`, reached, MOST_FAILURES);

  fault = null;
  const failures = reached;
  // A sick member that has never refused counts as a server, and so may the newcomer.
  const most = (LONGEST_PAUSE_ROUNDS + 1) * (plan.core + plan.sick.length + 1);
  let count = 0;
  for (; reached === failures && count <= most; count += 1) await call();
  referee.measure('avoids', 'calls until a mended server gets one', count, most);
}
