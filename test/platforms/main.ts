import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import { LIMIT_MS } from '../apps/app.ts';
import { Page } from '../manual/page.ts';
import { Machine } from './machine.ts';

/*
 * Plays docs/run/platforms.md on imitations of those networks. It needs root, `ip` and `nft`:
 *
 *   .ci/run platforms
 */

type Variables = Readonly<Record<string, string>>;
/** A machine, and the variables of its replica. */
type Replica = readonly [Machine, Variables];

const WRONG_ADDRESS = /WARN_ADVERTISE_MISMATCH\W.*?(this member .* NETWORKDB_ADVERTISE=(\S+) .*)/;

const page = new Page('docs/run/platforms.md');
const [flyToml, ecsJson, dockerRun, tunnelWarning] = ['toml', 'json', 'sh', 'text'].map(
  (language) => page.next(language),
) as [string, string, string, string];
assert.deepEqual(page.unread, []);

function variablesIn(code: string): Variables {
  const found = code.matchAll(/(NETWORKDB_\w+)(?: = "|=|", "value": ")([^"\s]+)/g);
  return Object.fromEntries([...found].map(([, name = '', value = '']) => [name, value]));
}

/** Starts the replicas without `NETWORKDB_ADVERTISE`, and checks that they stay apart. @returns their output up to `last` */
async function stayApart(replicas: readonly Replica[], last = /^apart$/m): Promise<string[]> {
  const members = replicas.map(([machine, env]) =>
    machine.start({ ...env, NETWORKDB_ADVERTISE: '' }),
  );
  for (const member of members) {
    await member.prints(/^(apart\n[^]*){3}/m, LIMIT_MS);
    await member.prints(last, LIMIT_MS);
  }
  for (const member of members) await member.stop('SIGKILL');
  for (const { output } of members) assert.doesNotMatch(output, /^together$/m);
  return members.map(({ output }) => output);
}

/** Checks that the replicas call and probe each other, and that none doubts its address or its seeds. */
async function comeTogether(replicas: readonly Replica[]): Promise<void> {
  const members = replicas.map(([machine, env]) => machine.start(env));
  for (const member of members) await member.prints(/^together$/m, LIMIT_MS);
  for (const { output } of members) assert.doesNotMatch(output, /WARN_(ADVERTISE|SEEDS)/);
}

async function fly(t: TestContext): Promise<void> {
  const addresses = ['fdaa:0:1:a::2', 'fdaa:0:1:b::2'];
  const app = addresses.map((address) => `${address} shop.internal`);
  const machines = await Promise.all(
    addresses.map((address) => Machine.create(t, [...app, `${address} fly-local-6pn`])),
  );
  machines[0]!.wire('eth0', machines[1]!);
  for (const [at, machine] of machines.entries())
    machine.run(
      `ip address add 172.19.${at}.2/29 dev eth0`,
      `ip route add default via 172.19.${at}.1`,
      `ip address add ${addresses[at]}/112 dev eth0 nodad`,
      'ip route add fdaa::/16 dev eth0',
    );
  const replicas = machines.map((machine): Replica => [machine, variablesIn(flyToml)]);
  const outputs = await stayApart(replicas, WRONG_ADDRESS);
  for (const output of outputs) assert.match(output, /^joining$/m);
  assert.deepEqual(
    outputs.map((output) => WRONG_ADDRESS.exec(output)?.[2]),
    addresses,
  );
  await comeTogether(replicas);
}

async function ecs(t: TestContext): Promise<void> {
  const variables = variablesIn(ecsJson);
  const addresses = ['10.0.1.11', '10.0.1.12'];
  const service = addresses.map((address) => `${address} ${variables['NETWORKDB_SEEDS']}`);
  const tasks = await Promise.all(addresses.map(() => Machine.create(t, service)));
  tasks[0]!.wire('eth1', tasks[1]!);
  for (const [at, task] of tasks.entries()) {
    task.addDeadEnd('eth0');
    task.run(
      'ip address add 169.254.172.2/22 dev eth0',
      `ip address add ${addresses[at]}/24 dev eth1`,
      'ip route add default via 10.0.1.1',
    );
  }
  await comeTogether(tasks.map((task) => [task, variables]));
}

