import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { entryPoints } from './declarations.ts';
import type { Use } from './uses.ts';
import { HELPERS } from './uses.ts';

/** Where the uses are compiled. They can import the packages in its `node_modules`. */
export const HOME = join('.scratch', 'fakes');
const COMPILER = resolve('node_modules', 'typescript-native', 'bin', 'tsc');
export const STRICTNESSES = {
  lax: { strict: false },
  strict: { strict: true, exactOptionalPropertyTypes: true },
};
/** After an error of syntax or configuration, the compiler checks no types. Then this line would pass. */
const WRONG_LINE = 'some<string>() satisfies number;';

/** Compiles uses against the package in a folder. @returns an error for each that fails */
export function errorsOf(
  imports: readonly string[],
  uses: readonly Use[],
  folder: string,
  strictness: object,
): Map<Use, string> {
  const compilerOptions = {
    target: 'es2023',
    lib: ['es2023', 'esnext.disposable'],
    module: 'nodenext',
    types: ['node'],
    ...strictness,
    skipLibCheck: true,
    noEmit: true,
    paths: Object.fromEntries(Array.from(entryPoints(folder), ([path, file]) => [path, [file]])),
  };
  const lines = [...uses.map(({ code }) => code), WRONG_LINE, ...imports];
  mkdirSync(HOME, { recursive: true });
  writeFileSync(join(HOME, 'uses.ts'), lines.join('\n') + HELPERS);
  writeFileSync(join(HOME, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  const { stdout, stderr } = spawnSync(process.execPath, [COMPILER, '--pretty', 'false'], {
    cwd: HOME,
    encoding: 'utf8',
    maxBuffer: Infinity,
  });
  const errors = Array.from(
    stdout.matchAll(/^uses\.ts\((\d+),\d+\): (.*)/gm),
    ([, line, text]) => [Number(line) - 1, text!] as const,
  );
  const output = stdout.slice(-2_000) + stderr;
  assert.equal(errors.pop()?.[0], uses.length, `${folder} could not be checked:\n${output}`);
  return new Map(errors.map(([at, text]) => [uses[at]!, text]));
}
