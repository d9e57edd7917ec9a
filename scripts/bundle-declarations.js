// The compiler writes a declaration file for every module. This replaces them with a few, which hold only the types that
// an entry point reaches, with their comments. What several entry points share goes into dist/types/.
// scripts/check-types.js and test/golden/released-fakes/ check the result.
import { mkdirSync, readdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, join, posix, resolve } from 'node:path';

import { rollup } from 'rollup';
import { dts } from 'rollup-plugin-dts';

/** A parameter with the type of src/runtime/opaque.ts. */
const OPAQUE = /(?<=: )Opaque<\w+(?:<\w+>)?>/g;
const TYPE_EXPORT_LIST = /(?<=^export type \{ ).*?(?=,? \})/gm;
/** The name in any declaration but that of a type alias. */
const DECLARED = /(?<=^(?:interface|declare (?:abstract )?(?:class|const|function)) )[\w$]+/gm;

const { exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const paths = Object.values(exports).flatMap((target) => target.types ?? []);
const input = Object.fromEntries(
  paths.map((path) => [path.slice('./dist/'.length, -'.d.ts'.length), resolve(path)]),
);
/** For each compiled file, the files that it imports. */
const imports = new Map();

const compiled = {
  name: 'compiled',
  // The plugin would ask TypeScript, which is slower.
  resolveId: (id, importer) =>
    importer && resolve(dirname(importer), id.replace(/\.(c?)[jt]s$/, '.d.$1ts')),
  load: (path) => readFileSync(path, 'utf8').replace(OPAQUE, 'object'),
  moduleParsed: ({ id, importedIds }) => void imports.set(id, importedIds),
};

/**
 * Exports the types that have no public name too. With `declaration: true` and `moduleResolution: 'node10'`, a user's
 * compiler names them by their file. It spells out a type alias instead, but only one that is not exported.
 */
function withAllExported({ code, exports: exported }) {
  const others = [...new Set(code.match(DECLARED))].filter((name) => !exported.includes(name));
  return `${code}export { ${others.join(', ')} };\n`;
}

/** The other entry points whose files an entry point imports before the bundling. */
function entriesBelow(entry) {
  const reached = new Set([input[entry]]);
  for (const file of reached) for (const next of imports.get(file) ?? []) reached.add(next);
  return Object.keys(input).filter((other) => other !== entry && reached.has(input[other]));
}

/** Returns the file that users import. It picks the public names from `ownFile`. */
function entryFile({ name: entry, exports: exported }, ownFile) {
  const from = (name) =>
    `'${posix.relative(posix.dirname(entry), name).replace(/^\b/, './')}.js';\n`;
  // The plugin drops the `type` from `export type { SomeClass }`, although no such value exists at run time.
  const lists = readFileSync(input[entry], 'utf8').match(TYPE_EXPORT_LIST) ?? [];
  const types = lists.flatMap((list) => list.split(', ')).map((item) => item.split(' ').at(-1));
  const names = exported.map((name) => (types.includes(name) ? `type ${name}` : name));
  // A user's compiler looks for the public name of an inferred type only in the files that it has read.
  const below = entriesBelow(entry).map((other) => `import ${from(other)}`);
  return `${below.join('')}export { ${names.join(', ')} } from ${from(ownFile)}`;
}

function removeDeclarations(folder) {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) removeDeclarations(path);
    else if (/\.d\.c?ts$/.test(path)) rmSync(path);
  }
  if (readdirSync(folder).length === 0) rmdirSync(folder);
}

const bundle = await rollup({
  input,
  external: (id) => !id.startsWith('.') && !isAbsolute(id),
  treeshake: { moduleSideEffects: false },
  plugins: [compiled, dts()],
  onwarn({ message }) {
    // Some types have never had a public name.
    if (!message.includes('private shared type exports')) throw new Error(message);
  },
});
const { output } = await bundle.generate({
  chunkFileNames: 'types/[name].ts',
  hoistTransitiveImports: false,
  minifyInternalExports: false,
});
const files = output.flatMap((chunk) => {
  if (!chunk.isEntry) return [[chunk.fileName, withAllExported(chunk)]];
  const ownFile = `${chunk.name}-types`;
  return [
    [chunk.fileName, entryFile(chunk, ownFile)],
    [`${ownFile}.d.ts`, withAllExported(chunk)],
  ];
});

removeDeclarations('dist');
for (const [name, code] of files) {
  mkdirSync(join('dist', dirname(name)), { recursive: true });
  writeFileSync(join('dist', name), code);
}
