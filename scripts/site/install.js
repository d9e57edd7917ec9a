// Installs the site's generators from their own lockfile, so that `npm ci` does not pay for them.
import { execSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

/** The folder that holds their `node_modules`. */
export const TOOLS = resolve('.scratch', 'site');

const PINNED = 'scripts/site/package';
/** A copy of the lockfile, written once it is installed. */
const INSTALLED = join(TOOLS, 'installed.json');

export function installTools() {
  const lock = readFileSync(join(PINNED, 'package-lock.json'), 'utf8');
  if (existsSync(INSTALLED) && readFileSync(INSTALLED, 'utf8') === lock) return;
  rmSync(TOOLS, { recursive: true, force: true });
  cpSync(PINNED, TOOLS, { recursive: true });
  execSync('npm ci --ignore-scripts --no-audit --no-fund', { cwd: TOOLS, stdio: 'inherit' });
  writeFileSync(INSTALLED, lock);
}

/** Imports an installed package, through a module that Node resolves from {@link TOOLS}. */
export function importTool(name) {
  const door = join(TOOLS, `${name}.js`);
  writeFileSync(door, `export * from '${name}';\n`);
  return import(pathToFileURL(door).href);
}
