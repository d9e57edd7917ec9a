import type { Terminal } from '../runtime/index.ts';
import { printable } from '../runtime/index.ts';
import { nodeDate } from '../runtime/node/index.ts';
import type { Survey } from '../survey/index.ts';
import { chooseForPaths, testable } from '../survey/index.ts';
import type { Column } from './columns.ts';
import { tableText } from './columns.ts';
import type { CommandContext } from './command.ts';

/** Prints a result as JSON if that was asked for, and else as lines of text. */
export async function printResult(
  context: CommandContext,
  result: object,
  lines: readonly string[],
): Promise<void> {
  if (context.options.isJson) await printJson(context, result);
  else await context.terminal.write(`${lines.map(printable).join('\n')}\n`);
}

/** Prints a result as JSON. */
export function printJson({ sight, terminal }: CommandContext, result: object): Promise<void> {
  return terminal.write(`${JSON.stringify(sight.marked(result), null, 2)}\n`);
}

/** Prints rows as JSON under `name`, or as a table, or `ifNone` if there are none. */
export async function printRows<Row>(
  context: CommandContext,
  { name, columns, ifNone }: { name: string; columns: readonly Column<Row>[]; ifNone: string },
  rows: readonly Row[],
): Promise<void> {
  const { options, terminal } = context;
  if (options.isJson || rows.length === 0) await printResult(context, { [name]: rows }, [ifNone]);
  else await terminal.write(tableText(columns, rows, terminal));
}

/** Prints notes to standard error. */
export function tellNotes(terminal: Terminal, notes: readonly string[]): void {
  for (const note of notes) terminal.tell(`note: ${printable(note)}`);
}

/** Says so if the cluster has more members than are probed. */
export function untestedNotes(survey: Survey): string[] {
  const [tested, all] = [chooseForPaths(survey).length, testable(survey).length];
  if (tested === all) return [];
  return [`tested ${tested} of ${all} members; to test others: networkdb reach MEMBER ...`];
}

/** Milliseconds since 1970 as `2030-01-31T12:00:00Z`; null if that is no date. */
export function dateText(ms: number | null): string | null {
  const date = ms === null ? null : nodeDate(ms);
  return date?.toISOString().replace(/\.\d+Z$/, 'Z') ?? null;
}
