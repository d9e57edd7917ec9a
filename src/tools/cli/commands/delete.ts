import { Actor, ONE_GROUP } from '../actors.ts';
import { changeEntry } from '../change-entry.ts';
import type { Command } from '../command.ts';

/** `networkdb delete`: deletes one lasting entry. */
export const deleteEntry: Command = {
  summary: 'deletes an entry of a lasting table',
  words: 'NETWORK TABLE KEY',
  wordCount: [3, 3],
  run: async (context) => {
    const [network = '', table = '', key = ''] = context.options.words;
    const cluster = await context.session();
    const actor = new Actor(
      cluster,
      await context.clusterView.surveyOf(network, ONE_GROUP),
      network,
    );
    return changeEntry(context, actor, { table, key, value: null });
  },
};
