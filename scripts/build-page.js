// Bundles the page's browser code and style sheet into a module of two strings, beside the
// server's code. The package then reads no file at run time, and survives a user's own bundler.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { build } from 'esbuild';

const source = join('src', 'tools', 'page', 'browser');
const { outputFiles } = await build({
  entryPoints: [join(source, 'main.tsx'), join(source, 'style.css')],
  outdir: 'unused',
  write: false,
  bundle: true,
  minify: true,
  target: 'es2022',
});
const textOf = (ending) => outputFiles.find(({ path }) => path.endsWith(ending)).text;
const licence = readFileSync(join('node_modules', 'preact', 'LICENSE'), 'utf8');
const script = `/*! This script contains Preact.\n\n${licence}*/\n${textOf('.js')}`;

writeFileSync(
  join(source, '..', 'bundle.js'),
  `export const SCRIPT = ${JSON.stringify(script)};\nexport const STYLE = ${JSON.stringify(textOf('.css'))};\n`,
);
