import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { execFile, spawn } from 'node:child_process';
import cluster from 'node:cluster';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as wait } from 'node:timers/promises';

import { freePort } from '../../testkit/ports.ts';
import { stopBesideClients, WITH_WEBSOCKETS } from '../support/lingering-clients.ts';
import type { DocBlock } from '../support/repo/doc-blocks.ts';
import {
  compileBlocks,
  fencedBlocks,
  runnableModule,
  tsBlocks,
} from '../support/repo/doc-blocks.ts';
import {
  blocksForBoth,
  mainJobBlocks,
  usesClients,
  usesGatewayPackages,
} from '../support/repo/main-job.ts';
import { readFiles } from '../support/repo/source-files.ts';
import { slow } from '../support/slow.ts';
import { NEEDS_UNIX } from '../support/systems.ts';

/*
 * Every TypeScript block in the README and docs/ must compile against the sources. Blocks marked to
 * run must exit in time and without an error.
 */

const FOLDER = join('.scratch', 'readme');
const CALL = /joinCluster\('shop'(?:, {(.*)})?\)/;
const GATEWAY_ADDRESS = /{ host: '0.0.0.0', port: 8080 }/;
const TIME_LIMIT_MS = 30_000;
/** Ends a server that a failed test has left running. */
const STUCK_MS = 90_000;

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
  writeFileSync(path, runnableModule(block, '../..'));
  return new Promise((resolve) => {
    execFile(process.execPath, [path], { timeout: timeLimitMs }, (error, output, errors) => {
      const reason = error?.killed === true ? `not over after ${timeLimitMs} ms` : errors;
      resolve({ error: error === null ? null : `${block.where}: ${reason}`, output });
    });
  });
}

test('every TypeScript block compiles, and so does the JavaScript of the main job', () => {
  const untyped = mainJobBlocks().filter((block) => !usesClients(block));
  assert.ok(blocks.length > 0 && untyped.length > 0);
  const installed = [...blocks, ...untyped].filter((block) => !usesGatewayPackages(block));
  assert.deepEqual(compileBlocks(installed, FOLDER), []);
});

test('only its typed form excuses a JavaScript block from compiling', () => {
  const [js, ts] = ['```js\nf();\n```', '```ts\nf();\n```'];
  const text = [js, 'In TypeScript, write:', ts, js, 'Then:', ts].join('\n');
  assert.deepEqual(
    blocksForBoth({ path: 'doc.md', text }).map(({ where }) => where),
    ['doc.md:8'],
  );
});

/** A process that runs the first JavaScript block of a page. */
interface Pasted {
  readonly child: ChildProcess;
  /** Resolves with the first group of the pattern, once the process has printed a match. */
  printed(pattern: RegExp): Promise<string>;
}

type Start = (...args: string[]) => Pasted;

function jsBlocks(page: string): string[] {
  const text = documents.find(({ path }) => path === page)?.text ?? '';
  return Array.from(text.matchAll(/^```js\n([\s\S]*?)^```$/gm), ([, code = '']) => code);
}

/** The first program of the page on gateways. It listens on loopback, on the port in its argument. */
function gatewayProgram(): string {
  const { code = '' } = blocks.find(({ where }) => where.startsWith('docs/use/gateways.md:')) ?? {};
  assert.match(code, GATEWAY_ADDRESS);
  return `${code.replace(GATEWAY_ADDRESS, '{ port: process.argv[2] }')}console.log('it is ready');`;
}

/**
 * Saves a page's program, with ports that no other test uses. test/manual/ runs the programs unchanged.
 *
 * @returns a function that starts the page's first program with the marker, and whose `gateway` starts the manual's gateway in the same cluster
 */
