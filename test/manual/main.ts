import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as wait } from 'node:timers/promises';

import type { Child } from '../../testkit/child.ts';
import { LIMIT_MS } from '../apps/app.ts';
import { Page } from './page.ts';
import { Reader } from './reader.ts';
import { FLAG_SERVICE, toggleFlags } from './toggles.ts';

/*
 * Follows the README and the guide word for word, against the packed package, and compares what they promise.
 * It needs root for a network namespace, and `ip` and `curl`:
 *
 *   .ci/run manual
 */

/** .ci/run has packed the package, and passes its path. */
const PACK = 'npm ci && npm pack';

async function pressCtrlC(terminal: Child): Promise<void> {
  assert.deepEqual(await terminal.stop('SIGINT', LIMIT_MS), { code: 0, signal: null });
}

async function terminate(terminal: Child): Promise<void> {
  assert.deepEqual(await terminal.stop('SIGTERM', LIMIT_MS), { code: 0, signal: null });
}

async function followReadme(reader: Reader): Promise<void> {
  const readme = new Page('README.md');
  const [install = ''] = readme.nextCommands();
  const withPnpm = new Page('docs/start/toolchains.md').quotes('pnpm add');
  const installs = [install, install.replace('npm install', withPnpm)];
  // The steps demo and stranger of .ci/run run these two.
  assert.deepEqual(readme.nextCommands(), ['npm ci && npm run demo', 'npm ci && npm test']);
  const [stock, tuned, rotate] = [readme.next('js'), readme.next('js'), readme.next('js')];
  const firstCall = new Page('docs/start/first-call.md');
  const [service, gateway] = [firstCall.next('js'), firstCall.next('js')];
  assert.deepEqual([...readme.unread, ...firstCall.unread], []);
  const withFile = readme.quotes("joinCluster('shop', { tables: { file: 'shop.tables' } })");
  const programs = {
    [readme.quotes('stock.mjs')]: stock,
    'kept.mjs': stock.replace("joinCluster('shop')", withFile),
    'tuned.mjs': `${tuned}process.exit();`,
    [readme.quotes('rotate.mjs')]: rotate,
    [firstCall.quotes('service.mjs')]: service,
    [firstCall.quotes('gateway.mjs')]: gateway,
  };

  readme.quotes(PACK);
  await reader.install('tools', 'npm install --prefix . pnpm@10');
  process.env['PATH'] =
    `${process.env['PATH'] ?? ''}:${join(reader.home, 'tools', 'node_modules', '.bin')}`;
  for (const command of installs) {
    const project = `with-${command.split(' ')[0]}`;
    assert.doesNotMatch(await reader.install(project, `npm init -y && ${command}`), /\bwarn\b/i);
    await reader.save(project, programs);
    await shareStock(reader, project, readme);
    await reader.closeTerminals();
  }
  await keepStock(reader, 'with-npm');
  await reader.run('with-npm', 'node tuned.mjs');
  await rotateBesideStock(reader, 'with-npm', readme);
  await callByName(reader, 'with-npm', firstCall);
}

async function shareStock(
  reader: Reader,
  project: string,
  readme: Page,
  env: Record<string, string> = {},
): Promise<Child[]> {
  const lines = ['apples 3', 'pears 5'].map((line) => readme.quotes(line));
  const terminals = lines.map((it) =>
    reader.start(project, readme.quotes(`node stock.mjs ${it}`), env),
  );
  for (const terminal of terminals)
    for (const line of lines) await terminal.prints(new RegExp(`^${line}$`, 'm'), LIMIT_MS);
  return terminals;
}

/** The program has no handler for Ctrl+C, so its file must hold the entry without a clean stop. */
async function keepStock(reader: Reader, project: string): Promise<void> {
  const writer = reader.start(project, 'node kept.mjs apples 3');
  await writer.prints(/^apples 3$/m, LIMIT_MS);
  await wait(2_000);
  await writer.stop('SIGINT', LIMIT_MS);
  await reader.start(project, 'node kept.mjs').prints(/^apples 3$/m, LIMIT_MS);
  await reader.closeTerminals();
}

