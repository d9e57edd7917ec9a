// Shapes the bundled declarations. scripts/check-types.js and test/golden/released-fakes/ check the result.
import { posix } from 'node:path';

import type { Rolldown } from 'tsdown';

/** A parameter with the type of src/runtime/opaque.ts. */
const OPAQUE = /(?<=: )Opaque<\w+(?:<\w+>)?>/g;
/** The name in any declaration but that of a type alias. */
const DECLARED = /(?<=^(?:interface|declare (?:abstract )?(?:class|const|function)) )[\w$]+/gm;

/** Declares each opaque parameter as `object`, so that the internals behind it stay out of the package. */
export function opaqueParameters(): Rolldown.Plugin {
  return {
    name: 'opaque-parameters',
    transform: {
      order: 'pre',
      filter: { code: 'Opaque<' },
      handler: (code) => ({ code: code.replace(OPAQUE, 'object'), map: null }),
    },
  };
}

/**
 * Lets a user's compiler write down every type that it infers from ours, as it must with `declaration: true`.
 *
 * With `moduleResolution: 'node10'` it names a type without a public name by its file, so each file exports all that
 * it declares, and an entry point only picks the public names from such a file. Type aliases are the exception: the
 * compiler spells one out, but only if it is not exported. It looks for a public name only in the files that it has
 * read, so an entry point also imports the entry points that its sources import.
 */
export function nameableTypes(): Rolldown.Plugin {
  return {
    name: 'nameable-types',
    generateBundle: {
      order: 'post',
      handler(_, bundle) {
        const chunks = Object.values(bundle).filter((it) => it.type === 'chunk');
        const entries = chunks.filter(({ isEntry }) => isEntry);
        for (const chunk of chunks) {
          // The member of the base class may be internal, and then is not declared.
          chunk.code = chunk.code.replace(/(?<=^ +(?:\w+ )?)override /gm, '');
          const unnamed = new Set(chunk.code.match(DECLARED)).difference(new Set(chunk.exports));
          chunk.code += `\nexport { ${[...unnamed].join(', ')} };\n`;
        }
        for (const entry of entries) {
          const fileName = entry.fileName.replace(/\.d\.ts$/, '-types.d.ts');
          this.emitFile({ type: 'asset', fileName, source: entry.code });
          const reached = new Set([entry.facadeModuleId ?? '']);
          for (const id of reached) {
            for (const next of this.getModuleInfo(id)?.importedIds ?? []) reached.add(next);
          }
          const below = entries.filter(
            (it) => it !== entry && reached.has(it.facadeModuleId ?? ''),
          );
          entry.code = [
            ...below.map((it) => `import '${specifier(entry.fileName, it.fileName)}';\n`),
            `export { ${entry.exports.join(', ')} } from '${specifier(entry.fileName, fileName)}';\n`,
          ].join('');
        }
      },
    },
  };
}

function specifier(from: string, to: string): string {
  return posix
    .relative(posix.dirname(from), to)
    .replace(/^\b/, './')
    .replace(/d\.ts$/, 'js');
}
