import { answeredOf, describeRevokedInFiles } from '../../survey/index.ts';
import type { Command } from '../command.ts';
import { examine } from '../examine.ts';
import { EXIT } from '../failure.ts';
import { printResult } from '../output.ts';

/** `networkdb doctor`: what is wrong, and what to do about it. */
export const doctor: Command = {
  summary: 'finds problems in the cluster and suggests a fix for each',
  details: 'Problems that ended in the last ten minutes are listed as cured. They do not count.',
  run: async (context) => {
    const { survey, findings, cured, notes } = await examine(context);
    const members = survey.members.filter(
      ({ state, status }) => state !== 'left' || status !== null,
    );
    // This is normal between two steps of a change of key, so it does not count as a finding.
    const revoked = describeRevokedInFiles(answeredOf(survey));
    const fine = revoked.length === 0 ? 'nothing is wrong' : 'a change of key is unfinished';
    const last = findings.length === 0 ? fine : `${findings.length} found`;
    await printResult(context, { findings, cured, notes: [...notes, ...revoked] }, [
      ...findings.flatMap(({ code, problem, fix }) => [
        `- ${code === 'split' ? 'the cluster is split: ' : ''}${problem}`,
        `  fix: ${fix}`,
      ]),
      ...revoked.flatMap((line) => [
        `keys: ${line}`,
        '  fix: finish the change of key; networkdb keys names the next step',
      ]),
      ...cured.map(({ problem }) => `cured: ${problem}`),
      `${members.length} members, ${answeredOf(survey).length} of them answered queries: ${last}`,
    ]);
    return findings.length === 0 ? EXIT.fine : EXIT.problem;
  },
};
