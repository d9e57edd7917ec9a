import { printable } from '../../runtime/index.ts';
import { answeredOf, counted, countTables, queryNotes } from '../../survey/index.ts';
import { Actor, surveyToAct } from '../actors.ts';
import type { Command } from '../command.ts';
import { entryLine, FIRST_LINE, LAST_LINE } from '../export-format.ts';
import { EXIT, Failure } from '../failure.ts';
import { tellNotes } from '../output.ts';

/** `networkdb export`: prints a backup of the lasting tables. */
export const exportTables: Command = {
  summary: 'prints a backup of lasting tables, as JSON Lines',
  words: '[NETWORK [TABLE]]',
  wordCount: [0, 2],
  details:
    'Each table is one snapshot from one member. Progress goes to standard error.\nExample: networkdb export > backup.jsonl',
  run: async ({ session, sight, options, terminal }) => {
    const cluster = await session();
    const survey = await surveyToAct(sight);
    const [only, onlyTable] = options.words;
    const answered = answeredOf(survey);
    tellNotes(terminal, queryNotes(survey.members));
    if (answered.length === 0) throw new Failure(EXIT.noAnswer, 'no member answers queries');
    const all = answered.flatMap(({ status }) => status.networks.map(({ network }) => network));
    const networks = only === undefined ? [...new Set(all)].sort() : [only];
    const tables: { actor: Actor; table: string }[] = [];
    for (const actor of networks.map((network) => new Actor(cluster, survey, network))) {
      const { rows, failures } = await countTables(cluster.client, [actor.member]);
      if (failures[0] !== undefined) throw new Failure(EXIT.noAnswer, failures[0]);
      for (const { network, table, isLasting } of rows) {
        const isWanted = network === actor.network && (onlyTable ?? table) === table;
        if (isWanted && table !== null && isLasting === true) tables.push({ actor, table });
      }
    }
    // A member that has started alone has no tables, and its export must not pass for a backup.
    if (tables.length === 0) {
      const which = onlyTable === undefined ? '' : ` ${JSON.stringify(onlyTable)}`;
      throw new Failure(EXIT.problem, `there is no lasting table${which} with entries`);
    }
    await terminal.write(FIRST_LINE);
    for (const { actor, table } of tables) {
      const { network } = actor;
      const progress = (count: number, end: string): void =>
        terminal.tell(
          printable(`${network}/${table}: ${counted(count, 'entry', 'entries')}${end}`),
        );
      let [text, count] = ['', 0];
      for await (const entry of actor.entries(table)) {
        text += entryLine({ network, ...entry });
        count += 1;
        if (count % PROGRESS_ENTRIES === 0) progress(count, ' so far');
        if (text.length < WRITE_LENGTH) continue;
        await terminal.write(text);
        text = '';
      }
      await terminal.write(text);
      progress(count, ` from ${actor.member.name}`);
    }
    await terminal.write(LAST_LINE);
    return survey.groups.length > 1 ? EXIT.problem : EXIT.fine;
  },
};

const PROGRESS_ENTRIES = 50_000;
const WRITE_LENGTH = 65_536;
