import { counted, named } from '../../survey/index.ts';
import type { Command } from '../command.ts';
import type { OwnInstance } from '../maintenance.ts';
import { instanceLines, switchMember } from '../maintenance.ts';
import { printResult } from '../output.ts';

/** `networkdb drain`: takes a member out of service. */
export const drain: Command = {
  summary: 'takes a member out of service, and lets it run on',
  words: 'MEMBER',
  wordCount: [1, 1],
  details: `The member withdraws its instances, and gives its keys, tasks and calls to others.
The command ends when new requests have stopped coming. The drain lasts until networkdb resume, or a restart.`,
  run: async (context) => {
    const result = await switchMember(context, 'drain');
    const { name, hasChanged, instances, missing } = result;
    const doubt =
      missing.length === 0
        ? ''
        : `; not confirmed by ${named(missing)}, which may still send it requests`;
    await printResult(context, result, [
      `${name} ${hasChanged ? 'is drained' : 'was drained already'}${doubt}`,
      ...instances.flatMap(linesOf),
    ]);
    return context.clusterView.exitCode(missing.length === 0);
  },
};

function linesOf(instance: OwnInstance): string[] {
  const { listed, isFailing } = instance;
  const rest =
    listed === 0
      ? 'that was its last instance, or no other is healthy'
      : `${counted(listed, 'instance is', 'instances are')} left`;
  const failing =
    "    this instance's check fails: after a resume, it gets no requests until that passes";
  return [...instanceLines(instance, rest), ...(isFailing ? [failing] : [])];
}
