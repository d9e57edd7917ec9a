import { isMember } from '../../src/memberlist/members/member.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';

/*
 * Measures the time until all members declare a crashed member dead. Virtual time, 1 ms links, eight seeds.
 *
 *   npm run --silent compile && node .test-dist/benchmarks/memberlist/detection.js
 */

const SEEDS = 8;

async function detectionMs(
  profile: 'lan' | 'local' | 'wan',
  members: number,
  seed: number,
): Promise<number> {
  const cluster = new MemberCluster({ seed });
  const nodes = await cluster.spawnJoined(members, { profile });
  cluster.runFor(3000 + seed * 370);
  const [victim, ...others] = nodes.reverse();
  if (victim === undefined) throw new Error('a cluster needs members');
  victim.runtime.crash();
  const crashedAt = cluster.clock.now();
  const { name } = victim.member;
  cluster.runUntil(
    () => others.every(({ member }) => !isMember({ state: member.member(name)?.state ?? 'dead' })),
    600_000,
  );
  const tookMs = cluster.clock.now() - crashedAt;
  await cluster.close();
  return tookMs;
}

for (const profile of ['lan', 'local', 'wan'] as const) {
  for (const members of [3, 5, 20]) {
    const times: number[] = [];
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      times.push(await detectionMs(profile, members, seed));
    }
    times.sort((a, b) => a - b);
    const seconds = times.map((ms) => (ms / 1000).toFixed(1));
    const median = seconds[SEEDS / 2] ?? '';
    const line = `${profile.padEnd(6)}${String(members).padStart(3)} members: median ${median} s, max ${seconds.at(-1) ?? ''} s`;
    process.stdout.write(`${line}\n`);
  }
}
