import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { test } from 'node:test';

import type { Child } from '../../testkit/child.ts';
import { LIMIT_MS } from '../apps/app.ts';
import { Page } from './page.ts';
import type { Language } from './reader.ts';
import { Reader } from './reader.ts';
import { toggleFlags } from './toggles.ts';

/*
 * Follows the README and the guide word for word, against the packed package, and compares what they promise.
 * It needs root for a network namespace, and `ip` and `curl`:
 *
 *   .ci/run manual
 */

const LANGUAGES: readonly Language[] = ['JavaScript', 'strict TypeScript'];

async function pressCtrlC(terminal: Child): Promise<void> {
  assert.deepEqual(await terminal.stop('SIGINT', LIMIT_MS), { code: 0, signal: null });
}

async function terminate(terminal: Child): Promise<void> {
  assert.deepEqual(await terminal.stop('SIGTERM', LIMIT_MS), { code: 0, signal: null });
}

async function followReadme(reader: Reader): Promise<void> {
  const readme = new Page('README.md');
  // The steps demo and stranger of .ci/run run these two.
  assert.deepEqual(readme.nextCommands(), ['npm ci && npm run demo', 'npm ci && npm test']);
  const program = readme.next('js');
  const snippets: string[] = [];
  while (readme.unread[0] === 'ts') snippets.push(readme.next('ts'));

  await reader.install('networkdb', readme.quotes('npm ci && npm pack'));
  await reader.install('tools', 'npm install --prefix . pnpm@10');
  process.env['PATH'] =
    `${process.env['PATH'] ?? ''}:${join(reader.home, 'tools', 'node_modules', '.bin')}`;
  for (const command of readme.nextCommands()) {
    const project = `with-${command.split(' ')[0]}`;
    assert.doesNotMatch(await reader.install(project, `npm init -y && ${command}`), /\bwarn\b/i);
    for (const language of LANGUAGES) {
      reader.save(project, { [readme.quotes('service.mjs')]: program }, language);
      await runInTwoTerminals(reader, project, readme.quotes('node service.mjs'));
    }
  }
  for (const language of LANGUAGES) await runSnippets(reader, 'with-npm', snippets, language);
  assert.deepEqual(readme.unread, []);
}

async function runInTwoTerminals(reader: Reader, project: string, command: string): Promise<void> {
  const [first, second] = [reader.start(project, command), reader.start(project, command)];
  const [, nameOfFirst] = await second.prints(/^create (\w+)$/m, LIMIT_MS);
  const [, nameOfSecond] = await first.prints(/^create (\w+)$/m, LIMIT_MS);
  assert.notEqual(nameOfFirst, nameOfSecond);
  await pressCtrlC(second);
  await first.prints(new RegExp(`^delete ${nameOfSecond}$`, 'm'), LIMIT_MS);
  await terminate(first);
}

/** Gives a snippet that registers an address a server, which runs on loopback instead. */
function withBackend(code: string): string {
  if (!code.includes('.register(')) return code;
  return `import { createServer } from 'node:http';
    createServer((_, answer) => answer.end('{}')).listen(3000, '127.0.0.1');
    ${code.replace('10.0.0.5', '127.0.0.1')}`;
}

/** Runs each snippet on a replica with a key. One that reads messages must print that of a second replica. */
async function runSnippets(
  reader: Reader,
  project: string,
  snippets: readonly string[],
  language: Language,
): Promise<void> {
  const env = { CLUSTER_KEYS: randomBytes(32).toString('hex') };
  const programs = snippets.map((code, at): [string, string] => {
    const start = code.includes('joinCluster(')
      ? ''
      : "const { db, network } = await joinCluster('shop');\nconsole.log('joined');";
    const imports = "import { joinCluster, json } from 'networkdb';";
    const keys = `const oldKey = String(process.env.CLUSTER_KEYS), newKey = '${'08'.repeat(32)}';`;
    const body = code.includes('keyring')
      ? `${keys}\nfor (const step of [1, 2, 3]) {\n${code}}`
      : withBackend(code);
    return [`snippet-${at}.mjs`, [imports, start, body, 'process.exit();'].join('\n')];
  });
  reader.save(project, Object.fromEntries(programs), language);
  for (const [name, code] of programs) {
    const replica = reader.start(project, `node ${name}`, env);
    if (code.includes('for await')) {
      await replica.prints(/^joined$/m, LIMIT_MS);
      reader.start(project, `node ${name}`, env);
      await replica.prints(/^\w+ { changed: '\/prices' }$/m, LIMIT_MS);
    } else assert.equal(await replica.ended(LIMIT_MS), 0, replica.tail());
    await reader.closeTerminals();
  }
}

