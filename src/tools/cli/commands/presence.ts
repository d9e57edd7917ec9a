import type { Value } from '../../../networkdb/index.ts';
import { answeredOf, countTables, field, queryNotes } from '../../survey/index.ts';
import type { Column } from '../columns.ts';
import type { Command, CommandContext } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { askEntries, findOnNetwork, valueShown } from '../holders.ts';
import { printRows, tellNotes } from '../output.ts';
import { Spool } from '../spool.ts';

/** `networkdb presence`: the topics, or who is present in one. */
export const presence: Command = {
  summary: 'lists presence topics, or the users in one',
  words: '[NETWORK [TOPIC]]',
  wordCount: [0, 2],
  details: 'The count of a topic includes users who left within its grace period.',
  run: (context) => {
    const [network, topic] = context.options.words;
    return network === undefined || topic === undefined
      ? listTopics(context, network)
      : listUsers(context, network, topic);
  },
};

async function listTopics(context: CommandContext, only: string | undefined): Promise<number> {
  const { client } = await context.session();
  const survey = await context.clusterView.survey(
    'each counts its own users, and the highest count is shown',
  );
  tellNotes(context.terminal, queryNotes(survey.members));
  if (answeredOf(survey).length === 0)
    throw new Failure(EXIT.noAnswer, 'no member answers queries');
  const { rows, failures } = await countTables(client, answeredOf(survey));
  tellNotes(context.terminal, failures.slice(0, 1));
  const topics = rows.flatMap(({ network, table, entries }) =>
    table?.startsWith(PREFIX) === true && (only ?? network) === network
      ? [{ network, topic: table.slice(PREFIX.length), entries }]
      : [],
  );
  await printRows(
    context,
    { name: 'topics', columns: TOPICS, ifNone: 'no topic is in use' },
    topics,
  );
  return EXIT.fine;
}

async function listUsers(context: CommandContext, network: string, topic: string): Promise<number> {
  const session = await context.session();
  const holder = await findOnNetwork(session, network, PREFIX + topic);
  await context.clusterView.readsFrom(holder);
  const users = new Spool<User>(context.terminal);
  const about = { network, table: PREFIX + topic, isWhole: true };
  for await (const { key, owner, value } of askEntries(session, holder, about)) {
    const [id, state] = [idIn(key), stateIn(value)];
    if (id !== null && state !== null) users.add({ id, member: field.text(owner), state });
  }
  await printRows(context, { name: 'users', columns: USERS, ifNone: 'nobody is present' }, users);
  users.close();
  return EXIT.fine;
}

/** A key is `[id, number, member]`. */
function idIn(key: unknown): string | null {
  try {
    const [id] = JSON.parse(String(key)) as unknown[];
    return typeof id === 'string' ? id : null;
  } catch {
    return null;
  }
}

/** A value is the byte 1 and the state, or empty once the user has left. */
function stateIn(value: unknown): Value | null {
  if (typeof value === 'string') return value.startsWith('\u0001') ? value.slice(1) : null;
  const { hex } = (value ?? {}) as { hex?: unknown };
  return typeof hex === 'string' && hex.startsWith('01') ? { hex: hex.slice(2) } : null;
}

interface User {
  readonly id: string;
  readonly member: string;
  readonly state: Value;
}

const USERS: readonly Column<User>[] = [
  { title: 'ID', cell: ({ id }) => id },
  { title: 'MEMBER', cell: ({ member }) => member },
  { title: 'STATE', cell: ({ state }) => valueShown(state) },
];
const TOPICS: readonly Column<{ network: string; topic: string; entries: number }>[] = [
  { title: 'NETWORK', cell: ({ network }) => network },
  { title: 'TOPIC', cell: ({ topic }) => topic },
  { title: 'ENTRIES', cell: ({ entries }) => entries, isNumber: true },
];
const PREFIX = 'presence:';
