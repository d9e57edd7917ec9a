import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

import type { Mutant } from './mutants.ts';
import { compiled, withSwitches } from './mutants.ts';

const BUILD = '.test-dist';
const FOLDERS = ['src', 'test', 'testkit', 'sim', 'benchmarks', 'examples'];

/**
 * Copies the compiled project, with a switch at each rule. The real build is never touched, and the copy is removed when
 * this process ends.
 *
 * @param mutants - their positions in this list are the numbers of the switches
 * @param texts - the source files, by path
 * @returns the folder of the copy
 */
export function copyWithSwitches(
  mutants: readonly Mutant[],
  texts: ReadonlyMap<string, string>,
): string {
  const home = resolve(BUILD, `mutants-${process.pid}`);
  const urlOf = (name: string): string => pathToFileURL(join(home, 'test', 'mutation', name)).href;
  process.on('exit', () => rmSync(home, { recursive: true, force: true }));
  for (const name of FOLDERS) cpSync(join(BUILD, name), join(home, name), { recursive: true });

  for (const [path, text] of texts) {
    const own = [...mutants.entries()].filter(([, mutant]) => mutant.path === path);
    if (own.length === 0) continue;
    const head = `import { isKept as $isKept } from '${urlOf('switches.js')}';\n`;
    writeFileSync(
      join(home, path.replace(/\.ts$/, '.js')),
      compiled(path, head + withSwitches(text, own)),
    );
  }

  for (const name of readdirSync(join(home, 'test'), { recursive: true, encoding: 'utf8' })) {
    if (!name.endsWith('.js') || name.startsWith('mutation')) continue;
    const path = join(home, 'test', name);
    const text = readFileSync(path, 'utf8');
    writeFileSync(
      path,
      text.replace(/^(import .* from )'node:test'/gm, `$1'${urlOf('declarations.js')}'`),
    );
  }
  return home;
}
