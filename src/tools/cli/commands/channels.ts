import { duration } from '../../../runtime/index.ts';
import type { SenderBacklog } from '../../survey/index.ts';
import { answeredOf, backlogsOf, isStuck, queryNotes } from '../../survey/index.ts';
import type { Column } from '../columns.ts';
import type { Command } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { printRows, tellNotes } from '../output.ts';

/** `networkdb channels`: the messages that wait for each receiver. */
export const channels: Command = {
  summary: 'lists the channel messages that wait for each receiver',
  details: 'The exit code is 1 if a message has waited for 5 s or more.',
  run: async (context) => {
    const survey = await context.clusterView.survey();
    tellNotes(context.terminal, queryNotes(survey.members));
    if (answeredOf(survey).length === 0) {
      throw new Failure(EXIT.noAnswer, 'no member reports its channels');
    }
    const rows = backlogsOf(survey);
    await printRows(
      context,
      { name: 'backlogs', columns: COLUMNS, ifNone: 'no message waits' },
      rows,
    );
    return rows.some(isStuck) ? EXIT.problem : EXIT.fine;
  },
};

const COLUMNS: readonly Column<SenderBacklog>[] = [
  { title: 'NETWORK', cell: ({ network }) => network },
  { title: 'CHANNEL', cell: ({ channel }) => channel },
  { title: 'RECEIVER', cell: ({ to }) => to, isBad: isStuck },
  { title: 'SENDER', cell: ({ from }) => from },
  { title: 'KB', cell: ({ queuedBytes }) => Math.ceil(queuedBytes / 1024), isNumber: true },
  { title: 'OLDEST', cell: ({ waitedMs }) => duration(waitedMs), isBad: isStuck },
  { title: 'CAUSE', cell: ({ isHeld }) => (isHeld ? 'slow reader' : null) },
];
