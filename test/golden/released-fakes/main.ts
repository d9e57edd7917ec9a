import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import type { Release } from '../../../testkit/released.ts';
import { releaseFolder, RELEASES } from '../../../testkit/released.ts';
import { Declarations, entryPoints } from './declarations.ts';
import { UPGRADE_STEPS } from './upgrade-steps.ts';
import type { Use } from './uses.ts';
import { HELPERS, usesOf } from './uses.ts';

/*
 * An overload or a union keeps every call compiling, yet breaks programs that fake, wrap or pass the function. So this
 * writes such uses of every public function of each release since 1.0. What compiles with its release must compile with
 * the built package in FOLDER, which is this one by default.
 *
 *   npm run build && npm run compile && node .test-dist/test/golden/released-fakes/main.js [FOLDER]
 */

const [, , TODAY = '.'] = process.argv;
const HOME = join('.test-dist', 'fakes');
const COMPILER = resolve('node_modules', 'typescript-native', 'bin', 'tsc');
const STRICTNESSES = {
  lax: { strict: false },
  strict: { strict: true, exactOptionalPropertyTypes: true },
};
/** After an error of syntax or configuration, the compiler checks no types. Then this line would pass. */
const WRONG_LINE = 'some<string>() satisfies number;';

/** Compiles uses against the package in a folder. @returns an error for each that fails */
function errorsOf(
  api: Declarations,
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
  const lines = [...uses.map(({ code }) => code), WRONG_LINE, ...api.imports];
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

/** @returns the problems */
function check(release: Release): string[] {
  const folder = releaseFolder(release);
  const api = new Declarations(folder);
  const callables = [...api.callables()];
  const uses = callables.flatMap((callable) => usesOf(api, callable));
  const checked = new Set<Use>();
  const broken = new Map<string, string>();
  for (const [mode, strictness] of Object.entries(STRICTNESSES)) {
    const invalid = errorsOf(api, uses, folder, strictness);
    const valid = uses.filter((use) => !invalid.has(use));
    for (const use of valid) checked.add(use);
    for (const [{ name, form, code }, error] of errorsOf(api, valid, TODAY, strictness))
      broken.set(`${name}, ${form} (${mode})`, `\n  ${code}\n  ${error}`);
  }
  const names = new Set(Array.from(checked, ({ name }) => name));
  const known = UPGRADE_STEPS[release] ?? [];
  console.log(
    `${release}: ${checked.size} uses of ${names.size} functions; ${known.length} kinds of use have an upgrade step`,
  );
  return [
    ...callables.flatMap(({ name }) => (names.has(name) ? [] : `${name}: no use was checked`)),
    ...known.flatMap((use) => (broken.has(use) ? [] : `${use}: needs no upgrade step any more`)),
    ...[...broken].flatMap(([use, why]) => (known.includes(use) ? [] : `${use}: broken${why}`)),
  ];
}

for (const release of RELEASES.slice(RELEASES.indexOf('1.0'))) {
  for (const problem of check(release)) {
    console.error(`${release} ${problem}`);
    process.exitCode = 1;
  }
}
