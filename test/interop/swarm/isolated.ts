import { existsSync, mkdirSync, readdirSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';

import type { Defer } from '../../../testkit/system/defer.ts';

/*
 * Runs a daemon in its own process and mount namespaces. Private mounts catch its writes outside its
 * folder.
 *
 * `INTEROP_DOCKER_ROOT` can name another root file system, such as one from debootstrap. Its `dockerd`
 * then runs with that tree as root, and only empty mount points are created in it.
 * .ci/README.md explains how to build one.
 */

/** Folders that the daemon writes to regardless of its options. */
const COVERED = ['/etc/docker', '/var/lib/docker', '/opt/containerd', '/run'];

/** Returns the daemon's root file system, or null for the host's. */
export function dockerRoot(): string | null {
  const path = process.env['INTEROP_DOCKER_ROOT'] ?? '';
  if (path === '') return null;
  const places = ['usr/sbin/dockerd', 'usr/bin/dockerd'].map((place) => join(path, place));
  if (!places.some((place) => existsSync(place))) {
    throw new Error(`INTEROP_DOCKER_ROOT: there is no dockerd below ${path}`);
  }
  return path;
}

/** Wraps `command` to run in its own namespaces, with `folder` at the same path. */
export function isolated(command: readonly string[], folder: string): string[] {
  const root = dockerRoot();
  const mounts = root === null ? COVERED.map(cover) : inTree(root, folder);
  const script = [...mounts, `exec ${command.join(' ')}`].join('\n');
  const flags = ['--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
  return ['unshare', ...flags, '--propagation=private', 'sh', '-ec', script];
}

function cover(path: string): string {
  return `mount -t tmpfs tmpfs ${path}`;
}

function inTree(root: string, folder: string): string[] {
  const covered = [...COVERED, '/tmp'].map((path) => `${root}${path}`);
  return [
    `mount --bind ${root} ${root}`,
    `mount -t proc proc ${root}/proc`,
    ...['/sys', '/dev'].map((path) => `mount --rbind ${path} ${root}${path}`),
    `mkdir -p ${covered.join(' ')}`,
    ...covered.map(cover),
    `mkdir -p ${root}${folder}`,
    `mount --bind ${folder} ${root}${folder}`,
    `cd ${root}`,
    'pivot_root . mnt',
    // A minimal tree may lack umount. The mount disappears with the daemon anyway.
    'if command -v umount > /dev/null; then umount -l /mnt; fi',
    'cd /',
  ];
}

/** Creates missing mount points. Cleanup removes them if they are still empty. */
export function makeFolders(context: Defer): void {
  for (const path of COVERED.filter((each) => !existsSync(each))) {
    mkdirSync(path);
    context.defer(() => {
      if (existsSync(path) && readdirSync(path).length === 0) rmdirSync(path);
    });
  }
}
