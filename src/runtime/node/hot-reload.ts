import { statSync } from 'node:fs';

import { nodeEnvironment } from './environment.ts';

/**
 * Under a development server, returns the file that has called a running function, and the version of its source.
 * Otherwise returns null. Vite, Next.js and their like set `NODE_ENV`.
 */
export function reloadableCaller(
  callee: (...args: never[]) => unknown,
): { readonly file: string; readonly version: string } | null {
  if (nodeEnvironment('NODE_ENV') !== 'development' && !process.execArgv.includes('--hot'))
    return null;
  const site = callSiteOf(callee);
  const url = site?.getScriptNameOrSourceURL?.() ?? '';
  // Some loaders import a module again by changing its query.
  return {
    file: url.replace(/\?.*/, ''),
    version: `${url} ${site?.getScriptHash?.() ?? savedAt(url)}`,
  };
}

/** For Bun, which has no hash of a script. */
function savedAt(path: string): number {
  try {
    return statSync(path).mtimeMs;
  } catch {
    return 0;
  }
}

function callSiteOf(callee: (...args: never[]) => unknown): Partial<NodeJS.CallSite> | undefined {
  const format: unknown = Reflect.get(Error, 'prepareStackTrace');
  const holder: { stack?: NodeJS.CallSite[] } = {};
  // This fails under `--frozen-intrinsics`.
  if (!Reflect.set(Error, 'prepareStackTrace', (_: Error, sites: unknown) => sites))
    return undefined;
  try {
    Error.captureStackTrace(holder, callee);
    return holder.stack?.[0];
  } finally {
    Reflect.set(Error, 'prepareStackTrace', format);
  }
}