async function paste(page: string, marker = ''): Promise<Start & { path: string; gateway: Start }> {
  const from = await freePort();
  const options = JSON.stringify({ bindPorts: { from, to: from + 7 }, label: `pasted-${from}` });
  const save = (name: string, code = ''): string => {
    assert.ok(CALL.test(code));
    const path = join(FOLDER, `${name}-${from}.mjs`);
    mkdirSync(FOLDER, { recursive: true });
    const module = runnableModule({ where: page, code, isRunnable: true }, '../..');
    writeFileSync(path, module.replace(CALL, `joinCluster('shop', { ...${options}, $1 })`));
    return path;
  };
  const program = jsBlocks(page).find((code) => CALL.test(code) && code.includes(marker));
  const path = save('pasted', program);
  return Object.assign(starterOf(path), {
    path,
    gateway: (...args: string[]) => starterOf(save('gateway', gatewayProgram()))(...args),
  });
}

function starterOf(path: string): Start {
  return (...args) => {
    const child = spawn(process.execPath, ['--no-warnings', path, ...args], {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: { ...process.env, ...WITH_WEBSOCKETS },
      timeout: STUCK_MS,
      killSignal: 'SIGKILL',
    });
    return follow(child);
  };
}

function follow(child: ChildProcess): Pasted {
  let output = '';
  child.stdout?.on('data', (data) => (output += String(data)));
  const printed = async (pattern: RegExp): Promise<string> => {
    while (!pattern.test(output)) {
      assert.equal(child.exitCode ?? child.signalCode, null, `it ended after: ${output}`);
      await wait(20);
    }
    return pattern.exec(output)?.[1] ?? '';
  };
  return { child, printed };
}

/** Presses Ctrl+C, or sends another signal. Windows cannot deliver that to another process, and kills it. */
async function interrupt({ child }: Pasted, signal: NodeJS.Signals = 'SIGINT'): Promise<void> {
  const exited = once(child, 'exit');
  child.kill(signal);
  assert.deepEqual(await exited, process.platform === 'win32' ? [null, signal] : [0, null]);
}

test("the README's first program runs as pasted: two processes share a table", async (t) => {
  const start = await paste('README.md');
  const terminals = [start('apples', '3'), start('pears', '5')];
  t.after(() => terminals.forEach(({ child }) => child.kill('SIGKILL')));
  for (const terminal of terminals)
    for (const line of [/^apples 3$/m, /^pears 5$/m]) await terminal.printed(line);
});

test('the pages for newcomers hide no line of their programs', () => {
  const first = documents.filter(({ path }) => /^(README\.md|docs\/start\/)/.test(path));
  assert.deepEqual(
    first.filter(({ text }) => text.includes('<!-- given')).map(({ path }) => path),
    [],
  );
});

