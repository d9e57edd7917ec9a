import { lstatSync, mkdirSync } from 'node:fs';
import module from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * Lets Node keep the compiled code of the modules that load from now on, so that the next run starts sooner. It affects
 * the whole process, so only the command may call it. It does nothing where that is not possible, and never throws.
 */
export function useCompileCache(): void {
  // Bun and Deno have caches of their own, and Deno would ask the user for permissions.
  if ('bun' in process.versions || 'deno' in process.versions) return;
  if (process.env['NODE_COMPILE_CACHE'] || process.env['NODE_DISABLE_COMPILE_CACHE']) return;
  try {
    const folder = privateFolder();
    if (folder !== null) module.enableCompileCache(folder);
  } catch {
    // The file system may be read-only or full. The command then only starts more slowly.
  }
}

/**
 * Node runs what it finds in the cache, and the command holds the cluster's key. All users share Node's default folder,
 * so this makes one that nobody else can write to.
 *
 * @returns null if something else has taken its name
 */
function privateFolder(): string | null {
  const user = process.geteuid?.();
  const folder = join(tmpdir(), `networkdb-cache-${user ?? 'user'}`);
  if (lstatSync(folder, { throwIfNoEntry: false }) === undefined) mkdirSync(folder, 0o700);
  const found = lstatSync(folder);
  // Windows has no such ids, and gives each user a temporary folder.
  const isPrivate = user === undefined || (found.uid === user && (found.mode & 0o077) === 0);
  return found.isDirectory() && isPrivate ? folder : null;
}