async function followGuide(reader: Reader, language: Language): Promise<void> {
  const guide = new Page('docs/start/guide.md');
  const project = `guide-${LANGUAGES.indexOf(language)}`;
  const startReplica = async (command: string): Promise<Child> => {
    const replica = reader.start(project, command);
    await replica.prints(/^ready on port/m, LIMIT_MS);
    return replica;
  };

  guide.quotes('npm ci && npm pack'); // The README's test has run it.
  for (const command of guide.nextCommands()) await reader.install(project, command);
  const program = guide.next('js');
  reader.save(project, { [guide.quotes('main.mjs')]: program }, language);

  const starts = guide.nextCommands();
  const replicas = await Promise.all(starts.map(startReplica));
  const warning = new RegExp(guide.quotes('CLUSTER_KEYS is not set'));
  for (const replica of replicas) await replica.prints(warning, LIMIT_MS);
  let printed = '';
  for (const command of guide.nextCommands()) printed += await reader.run(project, command);
  const promised = guide.next('text');
  // Notes follow the verdict.
  assert.equal(printed.slice(0, promised.length), promised, printed);

  // A client that connects and sends nothing, as a browser may, must not keep a replica from stopping.
  const idle = `node -e "net.connect(3001, '127.0.0.1', () => console.log('connected'))"`;
  await reader.start(project, idle).prints(/^connected$/m, LIMIT_MS);
  await pressCtrlC(replicas[0]!);
  replicas[0] = await startReplica(starts[0]!);
  assert.equal(await reader.run(project, 'curl localhost:3001/theme'), 'dark\n');
  for (const replica of replicas) await pressCtrlC(replica);

  for (const command of guide.nextCommands()) await reader.run(project, command);
  const withKey = guide.quotes('node --env-file=.env main.mjs 3001');
  const keyedStarts = ['3001', '3002', '3003'].map((port) => withKey.replace('3001', port));
  const keyed = await Promise.all(keyedStarts.map(startReplica));
  assert.equal(await reader.run(project, 'curl localhost:3001/theme'), 'not set\n');
  const status = guide.quotes('npx networkdb status --key-file .env');
  assert.match(await reader.run(project, status), /^shop: OK, 3 members\n/);
  for (const replica of keyed) assert.doesNotMatch(replica.output, /WARN_UNENCRYPTED/);

  // The restarts that follow show that the key in .env still admits a replica after the rotation.
  for (const command of guide.nextCommands()) await reader.run(project, command);

  const tuned = program.replace(/^.*await joinCluster.*\n/m, guide.next('js'));
  reader.save(project, { 'main.mjs': tuned }, language);
  for (const [at, start] of keyedStarts.entries()) {
    await pressCtrlC(keyed[at]!);
    keyed[at] = await startReplica(start);
    if (at > 0) continue;
    const halfway = await reader.run(project, `${status} || true`);
    assert.ok(halfway.includes(guide.quotes('a different profile')), halfway);
  }
  assert.match(await reader.run(project, status), /^shop: OK, 3 members\n/);
  for (const replica of keyed) await pressCtrlC(replica);

  // Nothing answers at this address of the namespace, so the replica stays joining.
  const silent = { NETWORKDB_SEEDS: '192.168.77.3', NETWORKDB_SILENT_SEEDS: 'wait' };
  const joining = reader.start(project, withKey, silent);
  const probe = 'curl --retry 20 --retry-delay 1 --retry-connrefused -I localhost:3001/ready';
  await reader.start(project, probe).prints(/^HTTP\S+ 503/m, LIMIT_MS);
  await pressCtrlC(joining);
  assert.doesNotMatch(joining.output, /^ +at /m, 'an orderly stop prints no stack');

  // The Compose suite of `npm run test:kubernetes` plays the last step.
  assert.match(guide.next('sh'), /^docker compose up/m);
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
  await reader.sitDown();
  await t.test('the README', () => followReadme(reader));
  for (const language of LANGUAGES)
    await t.test(`the guide, in ${language}`, () => followGuide(reader, language));
  await t.test(
    "the guide's service keeps each confirmed PUT through a freeze and a partition",
    async (t) => {
      const guide = new Page('docs/start/guide.md');
      guide.nextCommands();
      reader.save('guide-0', { 'main.mjs': guide.next('js') }, 'JavaScript');
      t.diagnostic(`${await toggleFlags(join(reader.home, 'guide-0'))} PUTs were confirmed`);
    },
  );
});