async function docker(t: TestContext): Promise<void> {
  const addresses = ['10.0.0.5', '10.0.0.6'];
  const hosts = await Promise.all(addresses.map(() => Machine.create(t)));
  hosts[0]!.wire('lan', hosts[1]!);
  const replicas: Replica[] = [];
  for (const [at, address] of addresses.entries()) {
    const [host, container] = [hosts[at]!, await Machine.create(t)];
    const inside = `172.17.0.${at + 2}`;
    const own = dockerRun.replaceAll(/(?<=-p |ADVERTISE=)10\.0\.0\.5/g, address);
    const published = [...own.matchAll(/-p ([\d.]+):(\d+):(\d+)\/(\w+)/g)].map(
      ([, bound, outer, inner, protocol]) =>
        `nft add rule nat in ip daddr ${bound} ${protocol} dport ${outer} dnat to ${inside}:${inner}`,
    );
    host.wire('eth0', container);
    container.run(`ip address add ${inside}/16 dev eth0`, 'ip route add default via 172.17.0.1');
    host.run(
      `ip address add ${address}/24 dev lan`,
      'ip address add 172.17.0.1/16 dev eth0',
      'echo 1 > /proc/sys/net/ipv4/ip_forward',
      'nft add table nat',
      'nft "add chain nat in { type nat hook prerouting priority -100; }"',
      'nft "add chain nat out { type nat hook postrouting priority 100; }"',
      'nft add rule nat out ip saddr 172.17.0.0/16 masquerade',
      ...published,
    );
    replicas.push([container, variablesIn(own)]);
  }
  await stayApart(replicas);
  await comeTogether(replicas);
}

async function tunnel(t: TestContext): Promise<void> {
  const addresses = ['10.8.0.1', '10.8.0.2'];
  const machines = await Promise.all(addresses.map(() => Machine.create(t)));
  machines[0]!.wire('wg0', machines[1]!);
  for (const [at, machine] of machines.entries()) {
    machine.addDeadEnd('eth0');
    machine.run(
      `ip address add 192.168.${at + 1}.2/24 dev eth0`,
      `ip route add default via 192.168.${at + 1}.1`,
      `ip address add ${addresses[at]}/32 dev wg0`,
      'ip route add 10.8.0.0/24 dev wg0',
    );
  }
  const NETWORKDB_SEEDS = addresses.join();
  const outputs = await stayApart(
    machines.map((machine) => [machine, { NETWORKDB_SEEDS }]),
    WRONG_ADDRESS,
  );
  const warnings = outputs.map((output) => WRONG_ADDRESS.exec(output)!);
  assert.equal(warnings[0]![1], tunnelWarning.trim());
  await comeTogether(
    machines.map((machine, at) => [
      machine,
      { NETWORKDB_SEEDS, NETWORKDB_ADVERTISE: warnings[at]![2]! },
    ]),
  );
}

if (spawnSync('unshare', ['--net', '--mount', 'true']).status !== 0) {
  console.log('NOT RUN: the networks of platforms, which need root for namespaces');
  process.exit(2);
}
for (const name of Object.keys(process.env)) {
  if (/^(NETWORKDB_|CLUSTER_KEY)/.test(name)) Reflect.deleteProperty(process.env, name);
}
// Without a handler, a signal would end this process and leave the members running.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

await test('Fly.io and ECS check readiness as the Compose file does, which runs on real Docker', () => {
  const compose = readFileSync('examples/service/compose.yaml', 'utf8');
  const script = /"(http\.get.*)"/.exec(compose)?.[1] ?? '';
  const { healthCheck } = JSON.parse(ecsJson) as { healthCheck: { command: string[] } };
  // ECS replaces a task that fails its check, so it must not wait for the service's database.
  assert.deepEqual(healthCheck.command, [
    'CMD',
    'node',
    '-e',
    script.replace('/serving', '/ready'),
  ]);
  const [, port, path] = /^port = (\d+)\npath = "(.+)"$/m.exec(flyToml) ?? [];
  assert.ok(script.includes(`:${port}${path}'`));
});

await test('the variables on the page of platforms', { concurrency: true }, async (t) => {
  await Promise.all([
    t.test('with IPv6-only seeds, a warning names the address, and the variable cures it', fly),
    t.test('beside a tunnel, a warning names the address, and the variable cures it', tunnel),
    t.test('behind mapped ports, the variable brings two containers together', docker),
    t.test('on a flat network, members need no address', ecs),
  ]);
});