async function rotateBesideStock(reader: Reader, project: string, readme: Page): Promise<void> {
  const env = { CLUSTER_KEYS: randomBytes(32).toString('hex') };
  const terminals = await shareStock(reader, project, readme, env);
  const job = reader.start(project, 'node rotate.mjs', env);
  assert.equal(await job.ended(LIMIT_MS), 0, job.tail());
  const saved = await reader.run(project, 'cat new-keys.txt');
  reader.start(project, 'node stock.mjs plums 7', { CLUSTER_KEYS: saved });
  for (const terminal of terminals) await terminal.prints(/^plums 7$/m, LIMIT_MS);
  await assert.rejects(
    reader.run(project, `CLUSTER_KEYS=${env.CLUSTER_KEYS} npx networkdb status`),
    { code: 3 },
  );
  await reader.closeTerminals();
}

async function callByName(reader: Reader, project: string, page: Page): Promise<void> {
  const start = (port: number): Child =>
    reader.start(project, page.quotes(`node service.mjs ${port}`));
  const [first, second] = [start(3001), start(3002)];
  for (const terminal of [first, second])
    await terminal.prints(/^hello from 3002\nhello from 3001$/m, LIMIT_MS);
  reader.start(project, 'node gateway.mjs');
  const curl = 'curl -s --retry 20 --retry-delay 1 --retry-connrefused localhost:8080';
  assert.match(await reader.run(project, curl), /^hello from 300[12]$/);
  await second.stop('SIGKILL');
  await first.prints(new RegExp(`^[^]{${first.output.length},}(hello from 3001\n){3}`), LIMIT_MS);
  await pressCtrlC(first);
  assert.doesNotMatch(first.output, /Error/);
  await reader.closeTerminals();
}

