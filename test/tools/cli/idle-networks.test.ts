// The commands on networks that have no member.
import assert from 'node:assert/strict';

import type { NetworkDBOptions } from '../../../src/networkdb/index.ts';
import { json } from '../../../src/networkdb/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { runCommand, settleFully, startCommand } from '../../support/command.ts';
import { slow } from '../../support/slow.ts';

const KEY = '07'.repeat(32);

async function start(options: NetworkDBOptions = {}) {
  const cluster = new DbCluster();
  const members = await cluster.spawnJoinedDbs(6, { ...options, encryption: { keys: [KEY] } });
  for (const { db } of members)
    await settleFully(cluster, db.on('warning', () => undefined).joinNetwork('hosts'));
  const sleep = (ms: number): Promise<void> =>
    settleFully(cluster, new Promise((resolve) => void cluster.clock.schedule(ms, resolve)));
  const visit = async (at: number, name: string, plan?: string): Promise<string | undefined> => {
    const network = await settleFully(cluster, members[at]!.db.joinNetwork(name));
    const settings = network.table('settings', json<string>(), { lifetime: 'network' });
    if (plan !== undefined) settings.set('plan', plan);
    const found = settings.get('plan');
    network.leave();
    await sleep(2_000);
    return found;
  };
  const run = (args: readonly string[], input = KEY) =>
    runCommand(cluster, [...args, '--seed', '10.1.0.1', '--key-file', '-'], {
      input,
      piped: KEY,
    });
  const begin = (args: readonly string[]) =>
    startCommand(cluster, [...args, '--seed', '10.1.0.1', '--key-file', '-'], { input: KEY });
  return { begin, members, run, sleep, visit };
}

slow('get, set and delete work on an idle network', async () => {
  const { run, visit } = await start();
  await visit(1, 'acme', 'free');
  assert.match((await run(['get', 'acme', 'settings', 'plan'])).output, /free/);
  assert.equal((await run(['set', 'acme', 'settings', 'plan', '"gold"'])).exitCode, 0);
  assert.equal(await visit(0, 'acme'), 'gold');
  assert.equal((await run(['delete', 'acme', 'settings', 'plan'])).exitCode, 0);
  assert.equal(await visit(3, 'acme'), undefined);
});

slow('tables lists an idle network once, without members', async () => {
  const { run, visit } = await start();
  await visit(1, 'acme', 'free');
  const { exitCode, output } = await run(['tables']);
  const rows = output.split('\n').filter((it) => it.includes('acme'));
  assert.deepEqual([exitCode, rows.length], [0, 1]);
  assert.match(rows[0]!, /^acme +settings +1 +0 +0/);
});

slow('watch shows an idle network, and follows commands and visitors', async () => {
  const { begin, run, sleep, visit } = await start();
  await visit(1, 'acme', 'free');
  const { output } = begin(['watch', 'acme']);
  const latest = async (): Promise<string> => {
    await sleep(5_000);
    return output().trimEnd().split('\n').at(-1)!;
  };
  assert.match(await latest(), /^\+ acme settings plan .*"free"/);
  await run(['set', 'acme', 'settings', 'plan', '"gold"']);
  assert.match(await latest(), /^~ acme settings plan .*"gold"/);
  await visit(4, 'acme', 'trial');
  assert.match(await latest(), /^[+~] acme settings plan .*"trial"/);
  await run(['delete', 'acme', 'settings', 'plan']);
  assert.match(await latest(), /^- acme settings plan/);
});

slow('import restores idle networks into a new cluster, all or one', async () => {
  const old = await start();
  for (const name of ['acme', 'initech']) await old.visit(1, name, name);
  const backup = (await old.run(['export'])).output;
  const { run, visit } = await start();
  assert.equal((await run(['import', 'file', '--network', 'acme'], backup)).exitCode, 0);
  assert.doesNotMatch((await run(['export'])).output, /initech/);
  assert.equal((await run(['import', 'file'], backup)).exitCode, 0);
  assert.deepEqual([await visit(2, 'acme'), await visit(3, 'initech')], ['acme', 'initech']);
});

