// Drops what a stack trace does not need: the indentation of the code, and the names and columns of its source maps.
import { decode, encode, type SourceMapSegment } from '@jridgewell/sourcemap-codec';
import type { Rolldown } from 'tsdown';

/** Keeps the first segment for each line of the source, and moves it left by the lost indentation. */
function linesOnly(segments: SourceMapSegment[], indent: number): SourceMapSegment[] {
  return segments
    .filter(
      ([, file, line], at) => file !== segments[at - 1]?.[1] || line !== segments[at - 1]?.[2],
    )
    .map(([column, file, line], at): SourceMapSegment => {
      const start = at === 0 ? 0 : column - indent;
      return file === undefined || line === undefined ? [start] : [start, file, line, 0];
    });
}

export function slimFiles(): Rolldown.Plugin {
  return {
    name: 'slim-files',
    generateBundle(_, bundle) {
      for (const chunk of Object.values(bundle).filter((it) => it.type === 'chunk')) {
        // Only the bundler indents with tabs, so none of them is part of a template literal.
        const indents = chunk.code.split('\n').map((line) => line.search(/[^\t]|$/));
        chunk.code = chunk.code.replace(/^\t+/gm, '');
        if (chunk.name.startsWith('cli/')) {
          // npx starts the command without --enable-source-maps.
          Reflect.deleteProperty(bundle, `${chunk.fileName}.map`);
          chunk.code = chunk.code.replace(/^\/\/# sourceMappingURL=.*/m, '');
        }
        const file = bundle[`${chunk.fileName}.map`];
        if (file?.type !== 'asset') continue;
        const map = JSON.parse(file.source as string) as { mappings: string };
        const rows = decode(map.mappings).map((row, at) => linesOnly(row, indents[at] ?? 0));
        file.source = JSON.stringify({ ...map, names: [], mappings: encode(rows) });
      }
    },
  };
}
