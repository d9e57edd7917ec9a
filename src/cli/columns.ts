import type { Terminal } from '../runtime/index.ts';
import { printable } from '../runtime/index.ts';

/** One column of a table. */
export interface Column<Row> {
  readonly title: string;
  /** The text of a cell; null if unknown. */
  readonly cell: (row: Row) => string | number | null;
  readonly isNumber?: boolean;
  /** Whether a cell needs attention. */
  readonly isBad?: (row: Row) => boolean;
}

/**
 * Formats rows as a table with escaped cells. If the terminal is too narrow, truncates long cells
 * and drops the last columns.
 */
export function tableText<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  { columns: width, hasColour }: Pick<Terminal, 'columns' | 'hasColour'>,
): string {
  const cells = rows.map((row) => columns.map(({ cell }) => printable(String(cell(row) ?? '-'))));
  const widths = columns.map(({ title }, at) =>
    Math.max(title.length, ...cells.map((row) => lengthOf(row[at] ?? ''))),
  );
  if (width !== null) narrow(widths, width);
  const lineOf = (texts: readonly string[], row: Row | null): string => {
    const shown = widths.map((space, at) => {
      const column = columns[at] as Column<Row>;
      const text = cut(texts[at] ?? '', space);
      const blanks = ' '.repeat(space - lengthOf(text));
      const isMarked = hasColour && row !== null && column.isBad?.(row) === true;
      const marked = isMarked ? `${RED}${text}${PLAIN}` : text;
      return column.isNumber === true ? blanks + marked : marked + blanks;
    });
    return shown.join(GAP).trimEnd();
  };
  const head = lineOf(
    columns.map(({ title }) => title),
    null,
  );
  const lines = rows.map((row, at) => lineOf(cells[at] ?? [], row));
  return `${[head, ...lines].join('\n')}\n`;
}

/** Fits the widths into a line: truncates long cells, drops the last columns, then truncates further. */
function narrow(widths: number[], width: number): void {
  const excess = (): number =>
    widths.reduce((sum, each) => sum + each, (widths.length - 1) * GAP.length) - width;
  const cutWidest = (least: number): void => {
    for (;;) {
      const widest = Math.max(...widths);
      if (excess() <= 0 || widest <= least) return;
      widths[widths.indexOf(widest)] = Math.max(least, widest - excess());
    }
  };
  cutWidest(LONG_TEXT);
  while (excess() > 0 && widths.length > 2) widths.pop();
  cutWidest(1);
}

function cut(text: string, space: number): string {
  return lengthOf(text) <= space
    ? text
    : `${Array.from(text)
        .slice(0, space - 1)
        .join('')}…`;
}

function lengthOf(text: string): number {
  return Array.from(text).length;
}

const GAP = '  ';
/** Room for a name, or for an address and its port. */
const LONG_TEXT = 22;
const RED = '\u001b[31m';
const PLAIN = '\u001b[0m';
