import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { isDeepStrictEqual } from 'node:util';

import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import type { Child } from '../../../testkit/child.ts';
import { App, freeRange, HOST, LIMIT_MS, until } from '../app.ts';
import type { Answer } from '../load.ts';
import { ask, startLoad } from '../load.ts';
import type { Backend } from './commands.ts';
import { PYTHON, startBackend, startExample } from './commands.ts';
import { upstreamsFile } from './file.ts';
import { PROGRAMS } from './programs.ts';

const CONFIGS = 'node_modules/networkdb/examples/upstreams/configs';
const NAMED = process.env['NETWORKDB_PROXIES']?.split(',');
const CHOSEN = NAMED ?? ['nginx'];
/** A backend that has given none of this many answers no longer gets requests. */
const LATEST = 50;

/** Runs examples/upstreams alone and with nginx, or only with the programs that NETWORKDB_PROXIES names. */
export async function upstreams(t: TestContext, tarball: string): Promise<void> {
  const app = await App.install(t, 'test/apps/proxies', tarball);
  cpSync(join(app.folder, CONFIGS), app.folder, {
    recursive: true,
  });
  if (NAMED === undefined) await upstreamsFile(t, app);
  for (const name of CHOSEN) {
    if (name === 'prometheus')
      await t.test('prometheus scrapes the listed instances', (t) => scrape(t, app));
    else
      await t.test(`${name} follows the list, and fails no request`, (t) => deploy(t, app, name));
  }
  if (CHOSEN.includes('nginx'))
    await t.test('an endless request keeps no old worker of nginx', (t) => oldWorker(t, app));
  if (CHOSEN.includes('haproxy'))
    await t.test('a reload that haproxy refuses is repeated', (t) => refusedReload(t, app));
}

/** Besides `orders`, the file has a service without instances, and one with an IPv6 address. */
function startFeeder(t: TestContext, app: App, name: string): Child {
  const { file, reload } = PROGRAMS[name]!;
  const flags = ['--service=nobody', '--service=ip-v6', `--format=${name}`, `--file=${file}`];
  return startExample(t, app, 'upstreams', [...flags, '--', ...reload]);
}

/** Starts a program on its first file, before any backend runs. */
async function startProgram(
  t: TestContext,
  app: App,
  name: string,
): Promise<{ url: string; feeder: Child; program: Child }> {
  const {
    config,
    adapt = String,
    prepare,
    file,
    start,
  } = PROGRAMS[name] ?? assert.fail(`unknown: ${name}`);
  if (prepare !== undefined) await app.run(['sh', '-c', prepare]);
  const [port, path] = [await freeRange(1), join(app.folder, config)];
  const sample = readFileSync(join(app.folder, CONFIGS, config), 'utf8');
  writeFileSync(path, adapt(sample.replace('8080', `${port}`)));
  registry(await app.join(t, 'shop'), 'ip-v6', json()).register({
    url: `http://[::1]:${await freeRange(1)}`,
  });
  const feeder = startFeeder(t, app, name);
  await until(
    () => `${file}: ${feeder.tail()}`,
    () => existsSync(join(app.folder, file)),
  );
  const program = app.start(start(port));
  t.after(() => program.stop());
  const url = `http://${HOST}:${port}`;
  return { url, feeder, program };
}