test("a page's first block shows where its node comes from, or the text before it says so", () => {
  const tasks = documents.filter(({ path }) => /^docs\/(use|run)\//.test(path));
  const unexplained = tasks.filter((page) => {
    const first = fencedBlocks(page).find(({ language }) => /^[jt]s$/.test(language));
    if (first === undefined || !/^declare const (db|network|orders):/m.test(first.code))
      return false;
    const before = page.text.slice(0, page.text.indexOf('<!-- given'));
    return !/comes?\s+from\s+\[`(joinCluster|registry)\(\)`\]/.test(before);
  });
  assert.deepEqual(
    unexplained.map(({ path }) => path),
    [],
  );
});

test(
  'the service of the first call runs as pasted: two processes call each other, and stop on either signal',
  NEEDS_UNIX,
  async () => {
    const start = await paste('docs/start/first-call.md', '.register(');
    const ports = [await freePort(), await freePort()];
    const [a, b] = [start(`${ports[0]}`), start(`${ports[1]}`)];
    await a.printed(new RegExp(`hello from ${ports[1]}`));
    await b.printed(new RegExp(`hello from ${ports[0]}`));
    await interrupt(b, 'SIGTERM');
    await interrupt(a);
  },
);

slow(
  "the manual's gateway fails no request when one of its backends stops or is killed",
  NEEDS_UNIX,
  async (t) => {
    const [start, port] = [await paste('docs/use/service-discovery.md'), await freePort()];
    const backends = [start(), start(), start()] as const;
    const gateway = start.gateway(`${port}`);
    t.after(() => [...backends, gateway].forEach(({ child }) => child.kill('SIGKILL')));
    const names = await Promise.all(backends.map((it) => it.printed(/(\S+) serves/)));
    await gateway.printed(/is ready/);
    const ask = async (method: string): Promise<string> =>
      (await (await fetch(`http://127.0.0.1:${port}/`, { method })).text()).trim();
    const answers = new Set<string>();
    while (!names.every((name) => answers.has(name))) answers.add(await ask('GET'));

    // The gateway does not repeat a POST that a backend may have got.
    answers.clear();
    const stopped = interrupt(backends[0], 'SIGTERM');
    while (backends[0].child.exitCode === null) answers.add(await ask('POST'));
    await stopped;
    backends[1].child.kill('SIGKILL');
    for (let count = 0; count < 50; count += 1) answers.add(await ask('GET'));
    assert.deepEqual(
      [...answers].filter((answer) => !names.includes(answer)),
      [],
    );
    await interrupt(backends[2]);
    assert.equal((await fetch(`http://127.0.0.1:${port}/`)).status, 503);
    await interrupt(gateway, 'SIGTERM');
  },
);

/** Starts one of the guide's services alone, and waits until it serves. */
async function startService(name: string): Promise<{ replica: Pasted; port: number }> {
  const page = 'docs/start/guide.md';
  const [shop, port] = [await paste(page), await freePort()];
  const code = jsBlocks(page).find((block) => block.includes(`${name}.register(`)) ?? '';
  const path = join(FOLDER, `${name}-${port}.mjs`);
  const module = runnableModule({ where: page, code, isRunnable: true }, '../..');
  writeFileSync(path, module.replace('shop.mjs', basename(shop.path)));
  const replica = starterOf(path)(`${port}`);
  await replica.printed(/serves/);
  return { replica, port };
}

for (const [name, other] of [
  ['products', 'orders'],
  ['orders', 'products'],
] as const) {
  slow(`without ${other}, the guide's ${name} answers 502 and says why`, NEEDS_UNIX, async () => {
    const { replica, port } = await startService(name);
    const answer = await fetch(`http://127.0.0.1:${port}/`);
    assert.equal(answer.status, 502);
    assert.match(await answer.text(), new RegExp(other));
    await interrupt(replica);
  });
}

slow('the servers of the manual stop beside clients that linger', NEEDS_UNIX, async () => {
  const guide = await startService('products');
  const [start, port] = [await paste('docs/use/service-discovery.md'), await freePort()];
  const [backend, other, gateway] = [start(), start(), start.gateway(`${port}`)];
  const url = await backend.printed(/serves (\S+)/);
  await Promise.all([other.printed(/serves/), gateway.printed(/is ready/)]);
  await Promise.all([
    stopBesideClients(`http://127.0.0.1:${guide.port}`, () => interrupt(guide.replica)),
    stopBesideClients(url, () => interrupt(backend)),
    stopBesideClients(`http://127.0.0.1:${port}`, () => interrupt(gateway, 'SIGTERM')),
  ]);
  await interrupt(other);
});

slow('under node:cluster, each backend of the manual has its own URL', NEEDS_UNIX, async (t) => {
  const { path } = await paste('docs/use/service-discovery.md');
  cluster.setupPrimary({ exec: path, execArgv: [], silent: true });
  const workers = [cluster.fork().process, cluster.fork().process];
  t.after(() => workers.forEach((worker) => worker.kill('SIGKILL')));
  const urls = await Promise.all(workers.map((it) => follow(it).printed(/serves (\S+)/)));
  assert.notEqual(urls[0], urls[1]);
});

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

test('package imports in a runnable block resolve to the sources', () => {
  const code =
    "import { NetworkDB } from 'networkdb';\nimport x from 'networkdb/other';\nNetworkDB; x;\n";
  const module = runnableModule({ where: '', code, isRunnable: true }, '../..');
  assert.match(module, /from '\.\.\/\.\.\/src\/index\.ts'/);
  assert.match(module, /from 'networkdb\/other'/);
});
