/**
 * An experiment's report: tables that compare our results with the peer's and with the aim. The same object is
 * rendered as text or JSON.
 */

/** A table cell. Null is empty. */
export type Cell = string | number | null;

/** Rows of figures. */
export interface ReportTable {
  readonly title: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly Cell[])[];
  /** Notes printed below the table. */
  readonly notes?: readonly string[];
}

/** A target and our result for it. */
export interface Aim {
  readonly what: string;
  readonly ours: Cell;
  readonly peer: Cell;
  readonly aim: string;
  /** Null when this run is too small to say. */
  readonly isMet: boolean | null;
}

/** Whether an aim is met. A miss counts at any sample size, but a pass needs enough runs and is null otherwise. */
export function verdict(isGood: boolean, isEnough: boolean): boolean | null {
  if (!isGood) return false;
  return isEnough ? true : null;
}

/** The results of one command. */
export interface Report {
  readonly tables: readonly ReportTable[];
  readonly aims: readonly Aim[];
}

/** The report as text for a terminal or a Markdown page. */
export function reportText(report: Report): string {
  const aims: ReportTable = {
    title: 'Aims',
    columns: ['what', 'ours', 'peer', 'aim', 'met'],
    rows: report.aims.map(({ what, ours, peer, aim, isMet }) => {
      return [what, ours, peer, aim, isMet === null ? 'run too small' : isMet ? 'yes' : 'no'];
    }),
  };
  return [...report.tables, ...(report.aims.length > 0 ? [aims] : [])].map(tableText).join('\n');
}

/** One table, aligned. */
export function tableText({ title, columns, rows, notes = [] }: ReportTable): string {
  const texts = [columns, ...rows.map((row) => row.map(cellText))].map((row) =>
    row.map((text) => text.replaceAll('|', '\\|')),
  );
  const widths = columns.map((_, at) => Math.max(...texts.map((row) => (row[at] ?? '').length)));
  const line = (row: readonly string[]): string =>
    `| ${widths.map((width, at) => (row[at] ?? '').padEnd(width)).join(' | ')} |`;
  const rule = `| ${widths.map((width) => '-'.repeat(width)).join(' | ')} |`;
  const [head = [], ...body] = texts;
  const tail = notes.length > 0 ? ['', ...notes] : [];
  return [`## ${title}`, '', line(head), rule, ...body.map(line), ...tail, ''].join('\n');
}

/** Formats a cell, rounding fractions to about three significant digits. */
export function cellText(cell: Cell): string {
  if (cell === null) return '';
  if (typeof cell === 'string') return cell;
  if (!Number.isFinite(cell)) return '-';
  if (Number.isInteger(cell)) return String(cell);
  const size = Math.abs(cell);
  // Small values need significant digits rather than fixed decimals.
  if (size < 1) return String(Number(cell.toPrecision(3)));
  const digits = size >= 100 ? 0 : size >= 10 ? 1 : 2;
  return cell.toFixed(digits);
}
