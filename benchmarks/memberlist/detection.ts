import { isMember } from '../../src/memberlist/members/member.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';
import { quantile } from '../../testkit/report/statistics.ts';

/*
 * Measures the time until all members declare a crashed member dead, and how much of it follows the first suspicion.
 * The rest is mostly the wait until some member happens to probe it. Virtual time, 1 ms links, 100 seeds.
 *
 *   npm run --silent compile && node .test-dist/benchmarks/memberlist/detection.js
 */

const SEEDS = 100;

async function detect(
  profile: 'lan' | 'local' | 'wan',
  members: number,
  seed: number,
): Promise<{ tookMs: number; suspectMs: number }> {
  const cluster = new MemberCluster({ seed });
  const nodes = await cluster.spawnJoined(members, { profile });
  cluster.runFor(3000 + ((seed * 370) % 20_000));
  const [victim, ...others] = nodes.reverse();
  if (victim === undefined) throw new Error('a cluster needs members');
  victim.runtime.crash();
  const crashedAt = cluster.clock.now();
  const { name } = victim.member;
  let suspectedAt: number | undefined;
  for (const { member } of others)
    member.on('suspect', () => (suspectedAt ??= cluster.clock.now()));
  cluster.runUntil(
    () => others.every(({ member }) => !isMember({ state: member.member(name)?.state ?? 'dead' })),
    600_000,
  );
  const now = cluster.clock.now();
  await cluster.close();
  return { tookMs: now - crashedAt, suspectMs: now - (suspectedAt ?? now) };
}

function spreadOf(timesMs: readonly number[]): string {
  const at = (share: number): string => (quantile(timesMs, share) / 1000).toFixed(1);
  return `median ${at(0.5)} s, 90 % ${at(0.9)} s, max ${at(1)} s`;
}

for (const profile of ['lan', 'local', 'wan'] as const) {
  for (const members of [3, 5, 20]) {
    const runs = [];
    for (let seed = 1; seed <= SEEDS; seed += 1) runs.push(await detect(profile, members, seed));
    const whole = spreadOf(runs.map(({ tookMs }) => tookMs));
    const suspect = spreadOf(runs.map(({ suspectMs }) => suspectMs));
    const line = `${profile.padEnd(6)}${String(members).padStart(3)} members: ${whole}; as a suspect: ${suspect}`;
    process.stdout.write(`${line}\n`);
  }
}
