import type { Command } from '../command.ts';
import { examine } from '../examine.ts';
import { EXIT } from '../failure.ts';
import { printResult } from '../output.ts';

/** `networkdb status`: the verdict, and one line for each problem. */
export const status: Command = {
  summary: 'says whether the cluster is healthy, and if not, what is wrong',
  details:
    'The verdict is OK, UNKNOWN, DEGRADED, CUT OFF or SPLIT.\nnetworkdb doctor adds a fix to each problem.',
  run: async (context) => {
    const { survey, ...diagnosis } = await examine(context);
    const { name, summary, findings, keys } = diagnosis;
    await printResult(context, { ...diagnosis, groups: survey.groups }, [
      `${name}: ${summary}`,
      ...findings.map(({ problem }) => `  ${problem}`),
      ...keys.map((line) => `keys: ${line}`),
    ]);
    return findings.length === 0 ? EXIT.fine : EXIT.problem;
  },
};