slow('export fails, and names the idle network whose holders are all silent', async () => {
  const { members, run, sleep, visit } = await start();
  await visit(1, 'acme', 'gold');
  await visit(0, 'initech', 'free');
  for (const { runtime } of members.slice(1, 3)) runtime.pause(600_000);
  await sleep(30_000);
  const { exitCode, told } = await run(['export']);
  const gaps = told.filter((it) => it.includes('may have newer entries')).join();
  assert.deepEqual([exitCode, gaps.includes('acme'), gaps.includes('initech')], [1, true, false]);
  const notesOf = async (network: string): Promise<string> =>
    (await run(['get', network, 'settings'])).told.join();
  assert.match(await notesOf('acme'), /the failed member d\d may have newer entries/);
  assert.doesNotMatch(await notesOf('acne'), /newer entries/);
});

for (const cure of ['start the other hosts', 'let a member join the network once'])
  slow(`no command takes an old file for current, until you ${cure}`, async () => {
    const cluster = new DbCluster();
    const disks = [new MemoryFiles(), new MemoryFiles()];
    const boot = async (at: number) => {
      const options = { encryption: { keys: [KEY] }, tables: { file: '/tables' } };
      return (await cluster.spawnDb(options, `10.1.0.${at + 1}`, { files: disks[at]! })).db.on(
        'warning',
        () => undefined,
      );
    };
    const sleep = (ms: number): Promise<void> =>
      settleFully(cluster, new Promise((resolve) => void cluster.clock.schedule(ms, resolve)));
    const run = (...args: string[]) =>
      runCommand(cluster, [...args, '--seed', '10.1.0.1', '--key-file', '-'], { input: KEY });
    const [first, last] = [await boot(0), await boot(1)];
    await settleFully(cluster, last.join(['10.1.0.1']));
    const network = await settleFully(cluster, last.joinNetwork('acme'));
    const settings = network.table('settings', json<string>(), { lifetime: 'network' });
    settings.set('plan', 'free');
    await sleep(3_000);
    await settleFully(cluster, first.stop());
    settings.set('plan', 'gold');
    await settleFully(cluster, last.stop());

    const old = await boot(0);
    const stale = await run('export');
    assert.equal(stale.exitCode, 1);
    assert.match(stale.told.join(), /acme: another host's tables file may have newer entries/);
    assert.match((await run('get', 'acme', 'settings')).told.join(), /note: /);
    const status = await run('status', '--json');
    assert.match(status.output, /"code": ?"old-file"[^]*acme/);
    for (const words of [
      ['set', 'acme', 'settings', 'seats', '3'],
      ['export', 'acme', 'settings', '--plain'],
    ]) {
      const { exitCode, told } = await run(...words);
      assert.match(told.join(), /another host's tables file may have newer entries of .*acme/);
      assert.deepEqual([exitCode, status.exitCode], [1, 1]);
    }

    assert.ok((await run('doctor')).output.includes(cure));
    const isBack = cure === 'start the other hosts';
    if (isBack) await settleFully(cluster, (await boot(1)).join(['10.1.0.1']));
    else (await settleFully(cluster, old.joinNetwork('acme'))).leave();
    await sleep(10_000);
    const { exitCode, output } = await run('export');
    assert.deepEqual([exitCode, output.includes(isBack ? 'gold' : 'free')], [0, true]);
    assert.doesNotMatch((await run('status', '--json')).output, /old-file/);
  });

slow('status names a network that has too few copies', async () => {
  const { run, sleep, visit } = await start({ limits: { maxKeptBytes: 0 } });
  await visit(1, 'acme', 'gold');
  await sleep(130_000);
  const { exitCode, output } = await run(['status', '--json']);
  assert.equal(exitCode, 1);
  assert.match(output, /"code": ?"copies"[^]*acme/);
});
