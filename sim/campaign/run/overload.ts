import { nth } from '../service/caller.ts';
import type { Gateway } from '../service/gateway.ts';
import type { Address, Backends } from '../service/simulated-http.ts';
import { request } from '../service/simulated-http.ts';
import type { Fleet } from './fleet.ts';

/*
 * Gateways send hedged GETs to backends that each work off one queue, also for callers that have gone. The load is near
 * capacity, doubles for a moment, and falls back. At last all backends refuse work.
 */

const MAX_BACKENDS = 3;
const MAX_GATEWAYS = 4;
const WORK_MS = 20;
const HEDGE_MS = 3 * WORK_MS;
const TIMEOUT_MS = 50 * WORK_MS;
/** Each has a duration, and a load as a share of the capacity. The spike's backlog is gone halfway through the third. */
const PHASES = [
  ['before', 1_000, 0.6],
  ['spike', 500, 2],
  ['catching up', 7_000, 0.85],
  ['after', 2_000, 0.85],
  ['refusing', 4_000, 1],
] as const;

/** Plays the overload with the first gateways. */
export async function overload(
  fleet: Fleet,
  network: string,
  all: readonly Gateway[],
): Promise<void> {
  const { world } = fleet;
  const gateways = all.slice(0, MAX_GATEWAYS);
  const members = (gateways[0]?.http.list() ?? []).slice(0, MAX_BACKENDS).map((it) => it.member);
  if (members.length < 2) return;
  const only = ({ member }: Address): boolean => members.includes(member);
  const freeAt = new Map<string, number>();
  const working: Backends = async (member) => {
    const doneAt = Math.max(freeAt.get(member) ?? 0, world.now) + WORK_MS;
    freeAt.set(member, doneAt);
    await world.sleep(doneAt - world.now);
    return 200;
  };
  const refusing: Backends = () => Promise.resolve(503);

  const ends: Promise<void>[] = [];
  for (const [phase, durationMs, load] of PHASES) {
    const backends = phase === 'refusing' ? refusing : working;
    const counts = gateways.map(() => ({ calls: 0, tries: 0, successes: 0 }));
    const call = async (turn: number): Promise<void> => {
      const count = nth(counts, turn) as (typeof counts)[number];
      const timeout = new AbortController();
      void world.sleep(TIMEOUT_MS).then(() => timeout.abort({ name: 'TimeoutError' }));
      count.calls += 1;
      const onTry = (): unknown => (count.tries += 1);
      const options = { only, onTry, hedgeMs: HEDGE_MS, signal: timeout.signal };
      const status = await request((nth(gateways, turn) as Gateway).http, backends, options);
      if (status === 200) count.successes += 1;
    };
    const calls: Promise<void>[] = [];
    for (const endsAt = world.now + durationMs; world.now < endsAt;) {
      calls.push(call(calls.length));
      await world.sleep(WORK_MS / members.length / load);
    }
    const record = (): void => {
      for (const count of counts) fleet.record({ kind: 'loaded', network, phase, ...count });
    };
    ends.push(Promise.all(calls).then(record));
  }
  await Promise.all(ends);
}
