import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import type { TestContext } from 'node:test';

/**
 * Creates a user project with the compiled sources installed as `networkdb`, and fakes for packages
 * that are too heavy to install in a test.
 *
 * @param example - folder of the example that is copied into it
 * @param files - text of further files by path, `node_modules/express/index.js` for instance
 * @returns its path; it is removed after the test
 */
export function projectWith(
  t: TestContext,
  example: string,
  files: Readonly<Record<string, string>>,
): string {
  const folder = mkdtempSync(join(tmpdir(), 'networkdb-example-'));
  t.after(() => {
    rmSync(folder, { recursive: true, force: true });
  });
  const installed = join(folder, 'node_modules', 'networkdb');
  mkdirSync(installed, { recursive: true });
  cpSync('package.json', join(installed, 'package.json'));
  symlinkSync(resolve('.test-dist/src'), join(installed, 'dist'));
  cpSync(join('examples', example), folder, { recursive: true });
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return folder;
}
