import assert from 'node:assert/strict';

import { ESLint } from 'eslint';
import { slow } from '../support/slow.ts';

/*
 * Shows that each lint rule the design relies on really fires. Samples use the path of an existing
 * file, because typed rules only know the files of the TypeScript project.
 */

const eslint = new ESLint({
  overrideConfig: {
    languageOptions: {
      // With CI=true, typescript-eslint assumes a single run and would lint the file on disk
      // instead of the sample. The sources-only project loads faster.
      parserOptions: { disallowAutomaticSingleRunInference: true, project: './tsconfig.json' },
    },
  },
});

async function rulesHit(filePath: string, code: string): Promise<(string | null)[]> {
  const results = await eslint.lintText(code, { filePath });
  return results.flatMap((result) => result.messages.map((message) => message.ruleId));
}

/** Lints all samples as one text, a line each, because every text rebuilds the TypeScript project. */
async function assertRefused(samples: readonly (readonly [rule: string, code: string])[]) {
  const text = samples.map(([, code]) => `${code}\n`).join('');
  const [result] = await eslint.lintText(text, { filePath: PROTOCOL_FILE });
  for (const [at, [rule, code]] of samples.entries()) {
    const hits = result?.messages.filter(({ line }) => line === at + 1) ?? [];
    assert.ok(hits.map(({ ruleId }) => ruleId).includes(rule), code);
  }
}

const PROTOCOL_FILE = 'src/memberlist/queues/broadcast-queue.ts';

slow('sources of nondeterminism are rejected in protocol code', async () => {
  const samples: [string, string][] = [
    ['no-restricted-globals', 'export const id = setTimeout(() => undefined, 1);'],
    ['no-restricted-globals', "console.log('hello');"],
    ['no-restricted-globals', 'export const name = process.title;'],
    ['no-restricted-globals', 'export const now = performance.now();'],
    ['no-restricted-properties', 'export const now = Date.now();'],
    ['no-restricted-properties', 'export const dice = Math.random();'],
    ['no-restricted-syntax', 'export const now = new Date();'],
    ['no-restricted-syntax', 'export default 1;'],
    ['no-restricted-imports', "export { createSocket } from 'node:dgram';"],
    ['no-restricted-imports', "export { connect } from 'node:net';"],
    ['no-restricted-imports', "export { createCipheriv } from 'node:crypto';"],
    ['no-restricted-imports', "export { readFileSync } from 'node:fs';"],
    ['no-restricted-imports', "export { lookup } from 'node:dns';"],
  ];
  await assertRefused(samples);
});

slow('type-aware lint rules fire', async () => {
  const samples: [string, string][] = [
    ['@typescript-eslint/no-floating-promises', 'Promise.resolve(1);'],
    [
      '@typescript-eslint/no-misused-promises',
      '[1].forEach(async () => { await Promise.resolve(); });',
    ],
    [
      '@typescript-eslint/switch-exhaustiveness-check',
      "export function f(x: 'a' | 'b'): number { switch (x) { case 'a': return 1; } return 2; }",
    ],
  ];
  await assertRefused(samples);
});

slow('events, helpers and plain computation pass', async () => {
  const code = [
    "import { EventEmitter } from 'node:events';",
    'export const emitter: EventEmitter = new EventEmitter();',
    'export const half: number = Math.floor(5 / 2);',
    '',
  ].join('\n');
  assert.deepEqual(await rulesHit(PROTOCOL_FILE, code), []);
});
