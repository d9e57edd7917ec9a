import { execFileSync } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';

/*
 * Detects and installs the prerequisites of scenarios. A scenario with a missing prerequisite is not
 * skipped silently: it fails and says what to install.
 */

/** Includes the wait for the installs of other steps of .ci/run. */
const INSTALL_LIMIT_MS = 600_000;

/** Queries about a machine. Tests supply a fake. */
export interface Host {
  readonly isRoot: boolean;
  /** Whether a program is on the path or in an sbin folder. */
  has(program: string): boolean;
  /** Whether a command succeeds there. */
  works(command: string): boolean;
}

/** One prerequisite. */
export interface Need {
  isMet(host: Host): boolean;
  /** Explains what is missing and how to fix it. */
  remedy(host: Host): string;
  /** The Debian package that provides it, if any. */
  readonly debianPackage?: string;
}

/** Whether a program is on the path or in an sbin folder. */
export function hasProgram(name: string): boolean {
  const folders = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin', '/sbin'];
  return folders.some((folder) => {
    try {
      accessSync(join(folder, name), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

const TRY_LIMIT_MS = 10_000;
const tried = new Map<string, boolean>();

/** Whether a command succeeds on this machine. The result is cached. */
function works(command: string): boolean {
  const known = tried.get(command);
  if (known !== undefined) return known;
  const [name = '', ...args] = command.split(' ');
  const env = { ...process.env, PATH: `${process.env['PATH'] ?? ''}:/usr/sbin:/sbin` };
  let isFine = true;
  try {
    execFileSync(name, args, { env, stdio: 'ignore', timeout: TRY_LIMIT_MS });
  } catch {
    isFine = false;
  }
  tried.set(command, isFine);
  return isFine;
}

const THIS_MACHINE: Host = { isRoot: process.getuid?.() === 0, has: hasProgram, works };

function program(name: string, debianPackage: string): Need {
  return {
    isMet: (host) => host.has(name),
    remedy: ({ isRoot }) => {
      const command = `apt-get install -y ${debianPackage}`;
      return `the program ${name} is missing: ${isRoot ? command : `as root, ${command}`}`;
    },
    debianPackage,
  };
}

const NAMESPACES = 'unshare --net --mount --pid --fork true';
const HALF = '-m statistic --mode random --probability 0.5';

/** A kernel feature. Testing it needs root, namespaces and programs that may also be missing. */
function ofKernel(o: { what: string; command: string; uses: string; lacking: string }): Need {
  return {
    isMet: (host) => host.isRoot && host.works(`unshare --net ${o.command}`),
    remedy: (host) => {
      if (!host.isRoot) return `only root can check for ${o.what}: run this as root`;
      const [lacking] = ['unshare', o.uses].filter((name) => !host.has(name));
      if (lacking !== undefined) return `${lacking} is needed to check for ${o.what}`;
      if (!host.works(NAMESPACES)) return `namespaces are needed to check for ${o.what}`;
      return o.lacking;
    },
  };
}

/** Everything a scenario can ask for, by name. */
export const NEEDS: Readonly<Record<string, Need>> = {
  go: {
    isMet: (host) => host.has('go'),
    remedy: () => 'the program go is missing: install Go 1.27 or later (https://go.dev/dl)',
    debianPackage: 'golang-go',
  },
  root: {
    isMet: (host) => host.isRoot && host.works(NAMESPACES),
    remedy: (host) => {
      if (!host.isRoot) return 'creating namespaces and daemons needs root: run this as root';
      if (!host.has('unshare')) return 'creating namespaces needs the program unshare';
      return 'cannot create namespaces even as root: a container must be privileged';
    },
  },
  vxlan: ofKernel({
    what: 'vxlan, which overlay networks use',
    command: 'ip link add vx0 type vxlan id 42 dstport 4789',
    uses: 'ip',
    lacking: 'this kernel does not support vxlan, which overlay networks use',
  }),
  statistic: ofKernel({
    what: 'the iptables `statistic` match, which simulates packet loss',
    command: `iptables -A INPUT ${HALF} -j DROP`,
    uses: 'iptables',
    lacking: 'iptables has no `statistic` match here, which simulates packet loss',
  }),
  serf: program('serf', 'serf'),
  dockerd: program('dockerd', 'docker.io'),
  docker: program('docker', 'docker.io'),
  busybox: program('busybox', 'busybox-static'),
  ip: program('ip', 'iproute2'),
  iptables: program('iptables', 'iptables'),
  nsenter: program('nsenter', 'util-linux'),
  unshare: program('unshare', 'util-linux'),
};

/** Returns a message for each unmet prerequisite. */
export function missing(needs: readonly string[], host: Host = THIS_MACHINE): string[] {
  return needs.flatMap((name) => {
    const need = NEEDS[name];
    if (need === undefined) return [`unknown prerequisite ${name}`];
    return need.isMet(host) ? [] : [need.remedy(host)];
  });
}

/**
 * Installs missing packages, if running as root and apt-get exists.
 *
 * @throws Error when apt-get fails or takes too long
 */
export function install(needs: readonly string[], say: (line: string) => void): void {
  const packages = needs.flatMap((name) => {
    const need = NEEDS[name];
    return need?.debianPackage === undefined || need.isMet(THIS_MACHINE)
      ? []
      : [need.debianPackage];
  });
  if (packages.length === 0 || !THIS_MACHINE.has('apt-get') || !THIS_MACHINE.isRoot) return;
  const names = [...new Set(packages)];
  say(`apt-get install ${names.join(' ')}`);
  // Packages with a service must not start it here: the suite starts daemons of its own.
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive', RUNLEVEL: '1' };
  const options = {
    env,
    stdio: ['ignore', 'ignore', 'pipe'] as ['ignore', 'ignore', 'pipe'],
    timeout: INSTALL_LIMIT_MS,
  };
  execFileSync('bash', ['.ci/apt-install', ...names], options);
}
