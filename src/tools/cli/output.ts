import type { Terminal } from '../../runtime/index.ts';
import { printable } from '../../runtime/index.ts';
import { nodeDate } from '../../runtime/node/index.ts';
import type { Survey } from '../survey/index.ts';
import { chooseForPaths, testable } from '../survey/index.ts';
import type { Column } from './columns.ts';
import { tableLines } from './columns.ts';
import type { CommandContext } from './command.ts';
import { Spool } from './spool.ts';

const WRITE_LENGTH = 65_536;

/** Prints a result as JSON if that was asked for, and else as lines of text. */
export async function printResult(
  context: CommandContext,
  result: object,
  lines: readonly string[],
): Promise<void> {
  if (context.options.isJson) await printJson(context, result);
  else await context.terminal.write(`${lines.map(printable).join('\n')}\n`);
}

/** Prints a result as JSON. A field may be a {@link Spool}, which is printed as an array. */
export function printJson(
  { clusterView, terminal }: CommandContext,
  result: object,
): Promise<void> {
  return writeAll(terminal, jsonPieces(clusterView.marked(result)));
}

/** Like `JSON.stringify`, and escapes what a terminal would act on or hide. Members choose their own names. */
export function jsonText(value: unknown, indent?: number): string {
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  const text = JSON.stringify(value, null, indent);
  return text.replace(/(?!\n)[\p{C}\p{Zl}\p{Zp}]/gu, (sign) => sign.replace(/[^]/g, escape));
}

function* jsonPieces(result: object): Generator<string, void> {
  const nested = (value: unknown, blanks: string): string =>
    jsonText(value, 2).replaceAll('\n', `\n${blanks}`);
  let mark = '{';
  for (const [name, value] of Object.entries(result) as [string, unknown][]) {
    if (value === undefined) continue;
    yield `${mark}\n  ${jsonText(name)}: `;
    mark = ',';
    if (!(value instanceof Spool)) {
      yield nested(value, '  ');
      continue;
    }
    let before = '[';
    for (const item of value) {
      yield `${before}\n    ${nested(item, '    ')}`;
      before = ',';
    }
    yield value.length === 0 ? '[]' : '\n  ]';
  }
  yield mark === '{' ? '{}\n' : '\n}\n';
}

/** Writes texts as they are made, no faster than the reader takes them. */
export async function writeAll(terminal: Terminal, texts: Iterable<string>): Promise<void> {
  let waiting = '';
  for (const text of texts) {
    waiting += text;
    if (waiting.length < WRITE_LENGTH) continue;
    await terminal.write(waiting);
    waiting = '';
  }
  if (waiting !== '') await terminal.write(waiting);
}

/** Prints rows as JSON under `name`, or as a table, or `ifNone` if there are none. */
export async function printRows<Row>(
  context: CommandContext,
  { name, columns, ifNone }: { name: string; columns: readonly Column<Row>[]; ifNone: string },
  rows: readonly Row[] | Spool<Row>,
): Promise<void> {
  const { options, terminal } = context;
  if (options.isJson || rows.length === 0) await printResult(context, { [name]: rows }, [ifNone]);
  else await writeAll(terminal, tableLines(columns, rows, terminal));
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
