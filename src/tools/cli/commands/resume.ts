import { named } from '../../survey/index.ts';
import type { Command } from '../command.ts';
import { instanceLines, switchMember } from '../maintenance.ts';
import { printResult } from '../output.ts';

/** `networkdb resume`: ends an operator's drain. */
export const resume: Command = {
  summary: 'puts a drained member back into service',
  words: 'MEMBER',
  wordCount: [1, 1],
  details: 'It undoes networkdb drain, but not a stop, nor a drain that the program has begun.',
  run: async (context) => {
    const result = await switchMember(context, 'resume');
    const { name, hasChanged, instances, missing } = result;
    const doubt = missing.length === 0 ? '' : `; not confirmed by ${named(missing)}`;
    const outcome = instances.every(({ state }) => state === 'listed')
      ? 'takes work again'
      : 'is no longer drained';
    await printResult(context, result, [
      `${name} ${hasChanged ? outcome : 'was not drained'}${doubt}`,
      ...instances.flatMap((one) =>
        instanceLines(
          one,
          hasChanged && one.isFailing
            ? `${one.state}, so it gets no requests until its check passes`
            : one.state,
        ),
      ),
    ]);
    return context.clusterView.exitCode(missing.length === 0);
  },
};