async function followGuide(reader: Reader): Promise<void> {
  const guide = new Page('docs/start/guide.md');
  const project = 'guide';
  const run = (...commands: string[]): Promise<string> =>
    reader.run(project, commands.join(' && '));
  const start = async (command: string): Promise<Child> => {
    const terminal = reader.start(project, command);
    await terminal.prints(/^\w+ serves http/m, LIMIT_MS);
    return terminal;
  };

  const assertDiscount = async (port: number): Promise<void> =>
    assert.equal(await run(`curl localhost:${port}`), 'tea: 25 % off\n');

  // Steps 1 and 2: install, and join.
  guide.quotes(PACK);
  for (const command of guide.nextCommands()) await reader.install(project, command);
  const shop = guide.next('js');
  const changeCall = (): Promise<void> =>
    reader.save(project, {
      'shop.mjs': shop.replace(/^.*await joinCluster.*\n/m, guide.next('js')),
    });

  // Step 3: write and read.
  await reader.save(project, {
    [guide.quotes('shop.mjs')]: shop,
    [guide.quotes('admin.mjs')]: guide.next('js'),
  });
  const starts = guide.nextCommands();
  const admins: Child[] = [];
  for (const command of starts) admins.push(await start(command));
  const restart = async (at: number, command: string): Promise<void> => {
    await pressCtrlC(admins[at]!);
    admins[at] = await start(command);
  };
  const warning = new RegExp(guide.quotes('CLUSTER_KEYS is not set'));
  for (const terminal of admins) await terminal.prints(warning, LIMIT_MS);
  assert.equal(await run(...guide.nextCommands()), guide.next('text'));
  // A client that connects and sends nothing, as a browser may, must not keep a member from stopping.
  const idle = `node -e "net.connect(3001, '127.0.0.1', () => console.log('connected'))"`;
  await reader.start(project, idle).prints(/^connected$/m, LIMIT_MS);
  await restart(0, starts[0]!);
  assert.equal(await run('curl localhost:3001'), 'tea: 10 % off\n');
  const [set = ''] = guide.nextCommands();
  await run(set);
  await assert.rejects(run(set.replace('25', guide.quotes('250'))), /nothing was changed/);
  await assertDiscount(3002);

  // Step 4: save the table.
  await changeCall();
  for (const [at, command] of starts.entries()) await restart(at, command);
  await Promise.all(admins.map(pressCtrlC));

  // Step 5: add a key, and rotate it.
  await run(...guide.nextCommands());
  const keyedStarts = starts.map((command) => command.replace('node', 'node --env-file=.env'));
  guide.quotes(keyedStarts[0]!);
  for (const [at, command] of keyedStarts.entries()) admins[at] = await start(command);
  await assertDiscount(3001);
  for (const terminal of admins) assert.doesNotMatch(terminal.output, /WARN_UNENCRYPTED/);
  await reader.save(project, { [guide.quotes('rotate.mjs')]: guide.next('js') });
  await run('cp .env old.env', guide.quotes('node --env-file=.env rotate.mjs'));
  await assert.rejects(run('npx networkdb status --key-file old.env'), { code: 3 });

  // Step 6: tune. The restarts also show that a member can join with the key in .env.
  await changeCall();
  const status = guide.quotes('npx networkdb status --key-file .env');
  await restart(0, keyedStarts[0]!);
  const halfway = await run(`${status} || true`);
  assert.ok(halfway.includes(guide.quotes('a different profile')), halfway);
  await restart(1, keyedStarts[1]!);
  assert.equal((await run(status)).split('\n')[0], guide.quotes('shop: OK, 2 members'));

  // Step 7: call by name.
  await reader.save(project, {
    [guide.quotes('products.mjs')]: guide.next('js'),
    [guide.quotes('orders.mjs')]: guide.next('js'),
  });
  const services: Child[] = [];
  for (const command of guide.nextCommands()) services.push(await start(command));
  const answers = await run(...guide.nextCommands());
  assert.deepEqual(answers.split('\n').sort(), guide.next('text').split('\n').sort());
  await pressCtrlC(services.shift()!);
  assert.match(await run('curl localhost:3005 localhost:3005'), /^(total.* port 3004\n){2}$/);
  const listed = await run(guide.quotes('npx networkdb services --key-file .env'));
  // Step 8 needs addresses that other machines can reach.
  const addresses = listed.match(/[\d.]+:300\d\b/g)?.sort();
  assert.deepEqual(addresses, ['192.168.77.2:3004', '192.168.77.2:3005'], listed);
  await Promise.all([...admins, ...services].map(terminate));
  assert.deepEqual(guide.unread, []);
}

if (spawnSync('unshare', ['--net', 'true']).status !== 0) {
  console.log('NOT RUN: the README and the guide, which need root for a network namespace');
  process.exit(2);
}
// The reader has set no variable, and npm only tells what concerns this package.
for (const name of Object.keys(process.env)) {
  if (/^(NETWORKDB_|CLUSTER_KEY|NODE_ENV$)/.test(name)) Reflect.deleteProperty(process.env, name);
}
for (const name of ['audit', 'fund', 'update_notifier'])
  process.env[`npm_config_${name}`] = 'false';
process.env['no_proxy'] = `localhost,${process.env['no_proxy'] ?? process.env['NO_PROXY'] ?? ''}`;
// Without a handler, a signal would end this process and leave the programs running.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

await test('a reader follows the manual', async (t) => {
  const reader = new Reader();
  t.after(() => reader.leave());
  t.afterEach(() => reader.closeTerminals());
  const [tarball] = process.argv.slice(2);
  assert.ok(tarball, 'pass the path of the packed package');
  await reader.sitDown(tarball);
  await t.test('the README', () => followReadme(reader));
  await t.test('the guide', () => followGuide(reader));
  await t.test('set() and flush() keep each write through a freeze and a partition', async (t) => {
    await reader.save('guide', { 'main.mjs': FLAG_SERVICE });
    t.diagnostic(`${await toggleFlags(join(reader.home, 'guide'))} PUTs were confirmed`);
  });
});