async function deploy(t: TestContext, app: App, name: string): Promise<void> {
  const { url, feeder, program } = await startProgram(t, app, name);
  const [first, second] = [await startBackend(t, app), await startBackend(t, app)];
  const updated = feeder.prints(/^orders: \S+:\d+ \S+:\d+$[^]*^updated/m, LIMIT_MS);
  await Promise.race([updated, program.exited]);
  assert.ok(!program.isOver, program.tail());
  await until(
    () => `an answer: ${program.tail()}`,
    async () => (await ask(url)).status === 200,
  );

  const answers: Answer[] = [];
  const stopLoad = startLoad(
    t,
    () => url,
    async () => {
      const answer = await ask(url, answers.length % 2 === 0 ? 'GET' : 'POST');
      answers.push(answer);
      return answer;
    },
  );
  const untilServing = (...backends: Backend[]): Promise<void> => {
    const [from, ports] = [answers.length, new Set(backends.map(({ port }) => `${port}`))];
    const latest = (): Set<string> => new Set(answers.slice(-LATEST).map(({ body }) => body));
    return until(
      () => `answers of ${[...ports].join()}, not ${[...latest()].join()}: ${program.tail()}`,
      () => answers.length >= from + LATEST && isDeepStrictEqual(latest(), ports),
    );
  };
  await untilServing(first, second);

  // A sick backend still answers, so only a reload takes its requests away, and no retry of the proxy.
  first.setSick(true);
  await untilServing(second);
  first.setSick(false);
  await untilServing(first, second);

  assert.equal((await feeder.stop()).code, 0, feeder.tail());
  await untilServing(first, second);
  startFeeder(t, app, name);

  // The old backends stop as soon as the new one serves, so that one change closely follows another.
  const third = await startBackend(t, app);
  await until(
    () => 'the new backend',
    () => answers.some(({ body }) => body === `${third.port}`),
  );
  const exits = await Promise.all([first.child.stop(), second.child.stop()]);
  assert.deepEqual(
    exits.map(({ code }) => code),
    [0, 0],
  );
  await untilServing(third);
  assert.deepEqual(
    (await stopLoad()).filter(({ status }) => status !== 200),
    [],
  );
  t.diagnostic(`${answers.length} requests`);
}

async function refusedReload(t: TestContext, app: App): Promise<void> {
  const { url, feeder } = await startProgram(t, app, 'haproxy');
  await feeder.prints(/^updated/m, LIMIT_MS);
  const path = join(app.folder, 'haproxy.cfg');
  const config = readFileSync(path, 'utf8');
  writeFileSync(path, `${config}  typo\n`);
  const backend = await startBackend(t, app);
  await feeder.prints(/refused the reload[^]*trying again/, LIMIT_MS);
  writeFileSync(path, config);
  await untilAnswers(url, backend);
}

async function oldWorker(t: TestContext, app: App): Promise<void> {
  const { url, feeder } = await startProgram(t, app, 'nginx');
  await feeder.prints(/^updated/m, LIMIT_MS);
  const path = join(app.folder, 'nginx.conf');
  writeFileSync(
    path,
    readFileSync(path, 'utf8').replace(/(?<=^worker_shutdown_timeout )\w+/m, '1s'),
  );
  const backend = await startBackend(t, app, ['--stop-signal=SIGKILL', '--', ...PYTHON]);
  await untilAnswers(url, backend);
  // Without the limit, the worker would stay, and answer with 504 after a minute.
  const cut = assert.rejects(fetch(`${url}/held`), /fetch failed/);
  await backend.child.prints(/holding/, LIMIT_MS);
  await app.run(PROGRAMS['nginx']!.reload);
  await cut;
}

function untilAnswers(url: string, { port }: Backend): Promise<void> {
  return until(
    () => `an answer of ${port}`,
    async () => (await ask(url)).body === `${port}`,
  );
}

interface Targets {
  readonly data: {
    activeTargets: { labels: { instance: string; service: string }; health: string }[];
  };
}

async function scrape(t: TestContext, app: App): Promise<void> {
  const { url, program } = await startProgram(t, app, 'prometheus');
  const untilTargets = (...backends: Backend[]): Promise<void> =>
    until(
      () => `${backends.length} targets: ${program.tail()}`,
      async () => {
        const { status, body } = await ask(`${url}/api/v1/targets`);
        if (status !== 200) return false;
        const targets = (JSON.parse(body) as Targets).data.activeTargets
          .filter(({ labels }) => labels.service === 'orders')
          .map(({ labels, health }) => `${labels.instance} ${health}`);
        return isDeepStrictEqual(
          targets.sort(),
          backends.map(({ port }) => `${HOST}:${port} up`).sort(),
        );
      },
    );
  const [first, second] = [await startBackend(t, app), await startBackend(t, app)];
  await untilTargets(first, second);
  first.setSick(true);
  await untilTargets(second);
  first.setSick(false);
  await second.child.stop();
  await untilTargets(first);
}
