import { globSync, readFileSync } from 'node:fs';

/*
 * Ties statements to their tests. A statement has a tag such as `flush-3` on its page, and a test names the tags that it
 * shows in a comment above it. `node test/runner/promises.ts` prints the index.
 */

/** The page with the statements of the manual's guarantees. */
export const GUARANTEES = 'test/guarantees.md';
/** All pages with tagged statements. */
export const PAGES: readonly string[] = [
  GUARANTEES,
  'test/security.md',
  'docs/internals/algorithms.md',
];

export interface Statement {
  readonly tag: string;
  readonly text: string;
}

export interface TaggedTest {
  readonly tags: readonly string[];
  readonly path: string;
  /** An ellipsis stands for a placeholder of a template. */
  readonly name: string;
  readonly isSlow: boolean;
}

const ITEM = /^- `(?<tag>[a-z-]+-\d+)` (?<text>.*(?:\n {2}.*)*)/gm;
const ROW = /^\| (?<text>[^|]+?) +\|.*\| `(?<tag>[a-z-]+-\d+)` +\|$/gm;
/** The comment, what calls the test, and the first string that follows. */
const TAGGED = /^ *\/\/ @shows (.+)\r?\n([^'"`]*)(['"`])((?:\$\{[^}]+\}|.)+?)\3/gm;

/** The tagged items of a page's lists, and the tagged rows of its tables. */
export function statementsOf(page: string): Statement[] {
  const lines = page.replaceAll('\r\n', '\n');
  return [...lines.matchAll(ITEM), ...lines.matchAll(ROW)].map(({ groups = {} }) => ({
    tag: groups['tag'] ?? '',
    text: (groups['text'] ?? '').replaceAll(/\n +/g, ' '),
  }));
}

export function readStatements(page: string): Statement[] {
  return statementsOf(readFileSync(page, 'utf8'));
}

export function taggedTestsOf(path: string, source: string): TaggedTest[] {
  return Array.from(source.matchAll(TAGGED), ([, tags = '', call = '', , name = '']) => ({
    tags: tags.trim().split(' '),
    path,
    name: name.replaceAll(/\$\{[^}]+\}/g, '…'),
    isSlow: /\b(?:slow|fullOnly)\(/.test(call),
  }));
}

export function readTaggedTests(): TaggedTest[] {
  return globSync('test/**/*.test.ts', { exclude: ['**/node_modules'] })
    .sort()
    .flatMap((path) => taggedTestsOf(path, readFileSync(path, 'utf8')));
}

export function testsOf({ tag }: Statement, tests: readonly TaggedTest[]): TaggedTest[] {
  return tests.filter(({ tags }) => tags.includes(tag));
}

/** The statements for which none of their tests is among those that have passed. */
export function unshown(
  statements: readonly Statement[],
  tests: readonly TaggedTest[],
  passed: readonly string[],
): Statement[] {
  const hasPassed = ({ name }: TaggedTest): boolean => {
    const pattern = new RegExp(`^${name.split('…').map(RegExp.escape).join('.*')}$`);
    return passed.some((each) => pattern.test(each));
  };
  return statements.filter((statement) => !testsOf(statement, tests).some(hasPassed));
}

if (import.meta.main) {
  const tests = readTaggedTests();
  for (const statement of PAGES.flatMap(readStatements)) {
    console.log(`${statement.tag}: ${statement.text}`);
    for (const { path, name } of testsOf(statement, tests)) console.log(`    ${path}: ${name}`);
  }
}
