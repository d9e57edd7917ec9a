// Type-checks what users get: a file that imports every subpath of the exports map, with strict settings and with the
// declarations themselves checked (`skipLibCheck: false`), which a build of our own sources never does. It also fails if dist/
// has a declaration that the compiler did not read, because no user can reach that one. Needs dist/.
import { spawnSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

const { name, exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const subpaths = Object.keys(exports).filter((path) => !path.endsWith('.json'));
const folder = mkdtempSync(join(tmpdir(), 'package-types-'));

const compilerOptions = {
  target: 'es2023',
  lib: ['es2023'],
  module: 'nodenext',
  moduleResolution: 'nodenext',
  types: ['node'],
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  skipLibCheck: false,
  noEmit: true,
};

/** Imports a subpath. It compiles only if each value that the subpath declares exists at run time. */
async function useOf(path, at) {
  const specifier = path.replace('.', name);
  const values = JSON.stringify(Object.keys(await import(specifier)));
  return `import * as part${at} from '${specifier}';
    declare const declared${at}: keyof typeof part${at};
    console.log((${values} as const).includes(declared${at}));`;
}

try {
  const modules = join(folder, 'node_modules');
  mkdirSync(modules);
  symlinkSync(resolve('.'), join(modules, name));
  symlinkSync(resolve('node_modules/@types'), join(modules, '@types'));
  const lines = await Promise.all(subpaths.map(useOf));
  writeFileSync(join(folder, 'package.json'), '{ "private": true, "type": "module" }\n');
  writeFileSync(join(folder, 'all.ts'), `${lines.join('\n')}\n`);
  const config = { compilerOptions, files: ['all.ts'] };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config));
  const tsc = resolve('node_modules/typescript/bin/tsc');
  const args = [tsc, '-p', folder, '--listFiles'];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  const printed = `${stdout}${stderr}`.trim().split(/\r?\n/);
  const isFile = (line) => /\.c?ts$/.test(line);
  const read = new Set(printed.filter(isFile).map((path) => resolve(path)));
  const unreached = readdirSync('dist', { recursive: true })
    .filter((path) => isFile(path) && !read.has(realpathSync(join('dist', path))))
    .map((path) => `no entry point reaches dist/${path}`);
  if (status === 0 && unreached.length === 0)
    console.log(`types of ${subpaths.length} subpaths: no problems`);
  else {
    console.error([...printed.filter((line) => !isFile(line)), ...unreached].join('\n'));
    process.exitCode = 1;
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}
