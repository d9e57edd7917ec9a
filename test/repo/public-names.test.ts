// Compares each subpath's exports with a manually kept list, so that every change shows up in review.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { test } from 'node:test';

import ts from 'typescript';

import { readFiles, sourceProgram } from '../support/repo/source-files.ts';

interface PublicNames {
  /** Names that exist at run time. */
  readonly values: readonly string[];
  readonly types: readonly string[];
}

const LIST = 'test/golden/public-names.json';

/** Source of every subpath of the exports map that holds code. */
function entryFiles(): Map<string, string> {
  const { exports } = JSON.parse(readFileSync('package.json', 'utf8')) as {
    exports: Record<string, string | { default: string }>;
  };
  const entries = new Map<string, string>();
  for (const [subpath, target] of Object.entries(exports)) {
    if (typeof target === 'string') continue;
    entries.set(subpath, target.default.replace('./dist/', 'src/').replace(/\.js$/, '.ts'));
  }
  return entries;
}

/** Returns a module's exported names, sorted. */
function exportedNames(checker: ts.TypeChecker, source: ts.SourceFile): PublicNames {
  const symbol = checker.getSymbolAtLocation(source);
  const exported = symbol === undefined ? [] : checker.getExportsOfModule(symbol);
  const isTypeOnly = (each: ts.Symbol): boolean => {
    const isMarked = (each.declarations ?? []).some(
      (declaration) => ts.isExportSpecifier(declaration) && isTypeExport(declaration),
    );
    const isAlias = (each.flags & ts.SymbolFlags.Alias) !== 0;
    const target = isAlias ? checker.getAliasedSymbol(each) : each;
    return isMarked || (target.flags & ts.SymbolFlags.Value) === 0;
  };
  const names = (wanted: boolean): string[] =>
    exported
      .filter((each) => isTypeOnly(each) === wanted)
      .map(({ name }) => name)
      .sort();
  return { values: names(false), types: names(true) };
}

function isTypeExport(specifier: ts.ExportSpecifier): boolean {
  return specifier.isTypeOnly || specifier.parent.parent.isTypeOnly;
}

test('every subpath exports exactly the listed names', () => {
  const entries = entryFiles();
  const program = sourceProgram();
  const checker = program.getTypeChecker();
  const found = Object.fromEntries(
    [...entries].map(([subpath, path]) => {
      const source = program.getSourceFile(path);
      assert.ok(source !== undefined, path);
      return [subpath, exportedNames(checker, source)];
    }),
  );
  const listed = JSON.parse(readFileSync(LIST, 'utf8')) as Record<string, PublicNames>;
  assert.deepEqual(found, listed, `update ${LIST}, and note the change in CHANGELOG.md`);
});

test('the folder of every entry point has a test that a quick run does not skip', () => {
  const hasQuickTest = (entry: string): boolean =>
    readFiles([posix.dirname(entry).replace('src', 'test')], ['.test.ts']).some(({ text }) =>
      /^\s*(test|it)\(/m.test(text),
    );
  assert.deepEqual(
    [...entryFiles().values()].filter((entry) => !hasQuickTest(entry)),
    [],
  );
});

test('resolvers that ignore the exports map still find the types of every subpath', () => {
  const { types, typesVersions, exports } = JSON.parse(readFileSync('package.json', 'utf8')) as {
    types: string;
    typesVersions: { '*': Record<string, string[]> };
    exports: Record<string, string | { types: string }>;
  };
  const subpaths = Object.entries(typesVersions['*']).map(([path, [file]]) => [`./${path}`, file]);
  const listed = Object.entries(exports).flatMap(([path, target]) =>
    typeof target === 'string' ? [] : [[path, target.types]],
  );
  assert.deepEqual([['.', types], ...subpaths], listed);
});

test('internal parts are not exported', () => {
  const listed = JSON.parse(readFileSync(LIST, 'utf8')) as Record<string, PublicNames>;
  const { values = [], types = [] } = listed['./memberlist'] ?? {};
  assert.ok(values.includes('Memberlist'));
  for (const internal of ['Pacer', 'Listeners', 'resolvePorts', 'Ports', 'MemberlistConfig']) {
    assert.ok(![...values, ...types].includes(internal), internal);
  }
});
