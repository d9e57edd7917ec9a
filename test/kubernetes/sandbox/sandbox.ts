import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs';
import { getPriority } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { until } from '../../interop/system/until.ts';
import { LIMIT_MS, run, shell } from './programs.ts';
import { TOOLS, TOOLS_PATH } from './tools.ts';

/*
 * A suite runs in network, process, mount, host name, IPC and control group namespaces of its own. Its network has no
 * route out, its writes to the system's folders go to its own folder, and the machine's kernel settings are read-only
 * there. When its first process ends, the kernel ends all others. Only its control groups are left to remove. They lie
 * below the caller's, so the caller's limits hold. A sandbox can hold further ones, which play the nodes of a cluster.
 */

const GROUPS = '/sys/fs/cgroup';
const NAMESPACES = ['--net', '--pid', '--mount', '--uts', '--ipc', '--cgroup'];
/** Kubernetes and Docker insist on writing these. They get files of their own. */
const FAKED_SETTINGS = [
  ...['vm/overcommit_memory', 'vm/panic_on_oom', 'kernel/panic', 'kernel/panic_on_oops'],
  ...['kernel/keys/root_maxkeys', 'kernel/keys/root_maxbytes'],
];

/**
 * Runs a module in a new sandbox, with `home` as its first argument. It must call {@link isolate}.
 *
 * @param home - keeps the sandbox's `/var/lib` and `/var/log`, so a second run there is a reboot
 * @param onSpawn - gets the id of the process that is about to enter the new network and mount namespaces
 * @returns whether it succeeded
 */
export async function runInSandbox(
  module: URL,
  args: readonly string[],
  home: string,
  signal: AbortSignal,
  onSpawn?: (pid: number) => void,
): Promise<boolean> {
  if (signal.aborted) return false;
  mkdirSync(home, { recursive: true });
  const groups = hierarchies().map(({ own }) =>
    join(own, `networkdb-${process.pid}-${basename(home)}`),
  );
  try {
    groups.forEach(makeGroup);
    const enter = groups.map((group) => `echo $$ > ${group}/cgroup.procs; `).join('');
    const unshare = ['unshare', ...NAMESPACES, '--fork', '--kill-child', '--mount-proc'];
    // The shell stays as the first process, because Node would not collect orphans.
    const first = [
      'sh',
      '-c',
      '"$@"; exit $?',
      'sh',
      process.execPath,
      fileURLToPath(module),
      home,
      ...args,
    ];
    const libraries = ['usr/lib', 'lib'].map((path) =>
      join(TOOLS, 'debian', path, 'x86_64-linux-gnu'),
    );
    const child = spawn('sh', ['-ec', `${enter}exec "$@"`, 'sh', ...unshare, ...first], {
      stdio: ['ignore', 'inherit', 'inherit'],
      env: {
        PATH: TOOLS_PATH,
        LD_LIBRARY_PATH: libraries.join(':'),
        XTABLES_LIBDIR: join(libraries[0]!, 'xtables'),
        NETWORKDB_TOOLS: TOOLS,
        HOME: home,
      },
    });
    onSpawn?.(child.pid!);
    const kill = (): void => void child.kill('SIGKILL');
    signal.addEventListener('abort', kill);
    const [code] = (await once(child, 'exit')) as [number | null];
    signal.removeEventListener('abort', kill);
    return code === 0;
  } finally {
    await until(`the end of ${groups.join(', ')}`, () => groups.every(removeGroup), LIMIT_MS);
  }
}

/** Sets up the sandbox's private mounts. */
export async function isolate(home: string, hostname = 'sandbox'): Promise<void> {
  if (process.ppid !== 1 || readFileSync('/proc/net/route', 'utf8').trim().includes('\n')) {
    throw new Error('this must run in a sandbox: use npm run test:kubernetes');
  }
  const mounts = hierarchies().map(({ top, controllers }) => {
    const options = controllers.startsWith('name=') ? `none,${controllers}` : controllers;
    return `mkdir ${top}; mount ${options === '' ? '-t cgroup2' : `-t cgroup -o ${options}`} cgroup ${top}`;
  });
  await shell(
    `hostname ${hostname}
    mkdir -p lib log settings
    mount --bind lib /var/lib; mount --bind log /var/log; mount -t tmpfs tmpfs /run
    for name in etc opt; do
      mkdir /run/$name /run/$name.work
      mount -t overlay overlay -o lowerdir=/$name,upperdir=/run/$name,workdir=/run/$name.work /$name
    done
    : > /etc/resolv.conf
    mount -t sysfs sysfs /sys; mount -t tmpfs tmpfs ${GROUPS}
    ${mounts.join('\n')}
    for name in vm kernel fs; do mount --bind -o ro /proc/sys/$name /proc/sys/$name; done
    for name in ${FAKED_SETTINGS.join(' ')}; do
      cat /proc/sys/$name > settings/$(basename $name); mount --bind settings/$(basename $name) /proc/sys/$name
    done
    ip link set lo up`,
    home,
  );
  // Volumes need this. It reaches no further than the sandbox, whose mounts unshare has made private.
  await run(['mount', '--make-rshared', '/']);
}

/** Each mounted hierarchy of control groups, and this process's group in it. */
function hierarchies(): { top: string; own: string; controllers: string }[] {
  return readFileSync('/proc/self/cgroup', 'utf8')
    .trim()
    .split('\n')
    .map((line) => {
      const [, controllers = '', path = ''] = line.split(':');
      const top = join(GROUPS, controllers.replace('name=', '') || 'unified');
      return { top, own: join(top, path), controllers };
    })
    .filter(({ own }) => existsSync(own));
}

function makeGroup(path: string): void {
  mkdirSync(path);
  // By default, all processes of a group together get as much processor time as one process outside it, whatever
  // their `nice`. This gives them as much as four of the caller's. Each step of `nice` is a factor of 1.25.
  const shares = Math.round(4 * 1_024 * 1.25 ** -getPriority());
  if (existsSync(join(path, 'cpu.shares'))) writeFileSync(join(path, 'cpu.shares'), `${shares}`);
  // A new cpuset is empty, and takes no process.
  for (const name of ['cpuset.cpus', 'cpuset.mems'].filter((file) =>
    existsSync(join(path, file)),
  )) {
    writeFileSync(join(path, name), readFileSync(join(path, '..', name)));
  }
}

/** @returns false while a process is still in it */
function removeGroup(path: string): boolean {
  if (!existsSync(path)) return true;
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    if (entry.isDirectory()) removeGroup(join(path, entry.name));
  }
  try {
    rmdirSync(path);
    return true;
  } catch {
    return false;
  }
}
