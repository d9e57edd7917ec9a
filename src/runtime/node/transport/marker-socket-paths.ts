import { hash } from 'node:crypto';
import { lstatSync, mkdirSync, rmSync } from 'node:fs';

/** Where a system keeps the local sockets that serve as marker sockets. Both functions throw if the system refuses. */
export interface MarkerSocketPaths {
  find(name: string): string;
  /** Like `find`, and clears the way for a new socket. */
  claim(name: string): string;
}

export function markerSocketPathsOf(platform: NodeJS.Platform): MarkerSocketPaths {
  if (platform === 'linux') return { find: abstractSocket, claim: abstractSocket };
  if (platform === 'win32') return { find: namedPipe, claim: namedPipe };
  // Not `TMPDIR`, because task runners and process managers give their children different ones.
  return socketFiles(`/tmp/networkdb-${process.getuid?.() ?? 0}`);
}

/**
 * Sockets in a folder that only this user can write to. The file of a killed process stays, but refuses connections. The
 * next process on that port may remove it, because only the owner of a port holds its marker sockets.
 */
export function socketFiles(folder: string): MarkerSocketPaths {
  const find = (name: string): string => {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    const stats = lstatSync(folder);
    if (!stats.isDirectory() || stats.uid !== process.getuid?.() || (stats.mode & 0o022) !== 0)
      throw new Error(`${folder} is not a private folder`);
    return `${folder}/${digestOf(name)}`;
  };
  const claim = (name: string): string => {
    const path = find(name);
    rmSync(path, { force: true });
    return path;
  };
  return { find, claim };
}

/**
 * Like a port, an abstract socket belongs to a network namespace. The name fills the whole address, because some
 * versions of Node pad a shorter one with zeros and others do not. Bun refuses the last byte, so only Bun sees the
 * marker sockets of Bun.
 */
function abstractSocket(name: string): string {
  return `\0networkdb-${digestOf(name)}`.padEnd('bun' in process.versions ? 107 : 108, '-');
}

function namedPipe(name: string): string {
  return `\\\\.\\pipe\\networkdb-${digestOf(name)}`;
}

/** Gives any name a length and an alphabet that every system accepts. */
function digestOf(name: string): string {
  return hash('sha256', name).slice(0, 32);
}
