import { printable } from '../../../runtime/index.ts';
import { describeSize, tablesSizeOf } from '../../survey/index.ts';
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
    const size = tablesSizeOf(survey);
    await printResult(context, { ...diagnosis, groups: survey.groups, size }, [
      `${name}: ${summary}`,
      ...findings.map(({ problem }) => `  ${problem}`),
      ...keys.map((line) => `keys: ${line}`),
    ]);
    // Not on standard output, because scripts compare that with the verdict.
    if (size !== null && size.bytes > 0 && !context.options.isJson)
      context.terminal.tell(printable(`tables: ${describeSize(size)}`));
    return findings.length === 0 ? EXIT.fine : EXIT.problem;
  },
};
