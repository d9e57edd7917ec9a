import type { Release } from '../../../testkit/released.ts';
import { releaseFolder, RELEASES } from '../../../testkit/released.ts';
import { unexplained } from '../released-breaks.ts';
import { errorsOf, STRICTNESSES } from './compile.ts';
import { Declarations } from './declarations.ts';
import type { Resolution } from './inferred-exports.ts';
import { declarationErrorsOf, inferredExportsOf, RESOLUTIONS } from './inferred-exports.ts';
import type { Use } from './uses.ts';
import { usesOf } from './uses.ts';

/*
 * An overload or a union keeps every call compiling, yet breaks programs that fake, wrap or pass the function. So this
 * writes such uses of every public function of the last release. What compiles with its release must compile with
 * the built package in FOLDER, which is this one by default. So must exports with inferred types, under `declaration: true`.
 *
 *   npm run build && node test/golden/released-fakes/main.ts [FOLDER]
 */

const [, , TODAY = '.'] = process.argv;

/** @returns the problems */
function check(release: Release): string[] {
  const folder = releaseFolder(release);
  const api = new Declarations(folder);
  const callables = [...api.callables()];
  const uses = callables.flatMap((callable) => usesOf(api, callable));
  const checked = new Set<Use>();
  const broken = new Map<string, string>();
  const compare = (
    mode: string,
    all: readonly Use[],
    errorsWith: (some: readonly Use[], home: string) => Map<Use, string>,
  ): void => {
    const invalid = errorsWith(all, folder);
    const valid = all.filter((use) => !invalid.has(use));
    for (const use of valid) checked.add(use);
    for (const [{ name, form, code }, error] of errorsWith(valid, TODAY))
      broken.set(`${name}, ${form} (${mode})`, `\n  ${code}\n  ${error}`);
  };
  for (const [mode, strictness] of Object.entries(STRICTNESSES))
    compare(mode, uses, (some, home) => errorsOf(api.imports, some, home, strictness));
  const exported = callables.flatMap(inferredExportsOf);
  const exporting =
    (imports: readonly string[], resolution: Resolution) => (some: readonly Use[], home: string) =>
      declarationErrorsOf(imports, some, home, resolution);
  compare('nodenext', exported, exporting(api.imports, RESOLUTIONS.nodenext));
  // The compiler knows fewer names if a program imports fewer entry points.
  const ofMain = exported.filter(({ name }) => name.startsWith('networkdb: '));
  compare('main entry alone', ofMain, exporting(api.imports.slice(0, 1), RESOLUTIONS.nodenext));
  compare('node10', exported, exporting(api.imports, RESOLUTIONS.node10));
  const names = new Set(Array.from(checked, ({ name }) => name));
  console.log(
    `${release}: ${checked.size} uses of ${names.size} functions; ${broken.size} no longer compile`,
  );
  return [
    ...callables.flatMap(({ name }) => (names.has(name) ? [] : `${name}: no use was checked`)),
    ...unexplained(
      'uses',
      Array.from(broken, ([use, why]) => `${use}: broken${why}`),
    ),
  ];
}

for (const release of RELEASES) {
  for (const problem of check(release)) {
    console.error(`${release} ${problem}`);
    process.exitCode = 1;
  }
}
