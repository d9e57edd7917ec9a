import type { Command } from '../../testkit/report/command.ts';
import { numberOf } from '../../testkit/report/command.ts';
import { Progress } from '../../testkit/report/progress.ts';
import type { RotationOutcome } from '../rotations/play.ts';
import { playRotations } from '../rotations/play.ts';
import { playRules } from '../rotations/rules.ts';

/** Rotates one cluster's key repeatedly while members pause, join and crash. */
export const rotations: Command = {
  name: 'rotations',
  summary: 'checks that key rotation loses no member or write during pauses, joins and crashes',
  help: `  --members N     members of the cluster, default 100
  --rotations N   consecutive rotations, default 1000
  --loss RATE     fraction of packets lost, default 0.2
  --seed N        random seed, default 1
  --rules N       instead, play N runs of random key events and check the rules of docs/internals/keys.md

Ctrl-C stops after the current rotation and prints the report.
`,
  options: {
    members: { type: 'string' },
    rotations: { type: 'string' },
    loss: { type: 'string' },
    seed: { type: 'string' },
    rules: { type: 'string' },
  },
  run: async (values) => {
    const play = {
      members: numberOf(values, 'members', 100, { min: 3, max: 1000 }),
      rotations: numberOf(values, 'rotations', 1000, { min: 1, max: 100_000 }),
      lossRate: numberOf(values, 'loss', 0.2, { min: 0, max: 0.5, isWhole: false }),
      seed: numberOf(values, 'seed', 1, { min: 0, max: 1_000_000 }),
    };
    if (values['rules'] !== undefined) {
      return checkRules(numberOf(values, 'rules', 1, { min: 1, max: 100_000 }), play);
    }
    const progress = new Progress(process.stderr, play.rotations);
    let isWanted = true;
    process.once('SIGINT', () => (isWanted = false));
    const outcome = await playRotations(play, (rotation) => {
      progress.add(1, `rotation ${rotation}`);
      return isWanted;
    });
    progress.clear();
    process.stdout.write(reportOf(outcome));
    return outcome.problems.length === 0 ? 0 : 1;
  },
};

async function checkRules(runs: number, play: { seed: number; lossRate: number }): Promise<number> {
  let [failed, datagrams] = [0, 0];
  for (let seed = play.seed; seed < play.seed + runs; seed += 1) {
    const outcome = await playRules({ seed, lossRate: play.lossRate, events: EVENTS });
    datagrams += outcome.datagrams;
    if (outcome.problems.length === 0) continue;
    failed += 1;
    process.stdout.write(
      `seed ${seed}, after ${outcome.events.join(' ')}: ${outcome.problems.join('; ')}\n`,
    );
  }
  process.stdout.write(
    `${runs} runs of ${EVENTS} events, ${datagrams} key datagrams read, ${failed} failed\n`,
  );
  return failed === 0 ? 0 : 1;
}

const EVENTS = 10;

function reportOf(outcome: RotationOutcome): string {
  const { crashes, joins, problems, sleeps, tookMs, virtualMs, writes, wrongDeaths } = outcome;
  const at = (share: number): string => {
    return ((tookMs[Math.floor(tookMs.length * share)] ?? 0) / 1000).toFixed(1);
  };
  const lines = [
    `${outcome.rotations} rotations in ${(virtualMs / 3_600_000).toFixed(1)} virtual hours, ${writes} writes`,
    `${crashes} initiators crashed, ${sleeps} members paused, ${joins} joined with the configured key`,
    `a rotation took ${at(0.5)} s (median), ${at(0.95)} s (95 %)`,
    `running members wrongly declared dead: ${wrongDeaths}`,
    problems.length === 0 ? 'no member and no write was lost' : problems.join('\n'),
  ];
  return `${lines.join('\n')}\n`;
}
