import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import type { Callable } from './declarations.ts';
import type { Use } from './uses.ts';

/*
 * With `declaration: true`, the compiler must write down the inferred type of each export. It fails if the package gives
 * it no way to name a part of that type. That depends on how the declarations are spread over files, and shows only if
 * the package lies in node_modules/.
 */

const HOME = join('.scratch', 'inferred-exports');
/** How programs find the package. TypeScript 7 has dropped the way that ignores `exports`. */
export const RESOLUTIONS = {
  nodenext: { compiler: 'typescript-native', options: { module: 'nodenext' } },
  node10: {
    compiler: 'typescript',
    options: { module: 'commonjs', moduleResolution: 'node10', ignoreDeprecations: '6.0' },
  },
};
export type Resolution = (typeof RESOLUTIONS)[keyof typeof RESOLUTIONS];
const COMPILER_OPTIONS = {
  target: 'es2023',
  lib: ['es2023', 'esnext.disposable'],
  types: ['node'],
  strict: true,
  skipLibCheck: true,
  declaration: true,
  emitDeclarationOnly: true,
  outDir: 'out',
};
/** No declaration can describe this class. If the compiler lets it pass, it has not tried to write any. */
const WRONG_LINE = 'export const wrong = [class { private part = 1; }];';

/** Exports a function, its result and its arguments, without stating their types. */
export function inferredExportsOf({ name, owner, key, generics, isConstructor }: Callable): Use[] {
  const given = generics.map((it) => `type ${it.name.text} = any; `).join('');
  const real = `NonNullable<${owner}[${key}]>`;
  const types = {
    'exported function': real,
    'exported result': isConstructor ? `InstanceType<${real}>` : `Awaited<ReturnType<${real}>>`,
    'exported arguments': `${isConstructor ? 'Constructor' : ''}Parameters<${real}>`,
  };
  return Object.entries(types).map(([form, type]) => ({
    name,
    form,
    code: `() => { ${given}return some<${type}>(); };`,
  }));
}

/** Installs the package in a folder, and exports each use. @returns an error for each that fails */
export function declarationErrorsOf(
  imports: readonly string[],
  uses: readonly Use[],
  folder: string,
  { compiler, options }: Resolution,
): Map<Use, string> {
  rmSync(HOME, { recursive: true, force: true });
  const installed = join(HOME, 'node_modules', 'networkdb');
  mkdirSync(installed, { recursive: true });
  cpSync(join(folder, 'package.json'), join(installed, 'package.json'));
  cpSync(join(folder, 'dist'), join(installed, 'dist'), {
    recursive: true,
    filter: (path) => /\.d\.c?ts$/.test(path) || statSync(path).isDirectory(),
  });
  const lines = [
    ...uses.map(({ code }, at) => `export const use${at} = ${code}`),
    WRONG_LINE,
    ...imports,
    'declare function some<T>(): T;',
  ];
  writeFileSync(join(HOME, 'uses.ts'), lines.join('\n'));
  writeFileSync(join(HOME, 'package.json'), '{ "type": "module" }');
  const compilerOptions = { ...COMPILER_OPTIONS, ...options };
  writeFileSync(join(HOME, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  const tsc = resolve('node_modules', compiler, 'bin', 'tsc');
  const { stdout, stderr } = spawnSync(process.execPath, [tsc, '--pretty', 'false'], {
    cwd: HOME,
    encoding: 'utf8',
    maxBuffer: Infinity,
  });
  const errors = new Map(
    Array.from(stdout.matchAll(/^uses\.ts\((\d+),\d+\): (.*)/gm), ([, line, text]) => [
      Number(line) - 1,
      text!,
    ]),
  );
  const output = stdout.slice(-2_000) + stderr;
  assert.ok(errors.delete(uses.length), `${folder} could not be checked:\n${output}`);
  return new Map(Array.from(errors, ([at, text]) => [uses[at]!, text]));
}
