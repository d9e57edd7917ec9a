import { resolve } from 'node:path';

import { installPackages } from '../framework/install.ts';

/**
 * Installs the npm package `swim` for comparison. Its two native dependencies do not compile on current Node, so
 * they are overridden: farmhash (needed only for an unused checksum) by its WebAssembly version, and msgpack by
 * the faster msgpackr. The native part of msgpackr is omitted, and its placeholder in the overrides is never installed.
 *
 * @param npm - the program; a test passes one that fails
 * @returns the folder that holds its `node_modules`, until this process exits
 * @throws Error with npm's output if the install fails
 */
export async function installSwim(npm?: string): Promise<string> {
  return installPackages('swim', resolve('benchmarks/swim/package'), npm);
}
