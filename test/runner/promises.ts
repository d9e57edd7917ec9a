import { readFileSync } from 'node:fs';

/* Reads which tests a page cites for its statements, as `<abbr title="name">file</abbr>`. */

/** A row of a table with a column "shown by". */
export interface Promised {
  readonly row: string;
  readonly shownBy: readonly { readonly file: string; readonly name: string }[];
}

export function promisesOf(text: string): Promised[] {
  const tables = text.split('\n\n').filter((part) => /^\|.*\| shown by +\|\n/.test(part));
  const rows = tables.flatMap((table) => table.trimEnd().split('\n').slice(2));
  return rows.map((row) => {
    const named = row.matchAll(/<abbr title="(.+?)">(\S+?)<\/abbr>/g);
    return { row, shownBy: [...named].map(([, name = '', file = '']) => ({ file, name })) };
  });
}

/** Returns the rows of the index that ties the manual's guarantees to tests. */
export function readGuarantees(): Promised[] {
  return promisesOf(readFileSync('test/guarantees.md', 'utf8').replaceAll('\r\n', '\n'));
}

/** Returns the text of each promise for which no cited test has run. An ellipsis in a name stands for any text. */
export function unshown(promises: readonly Promised[], run: readonly string[]): string[] {
  const hasRun = ({ name }: { readonly name: string }): boolean => {
    const parts = name.split('…').map((part) => part.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&'));
    const pattern = new RegExp(`^${parts.join('.*')}$`);
    return run.some((each) => pattern.test(each));
  };
  return promises
    .filter(({ shownBy }) => !shownBy.some(hasRun))
    .map(({ row }) => row.split('|', 2).join('').trim());
}
