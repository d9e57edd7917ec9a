import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/* Collects the warnings of the programs that `released-behaviour.ts` runs, and compares them with the release's own. */

/** The codes of the warnings that each program raised. */
export type WarningCodes = Readonly<Record<string, readonly string[]>>;

interface Raised {
  readonly program: string;
  readonly code: string;
  readonly text: string;
}

/** The tests kill and replace replicas on a busy machine, so these come and go from run to run. */
export const DEPEND_ON_TIMING = [
  'WARN_JOINING',
  'WARN_JOIN_PARTIAL',
  'WARN_LASTING_LOST',
  'WARN_MEMBER_BEHIND',
  'WARN_NO_LINK',
  'WARN_ONE_COPY',
  'WARN_SYNC_INCOMPLETE',
  'WARN_UDP_BLOCKED',
  'WARN_PATH_MTU',
];

/** The name under which a build counts a warning. It stands in `warn(code, text)`, whose parameters the bundler renames. */
const COUNTING = /`warnings\.\$\{\s*[\w$]+\s*\}`/;

/** Makes a copy of the build append each warning to a file, whatever logger, listener or bundler a program has. */
export function recordWarnings(dist: string, file: string): void {
  writeFileSync(file, '');
  const line = `JSON.stringify({ folder: process.cwd(), code: arguments[0], text: arguments[1] }) + '\\n'`;
  // A program under Node's permission model may not write the file.
  const append = `try { process.getBuiltinModule('node:fs').appendFileSync(${JSON.stringify(file)}, ${line}); } catch {}`;
  const scripts = readdirSync(dist, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.js'))
    .map((name) => join(dist, name));
  const path = scripts.find((each) => COUNTING.test(readFileSync(each, 'utf8')));
  assert.ok(path !== undefined, `no file in ${dist} matches ${COUNTING}`);
  writeFileSync(
    path,
    readFileSync(path, 'utf8').replace(COUNTING, (found) => `((() => { ${append} })(), ${found})`),
  );
}

/** Reads what {@link recordWarnings} has written. An application is known by its temporary folder. */
export function readWarnings(file: string): Raised[] {
  const lines = readFileSync(file, 'utf8').split('\n').slice(0, -1);
  assert.notEqual(lines.length, 0, 'no warning was recorded, although some tests provoke one');
  return lines
    .map((line) => {
      const { folder, code, text } = JSON.parse(line) as Raised & { folder: string };
      const isApplication = !folder.startsWith(process.cwd());
      const name = /.*networkdb-([\w-]+)-\w{6}\b/.exec(folder)?.[1];
      return { program: (isApplication ? name : undefined) ?? 'manual', code, text };
    })
    .filter(({ code }) => !DEPEND_ON_TIMING.includes(code));
}

export function codesOf(raised: readonly Raised[]): WarningCodes {
  const distinct = (words: string[]): string[] => [...new Set(words)].sort();
  const of = (name: string): string[] =>
    distinct(raised.filter(({ program }) => program === name).map(({ code }) => code));
  return Object.fromEntries(
    distinct(raised.map(({ program }) => program)).map((name) => [name, of(name)]),
  );
}

/** A failure for each code that a program did not raise on its own release. */
export function newWarnings(raised: readonly Raised[], released: WarningCodes): string[] {
  const added = raised.filter(({ program, code }) => released[program]?.includes(code) !== true);
  const texts = new Map(
    added.map(({ program, code, text }) => [`${program} now raises ${code}`, text]),
  );
  return [...texts].map(([name, text]) => `${name}\n${text}`);
}
