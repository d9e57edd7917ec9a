import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/* Limits a process's processor time as Kubernetes does, with a control group (version 1) below this process's own. */

const PERIOD_MICROS = 100_000;

export function canThrottle(): boolean {
  return existsSync(join(ownGroup(), 'cpu.cfs_quota_us'));
}

/** @returns the function that removes the group, once the process has ended */
export function throttle(pid: number, cores: number): () => void {
  const group = join(ownGroup(), `networkdb-bench-${pid}`);
  mkdirSync(group);
  writeFileSync(join(group, 'cpu.cfs_period_us'), `${PERIOD_MICROS}`);
  writeFileSync(join(group, 'cpu.cfs_quota_us'), `${Math.round(cores * PERIOD_MICROS)}`);
  writeFileSync(join(group, 'cgroup.procs'), `${pid}`);
  return () => rmdirSync(group);
}

function ownGroup(): string {
  const line = /^\d+:cpu(?:,cpuacct)?:(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'));
  return join('/sys/fs/cgroup/cpu', line?.[1] ?? '');
}
