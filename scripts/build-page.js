// Bundles the page's browser code and style sheet into a module of two strings, beside the
// server's code. The package then reads no file at run time, and survives a user's own bundler.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

import { build } from 'tsdown';

const SOURCE = 'src/tools/page/browser';
const TARGET = 'src/tools/page/bundle.js';
const licence = readFileSync('node_modules/preact/LICENSE', 'utf8');
const { bundles } = await build({
  config: false,
  entry: `${SOURCE}/main.tsx`,
  tsconfig: `${SOURCE}/tsconfig.json`,
  platform: 'browser',
  target: 'es2022',
  deps: { onlyBundle: ['preact'] },
  minify: true,
  dts: false,
  write: false,
  clean: false,
  report: false,
  logLevel: 'warn',
});
const script = `/*! This script contains Preact.\n\n${licence}*/\n${bundles[0].chunks[0].code}`;
const style = readFileSync(`${SOURCE}/style.css`, 'utf8');

const module = `export const SCRIPT = ${JSON.stringify(script)};\nexport const STYLE = ${JSON.stringify(style)};\n`;
// Other programs may be importing the file.
if (!existsSync(TARGET) || readFileSync(TARGET, 'utf8') !== module) writeFileSync(TARGET, module);
