import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';

/*
 * Finds the test files and puts them into groups. A process per file would spend half the time loading the
 * same code, so files of a folder share a process through a generated module that imports them. A test must
 * therefore restore any global state that it changes.
 */

const OUT = join('.test-dist', 'test');

/** Tests in this folder wait for real members, so each file gets its own process. */
const ALONE = 'e2e';
/** The folders whose groups take longest. They start first, so that no worker ends long after the others. */
const LONGEST = [ALONE, 'networkdb', 'memberlist', 'repo', 'limits', 'cli'];
/** A simulation takes far longer than loading the code, so small groups keep all cores busy. */
const filesEach = (folder: string): number => (folder === 'sim' ? 5 : 30);
/** These folders test the project's own tools and pages, not the library. */
const TOOLING = ['benchmarks', 'mutation', 'repo', 'runner', 'sim'];

/** Test files that run in one process. */
export interface Group {
  readonly name: string;
  /** The module that imports them. */
  readonly module: string;
}

/** Returns the compiled test files whose path has one of the words, sorted, without any whose source was deleted. */
export function testFiles(words: readonly string[]): string[] {
  const isMeant = (path: string): boolean =>
    words.length === 0 || words.some((word) => join(OUT, path).includes(word.replaceAll('/', sep)));
  return readdirSync(OUT, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.test.js'))
    .filter((path) => existsSync(join('test', path.replace(/\.js$/, '.ts'))))
    .filter(isMeant)
    .sort();
}

/** Whether a file tests the project's own tooling. */
export function isTooling(path: string): boolean {
  return TOOLING.includes(folderOf(path));
}

function folderOf(path: string): string {
  return path.split(sep).slice(0, -1)[0] ?? 'top';
}

/** Writes a module for each group into `home`. @returns the groups in the order in which they should start */
export function writeGroups(files: readonly string[], home: string): Group[] {
  mkdirSync(home, { recursive: true });
  const folders = new Set([...LONGEST, ...files.map(folderOf)]);
  return [...folders].flatMap((folder) => {
    const own = files.filter((path) => folderOf(path) === folder);
    const count = folder === ALONE ? own.length : Math.ceil(own.length / filesEach(folder));
    return Array.from({ length: count }, (_, at) => {
      const some = own.filter((_path, i) => i % count === at);
      const imports = [join('runner', 'setup.js'), ...some].map((path) => {
        return `import '${relative(home, join(OUT, path)).replaceAll(sep, '/')}';\n`;
      });
      const module = join(home, `${folder}-${at + 1}.js`);
      writeFileSync(module, imports.join(''));
      const name =
        some.length === 1 ? some.join().replace('.test.js', '') : `${folder} ${at + 1}/${count}`;
      return { name, module };
    });
  });
}
