import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempDisposableSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { test } from 'node:test';

import ts from 'typescript';

import type { SourceFile } from '../support/repo/source-files.ts';
import { parse, readFiles, walkNodes } from '../support/repo/source-files.ts';
import { slow } from '../support/slow.ts';

/* Shows that each lint rule on which the design relies fires where it should, and only there. */

/** A line of code, with the only rule that must refuse it. */
type Sample = readonly [code: string, rule?: string];

interface Finding {
  readonly code?: string;
  readonly filename: string;
  readonly labels: readonly { readonly span: { readonly line: number } }[];
}

const BESIDE_SOURCES = ['test', 'testkit', 'sim', 'benchmarks', 'examples'];
const SETTINGS = [
  ...['.oxlintrc.json', 'package.json', 'tsconfig.json', 'tsconfig.test.json'],
  ...BESIDE_SOURCES.map((folder) => `${folder}/tsconfig.json`),
];

/** Lints files of samples in a folder with this repository's settings, and compares the findings. */
function assertFindings(files: Readonly<Record<string, readonly Sample[]>>): void {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'networkdb-lint-'));
  const home = temporary.path;
  for (const path of SETTINGS) cpSync(path, join(home, path));
  const expected = Object.entries(files).flatMap(([path, samples]) => {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    writeFileSync(join(home, path), samples.map(([code]) => `${code}\n`).join(''));
    return samples.flatMap(([, rule], at) => (rule ? `${path}:${at + 1} ${rule}` : []));
  });
  symlinkSync(resolve('node_modules'), join(home, 'node_modules'), 'junction');
  const args = [resolve('node_modules/oxlint/bin/oxlint'), '-f', 'json', ...Object.keys(files)];
  const { stdout, stderr } = spawnSync(process.execPath, args, { cwd: home, encoding: 'utf8' });
  assert.match(stdout, /^{/, stdout + stderr);
  const found = (JSON.parse(stdout) as { diagnostics: Finding[] }).diagnostics.map(
    ({ code = 'directive', filename, labels }) =>
      `${filename.replaceAll('\\', '/')}:${labels[0]!.span.line} ${code.replace(/.*\(|\)/g, '')}`,
  );
  assert.deepEqual(found.sort(), expected.sort());
}

slow('lint refuses ambient time, randomness and sockets, except in the adapters', () => {
  assertFindings({
    'src/memberlist/sample.ts': [
      ["export { EventEmitter } from 'node:events';"],
      ['export const half: number = Math.floor(5 / 2);'],
      ["export const parsed: number = Date.parse('2000');"],
      ['setTimeout(() => undefined, 1);', 'no-restricted-globals'],
      ["console.log('hello');", 'no-restricted-globals'],
      ['process.cwd();', 'no-restricted-globals'],
      ['performance.now();', 'no-restricted-globals'],
      ['Date.now();', 'no-restricted-properties'],
      ['Math.random();', 'no-restricted-properties'],
      ['export default 1;', 'no-default-export'],
      ["export { createSocket } from 'node:dgram';", 'no-restricted-imports'],
      ["export { connect } from 'node:net';", 'no-restricted-imports'],
      ["export { createCipheriv } from 'node:crypto';", 'no-restricted-imports'],
      ["export { readFile } from 'node:fs/promises';", 'no-restricted-imports'],
      ["await import('node:dns');", 'no-restricted-imports'],
    ],
    'src/codec/sample-cipher.ts': [
      ["export { createCipheriv } from 'node:crypto';"],
      ["export { randomBytes } from 'node:crypto';", 'no-restricted-imports'],
    ],
    'src/runtime/node/sample.ts': [
      ["export { connect } from 'node:net';"],
      ['Date.now();'],
      ['setTimeout(() => undefined, 1);', 'no-restricted-globals'],
      ['process.nextTick(() => undefined);', 'no-restricted-properties'],
    ],
  });
});

slow('the rules that need types fire in every folder', () => {
  const samples: Sample[] = [
    ['Promise.resolve(1);', 'no-floating-promises'],
    ['[1].forEach(async () => { await Promise.resolve(); });', 'no-misused-promises'],
    ['export function f(x: 1 | 2): void { switch (x) { case 1: } }', 'switch-exhaustiveness-check'],
    ["JSON.stringify([1].length ?? 'none');", 'no-unnecessary-condition'],
    // This check is necessary only under our compiler options, so it shows that the linter has found them.
    ["JSON.stringify([1].slice()[0] ?? 'none');"],
    ["export const text: string = JSON.parse('1');", 'no-unsafe-assignment'],
    ['export function g(_unused: number): void {}', 'no-unused-vars'],
    ['export const one = 1; // oxlint-disable-line eqeqeq', 'directive'],
  ];
  const paths = ['src', ...BESIDE_SOURCES].map((folder) => `${folder}/sample.ts`);
  assertFindings(Object.fromEntries(paths.map((path) => [path, samples])));
});

/** Whether a file has `new Date()` or `Date()`. The linter could ban only all uses of `Date`, including `Date.parse()`. */
function callsDate(file: SourceFile): boolean {
  if (!/\bDate\b/.test(file.text)) return false;
  let isFound = false;
  walkNodes(parse(file), (node) => {
    if (ts.isNewExpression(node) || ts.isCallExpression(node))
      isFound ||= ts.isIdentifier(node.expression) && node.expression.text === 'Date';
  });
  return isFound;
}

test('only the adapters construct a Date', () => {
  const samples = ['new Date();', 'f(new Date(1));', 'Date();', "Date.parse(''); // new Date()"];
  assert.deepEqual(
    samples.map((text) => callsDate({ path: 'sample.ts', text })),
    [true, true, true, false],
  );
  const adapters = /^src\/(runtime\/node\/|add-ons\/agent\/ports\.ts$)/;
  const callers = readFiles(['src'], ['.ts'])
    .filter((file) => !adapters.test(file.path) && callsDate(file))
    .map(({ path }) => path);
  assert.deepEqual(callers, []);
});
