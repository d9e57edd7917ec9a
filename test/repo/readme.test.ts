import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as wait } from 'node:timers/promises';

import { freePort } from '../interop/system/ports.ts';
import type { DocBlock } from '../support/repo/doc-blocks.ts';
import { compileBlocks, runnableModule, tsBlocks } from '../support/repo/doc-blocks.ts';
import { readFiles } from '../support/repo/source-files.ts';
import { slow } from '../support/slow.ts';
import { NEEDS_UNIX } from '../support/systems.ts';

/*
 * Every TypeScript block in the README and docs/ must compile against the sources. Blocks marked to
 * run must exit in time and without an error.
 */

const FOLDER = join('.test-dist', 'readme');
const TIME_LIMIT_MS = 30_000;

const documents = readFiles(['README.md', 'docs'], ['.md']);
const blocks = documents.flatMap(tsBlocks);

interface Outcome {
  readonly error: string | null;
  readonly output: string;
}

/** Runs a block in a child process. The error includes its stderr. */
function run(block: DocBlock, name: string, timeLimitMs: number): Promise<Outcome> {
  mkdirSync(FOLDER, { recursive: true });
  const path = join(FOLDER, `${name}.mjs`);
  writeFileSync(path, runnableModule(block, '..'));
  return new Promise((resolve) => {
    execFile(process.execPath, [path], { timeout: timeLimitMs }, (error, output, errors) => {
      const reason = error?.killed === true ? `not over after ${timeLimitMs} ms` : errors;
      resolve({ error: error === null ? null : `${block.where}: ${reason}`, output });
    });
  });
}

test('every TypeScript block of the documents compiles', () => {
  assert.ok(documents.length > 0);
  assert.deepEqual(compileBlocks(blocks, FOLDER), []);
});

/** Resolves when a loopback port accepts connections. */
async function listening(port: number): Promise<void> {
  for (;;) {
    const socket = connect(port, '127.0.0.1');
    const isOpen = await once(socket, 'connect').then(
      () => true,
      () => false,
    );
    socket.destroy();
    if (isOpen) return;
    await wait(50);
  }
}

test(
  'the example of the README runs as pasted: two processes see what the other published',
  NEEDS_UNIX,
  async () => {
    const readme = documents.find((document) => document.path === 'README.md');
    const code = /^```js\n([\s\S]*?)^```$/m.exec(readme?.text ?? '')?.[1] ?? '';
    const [portA, portB] = [await freePort(), await freePort()];
    const module = runnableModule({ where: 'README.md', code, isRunnable: true }, '..');
    mkdirSync(FOLDER, { recursive: true });
    const path = join(FOLDER, 'service.mjs');
    writeFileSync(path, module.replace('7946', `${portA}`).replace('7947', `${portB}`));
    const start = (name: string, port: number): ChildProcess => {
      const env = { ...process.env, CLUSTER_KEY: '0a'.repeat(32) };
      return spawn(process.execPath, [path, name, String(port)], {
        env,
        stdio: ['ignore', 'pipe', 'inherit'],
        timeout: TIME_LIMIT_MS,
      });
    };
    const a = start('a', portA);
    await listening(portA);
    const b = start('b', portB);
    const sees = async (child: ChildProcess, wanted: string): Promise<void> => {
      let output = '';
      for await (const text of child.stdout ?? []) {
        output += String(text);
        if (output.includes(wanted)) return;
      }
      assert.fail(`the process ended after it printed ${JSON.stringify(output)}`);
    };
    await Promise.all([
      sees(a, `create b http://127.0.0.1:${portB}\n`),
      sees(b, `create a http://127.0.0.1:${portA}\n`),
    ]);
    const ends = [a, b].map((child) => once(child, 'exit'));
    a.kill('SIGINT');
    b.kill('SIGINT');
    assert.deepEqual(await Promise.all(ends), [
      [0, null],
      [0, null],
    ]);
  },
);

for (const [at, block] of blocks.entries()) {
  if (!block.isRunnable) continue;
  test(`the example at ${block.where} runs to completion`, async () => {
    assert.equal((await run(block, `block-${at}`, TIME_LIMIT_MS)).error, null);
  });
}

test('blocks are extracted with their line, run marker and given declarations', () => {
  const text = [
    '# Title',
    '```ts run',
    "console.log('one');",
    '```',
    '<!-- given',
    'declare const count: number;',
    '-->',
    '',
    '```ts',
    'count.toFixed();',
    '```',
    '```sh',
    'npm install',
    '```',
  ].join('\n');
  const found = tsBlocks({ path: 'doc.md', text });
  assert.deepEqual(
    found.map(({ where, isRunnable }) => [where, isRunnable]),
    [
      ['doc.md:2', true],
      ['doc.md:9', false],
    ],
  );
  assert.match(found[1]?.code ?? '', /^declare const count: number;\ncount\.toFixed\(\);\n/);
});

slow('a block that does not compile is reported with its location', () => {
  const broken = {
    where: 'doc.md:3',
    code: 'const n: number = "text";\nexport {};\n',
    isRunnable: false,
  };
  const unknown = { ...broken, code: "import { x } from 'networkdb/nowhere';\nvoid x;\n" };
  const fine = { ...broken, where: 'doc.md:9', code: 'const n = 1;\nexport { n };\n' };
  const errors = compileBlocks([broken, fine, unknown], FOLDER);
  assert.equal(errors.length, 2);
  assert.ok(errors.every((error) => error.startsWith('doc.md:3: ')));
});

slow('a block that throws or never ends is reported, and one that ends is not', async () => {
  const block = (code: string): DocBlock => ({ where: 'doc.md:1', code, isRunnable: true });
  const fine = await run(
    block("const text: string = 'ran';\nconsole.log(text);\n"),
    'ends',
    20_000,
  );
  assert.deepEqual(fine, { error: null, output: 'ran\n' });
  const thrown = await run(block("throw new Error('no');\n"), 'throws', 20_000);
  assert.match(thrown.error ?? '', /Error: no/);
  const endless = await run(block('setInterval(() => undefined, 1000);\n'), 'endless', 1500);
  assert.match(endless.error ?? '', /not over after/);
});

test('package imports in a runnable block resolve to the compiled sources', () => {
  const code =
    "import { NetworkDB } from 'networkdb';\nimport x from 'networkdb/other';\nNetworkDB; x;\n";
  const module = runnableModule({ where: '', code, isRunnable: true }, '..');
  assert.match(module, /from '\.\.\/src\/index\.js'/);
  assert.match(module, /from 'networkdb\/other'/);
});
