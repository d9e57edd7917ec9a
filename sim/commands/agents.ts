import { playAgents } from '../agents/play.ts';
import type { Command } from '../../testkit/report/command.ts';
import { numberOf } from '../../testkit/report/command.ts';
import { Progress } from '../../testkit/report/progress.ts';

/** Runs agents against gateways with random faults. */
export const agents: Command = {
  name: 'agents',
  summary: 'light clients while gateways are killed, paused, drained and cut off',
  help: `  --seeds N    random runs, default 20
  --from N     first seed, default 1
  --agents N   agents per run, default 100
  --faults N   faults per run, default 10
`,
  options: {
    seeds: { type: 'string' },
    from: { type: 'string' },
    agents: { type: 'string' },
    faults: { type: 'string' },
  },
  run: async (values) => {
    const seeds = numberOf(values, 'seeds', 20, { min: 1, max: 1_000_000 });
    const from = numberOf(values, 'from', 1, { min: 0, max: 1_000_000 });
    const play = {
      agents: numberOf(values, 'agents', 100, { min: 1, max: 10_000 }),
      faults: numberOf(values, 'faults', 10, { min: 1, max: 10_000 }),
    };
    const progress = new Progress(process.stderr, seeds);
    const problems: string[] = [];
    const counts: Record<string, number> = {};
    for (let seed = from; seed < from + seeds; seed += 1) {
      const outcome = await playAgents({ ...play, seed });
      for (const [fault, count] of Object.entries(outcome.faults)) {
        counts[fault] = (counts[fault] ?? 0) + count;
      }
      problems.push(...outcome.problems.map((problem) => `seed ${seed}, ${problem}`));
      progress.add(1, `seed ${seed}`);
    }
    progress.clear();
    const shown = Object.entries(counts).map(([fault, count]) => `${count} × ${fault}`);
    const verdict = problems.length === 0 ? 'all checks passed' : problems.join('\n');
    process.stdout.write(`${seeds} runs: ${shown.join(', ')}\n${verdict}\n`);
    return problems.length === 0 ? 0 : 1;
  },
};
