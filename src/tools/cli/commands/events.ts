import { printable } from '../../../runtime/index.ts';
import { nodeWallClock } from '../../../runtime/node/index.ts';
import type { ClusterEvent } from '../../survey/index.ts';
import { answeredOf, pauseAfter, queryNotes, Timeline } from '../../survey/index.ts';
import type { Command } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { dateText, jsonText, tellNotes } from '../output.ts';
import { retryThroughRestart } from '../retry.ts';

/** `networkdb events`: what happened, as all members saw it. */
export const events: Command = {
  summary: 'prints the joins, failures, changes and warnings of all members',
  details:
    'Each member remembers its latest 100 events of members, 200 changes and 32 warnings. With --json, each line is one event.',
  flags: { follow: 'keep printing new events' },
  run: async ({ session, clusterView, options, terminal }) => {
    const { client } = await session();
    const timeline = new Timeline(client);
    const origin = nodeWallClock() - client.now();
    const lineOf = ({ at, kind, text, by }: ClusterEvent): string => {
      const time = dateText(origin + at);
      if (options.isJson) return jsonText(clusterView.marked({ time, kind, text, by }));
      const witness = by.length === 1 ? by.join() : `${by.length} members`;
      return printable(`${time ?? ''}  ${kind.padEnd(7)}  ${text}  (${witness})`);
    };
    let survey = await clusterView.survey();
    tellNotes(terminal, queryNotes(survey.members));
    if (answeredOf(survey).length === 0)
      throw new Failure(EXIT.noAnswer, 'no member answers queries');
    for (;;) {
      const fresh = await timeline.update(answeredOf(survey));
      await terminal.write(fresh.map((event) => `${lineOf(event)}\n`).join(''));
      if (options.flags.follow !== true) return EXIT.fine;
      await client.pause(pauseAfter(survey));
      survey = await retryThroughRestart(client, () => clusterView.survey());
    }
  },
};
