import type { Command } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { askEntries, findOnNetwork, valueShown } from '../holders.ts';
import { printJson, writeAll } from '../output.ts';
import type { Column } from '../columns.ts';
import { tableLines } from '../columns.ts';
import { Spool } from '../spool.ts';

/** `networkdb get`: one value, or all entries of a table. */
export const get: Command = {
  summary: 'prints the value of a key, or the entries of a table',
  words: 'NETWORK TABLE [KEY]',
  wordCount: [2, 3],
  flags: { prefix: 'TEXT: prints only the entries whose keys start with this' },
  run: async (context) => {
    const { options, terminal } = context;
    const [network = '', table = '', key] = options.words;
    const { prefix } = options.flags;
    if (key !== undefined && prefix !== undefined)
      throw new Failure(EXIT.usage, 'give a key or --prefix, not both');
    const session = await context.session();
    const holder = await findOnNetwork(session, network, table, true).catch(
      async (error: unknown) => {
        // Its notes tell silent holders from a misspelt name.
        await context.clusterView.surveyOf(network).catch(() => null);
        throw error;
      },
    );
    await context.clusterView.readsFrom(holder);
    const rows = new Spool<Entry>(terminal);
    let entries = 0;
    // A member counts only whole tables, so it could not say how many matches of a prefix its limit has cut off.
    const about = {
      network,
      table,
      key,
      withKept: true,
      ...(prefix !== undefined && { prefix, isWhole: true }),
    };
    for await (const line of askEntries(session, holder, about)) {
      if (typeof line.key === 'string') rows.add(line as unknown as Entry);
      else if (key === undefined && prefix === undefined) entries = Number(line.entries);
    }
    if (rows.length === 0) {
      const entry =
        prefix === undefined ? 'entry' : `key with the prefix ${JSON.stringify(prefix)}`;
      const what = key === undefined ? entry : `key ${JSON.stringify(key)}`;
      const where = `${what} in the table ${JSON.stringify(table)}`;
      const text = holder.isJoining
        ? `no member with a copy answers, so it is unknown whether there is any ${where}`
        : `there is no ${where}`;
      throw new Failure(EXIT.problem, text);
    }
    const omitted = entries - rows.length;
    if (options.isJson) {
      await printJson(context, { network, table, entries: rows, ...(omitted > 0 && { omitted }) });
    } else if (key === undefined) await writeAll(terminal, tableLines(COLUMNS, rows, terminal));
    else {
      const value = valueShown([...rows][0]?.value);
      // A pipe gets the exact text. On a terminal, control characters must not move the cursor.
      const isShown = terminal.columns !== null;
      await terminal.write(`${isShown ? value.replace(CONTROLS, '\uFFFD') : value}\n`);
    }
    rows.close();
    if (omitted > 0)
      terminal.tell(
        `note: ${omitted} more entries are not shown; networkdb export prints all of a lasting table`,
      );
    return EXIT.fine;
  },
};

interface Entry {
  readonly key: string;
  readonly owner: string;
  readonly value: unknown;
}

const COLUMNS: readonly Column<Entry>[] = [
  { title: 'KEY', cell: ({ key }) => key },
  { title: 'WRITTEN BY', cell: ({ owner }) => owner },
  { title: 'VALUE', cell: ({ value }) => valueShown(value) },
];

/** Control characters other than newline and tab. */
const CONTROLS = /(?![\n\t])\p{C}/gu;
