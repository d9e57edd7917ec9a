import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

import { hasProgram, missing } from '../../../testkit/system/needs.ts';
import { run, shell } from './programs.ts';

/*
 * The programs of Kubernetes come from conda-forge, and those of Docker from Debian. They are unpacked into a cache
 * and not installed, so no service starts on this machine.
 */

const CONDA = [
  'kubernetes-server=1.34',
  'kubernetes-client=1.34',
  'coredns',
  'etcd',
  'docker-compose',
];
const DEBIAN = [
  ...['docker.io', 'containerd', 'runc', 'containernetworking-plugins', 'busybox-static'],
  ...['iproute2', 'nftables', 'iptables', 'openssl'],
];

export const TOOLS =
  process.env['NETWORKDB_TOOLS'] ?? join(homedir(), '.cache', 'networkdb', 'kubernetes-1.34');
const SYSTEM = ['/usr/sbin', '/usr/bin', '/sbin', '/bin'];
const OWN_FOLDERS = ['own', 'conda/bin', ...SYSTEM.map((path) => `debian${path}`)];
export const TOOLS_PATH = [
  ...OWN_FOLDERS.map((path) => join(TOOLS, path)),
  process.env['PATH'],
  ...SYSTEM,
].join(':');

/** Says what keeps this machine from running the tests. */
export function missingOnThisMachine(): string[] {
  if (`${process.platform} ${process.arch}` !== 'linux x64') return ['Linux on x64'];
  const lacking = missing(['root']);
  if (!hasProgram('apt-get')) lacking.push("apt-get, for Debian's Docker and containerd");
  if (!hasProgram('micromamba')) lacking.push("micromamba, for conda-forge's Kubernetes");
  if (!existsSync('/sys/fs/cgroup/memory/tasks')) lacking.push('control groups of version 1');
  else if (spawnSync('test', ['-w', '/sys/fs/cgroup/memory']).status !== 0)
    lacking.push('the right to make control groups');
  if (!/\boverlay\b/.test(readFileSync('/proc/filesystems', 'utf8')))
    lacking.push('the kernel module overlay');
  if (!existsSync('/proc/sys/net/bridge')) lacking.push('the kernel module br_netfilter');
  return lacking;
}

/** Fills the cache, unless an earlier run has. */
export async function installTools(): Promise<void> {
  const [list, wanted] = [join(TOOLS, 'packages'), [...CONDA, ...DEBIAN].join('\n')];
  if (existsSync(list) && readFileSync(list, 'utf8') === wanted) return;
  console.log(`installing Kubernetes and Docker into ${TOOLS}`);
  for (const name of ['packages', 'own', 'debian', 'conda'])
    rmSync(join(TOOLS, name), { recursive: true, force: true });
  for (const name of ['own', 'debian']) mkdirSync(join(TOOLS, name), { recursive: true });
  const prefix = join(TOOLS, 'conda');
  await Promise.all([
    run([
      'micromamba',
      'create',
      '-y',
      '-q',
      '-p',
      prefix,
      '--override-channels',
      '-c',
      'conda-forge',
      ...CONDA,
    ]),
    unpackDebian(),
  ]);
  // The daemons would load kernel modules, which belong to the whole machine.
  writeFileSync(join(TOOLS, 'own', 'modprobe'), '#!/bin/sh\nexit 1\n', { mode: 0o755 });
  writeFileSync(list, wanted);
}

/** Unpacks the packages, and the libraries that they need and this machine lacks. */
async function unpackDebian(): Promise<void> {
  await run(['apt-get', 'update', '-qq']);
  const plan = await run([
    'apt-get',
    'install',
    '--simulate',
    '--no-install-recommends',
    ...DEBIAN,
  ]);
  const needed = [...plan.matchAll(/^Inst (\S+) \(/gm)].map(([, name]) => name!);
  await shell(
    `apt-get download -qq ${[...new Set([...DEBIAN, ...needed])].join(' ')}
    for file in *.deb; do dpkg-deb -x "$file" . && rm "$file"; done
    ln -s xtables-nft-multi usr/sbin/iptables`,
    join(TOOLS, 'debian'),
  );
}
