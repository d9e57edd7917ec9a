import type { UnreadableLine } from '../../networkdb/index.ts';
import type { Survey } from '../survey/index.ts';
import { answeredOf, collect, field, groupBy, mapSome, mayNameKeys } from '../survey/index.ts';
import type { Cluster } from './connect.ts';

/** A setting that reads as absent on some members. */
export interface UnreadableSetting {
  readonly network: string;
  readonly table: string;
  /** Null if the table's keys may be secrets. The problem is then empty. */
  readonly key: string | null;
  readonly problem: string;
  readonly members: readonly string[];
}

/** Asks all members for the settings that their codecs refuse. Members of 1.5 or earlier name none. */
export async function findUnreadable(
  { client }: Cluster,
  survey: Survey,
): Promise<UnreadableSetting[]> {
  const answers = await mapSome(answeredOf(survey), WIDTH, async ({ name, via }) => {
    const lines = await collect(client.ask(via, { ask: 'unreadable' }, ANSWER_MS)).catch(() => []);
    return lines.map((line) => ({ name, line: readLine(line) }));
  });
  const settings = groupBy(answers.flat(), ({ line }) =>
    JSON.stringify([line.network, line.table, line.key]),
  );
  return Array.from(settings.values(), (reports) => {
    const [{ line }] = reports;
    const members = [...new Set(reports.map(({ name }) => name))];
    return { ...line, ...(!mayNameKeys(survey, line) && { key: null, problem: '' }), members };
  });
}

const readLine = field.shape<UnreadableLine>({
  network: field.text,
  table: field.text,
  key: field.text,
  problem: field.text,
});
const WIDTH = 64;
const ANSWER_MS = 3_000;
