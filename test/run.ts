import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, sep } from 'node:path';

/*
 * Runs Node's test runner with an explicit file list. By default it would run every file under `test`,
 * including support code, and its rules vary between versions.
 *
 *   npm test                                   everything but slow tests and those below
 *   npm test -- --all                          slow tests too (test/support/slow.ts)
 *   npm test -- radix simulation/              only files whose path contains one of the words
 *   npm test -- with-etcd                      tests with a real etcd (`apt-get install etcd-server`)
 *   npm test -- --only-pattern 'snapshot'      only tests whose name matches
 *   npm test -- --test-reporter=spec           any other option goes to node
 *
 * The runner starts a process per file, which would spend half the time reloading the same code. So
 * files of a folder share a process through a generated module that imports them. A test must
 * therefore restore any global state that it changes.
 */

const OUT = join('.test-dist', 'test');

/** The folder whose tests only run when a word names it. */
const ON_DEMAND = 'with-etcd';

/** Tests in this folder wait for real members, so each file gets its own process. */
const ALONE = 'e2e';
const SHARED = 'shared';
const FILES_EACH = 15;

/** Returns the compiled test files, sorted, skipping any whose source was deleted. */
function testFiles(words: readonly string[]): string[] {
  const isMeant = (path: string): boolean =>
    words.length === 0 || words.some((word) => join(OUT, path).includes(word));
  const isAsked = (path: string): boolean =>
    !path.split(sep).includes(ON_DEMAND) || words.some((word) => word.includes(ON_DEMAND));
  return readdirSync(OUT, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.test.js'))
    .filter((path) => existsSync(join('test', path.replace(/\.js$/, '.ts'))))
    .filter((path) => isMeant(path) && isAsked(path))
    .sort();
}

/** Groups test files into shared modules. Ungrouped files come first because they mostly wait. */
function together(files: readonly string[]): string[] {
  const folderOf = (path: string): string => path.split(sep).slice(0, -1)[0] ?? 'top';
  const folders = new Set(files.map(folderOf));
  folders.delete(ALONE);
  rmSync(join(OUT, SHARED), { recursive: true, force: true });
  mkdirSync(join(OUT, SHARED));
  const groups = [...folders].flatMap((folder) => {
    const own = files.filter((path) => folderOf(path) === folder);
    const count = Math.ceil(own.length / FILES_EACH);
    return Array.from({ length: count }, (_, at) => {
      const some = own.filter((_path, i) => i % count === at);
      const imports = some.map((path) => `import '../${path.replaceAll(sep, '/')}';\n`);
      const group = join(SHARED, `${folder}-${at + 1}.js`);
      writeFileSync(join(OUT, group), imports.join(''));
      return group;
    });
  });
  return [...files.filter((path) => folderOf(path) === ALONE), ...groups];
}

const options: string[] = [];
const words: string[] = [];
let isAll = false;
const given = process.argv.slice(2);
for (let at = 0; at < given.length; at += 1) {
  const word = given[at] as string;
  if (word === '--only-pattern') {
    at += 1;
    options.push(`--test-name-pattern=${given[at] ?? ''}`);
  } else if (word.startsWith('--only-pattern=')) {
    options.push(word.replace('--only-pattern', '--test-name-pattern'));
  } else if (word === '--all') {
    isAll = true;
  } else if (word.startsWith('-')) {
    options.push(word);
  } else {
    words.push(word);
  }
}

const files = testFiles(words);
if (files.length === 0) {
  console.error(`no test file matches ${words.join(' ')}`);
  process.exitCode = 1;
} else {
  const paths = together(files).map((path) => join(OUT, path));
  const args = ['--test', '--test-concurrency=2', ...options, ...paths];
  const isQuick = !isAll && words.length === 0 && options.length === 0;
  const env = { ...process.env, NETWORKDB_TESTS: isQuick ? 'quick' : 'all' };
  const runner = spawn(process.execPath, args, { stdio: 'inherit', env });
  runner.on('exit', (code) => {
    if (isQuick)
      console.log(
        '# slow tests and those with a real etcd were left out: npm test -- --all, -- with-etcd',
      );
    process.exitCode = code ?? 1;
  });
}
