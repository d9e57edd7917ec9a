import { resolve } from 'node:path';

import { installPackages } from '../framework/install.ts';

/**
 * Installs the npm package `swim`, which is no dependency of ours. Its two native parts do not compile for the Node of
 * today: farmhash is only used by a checksum that nobody asks for, and gives way to its version in WebAssembly, msgpack to
 * msgpackr, which is faster than it was. Of msgpackr the native part is left out; what stands for it in the overrides is never
 * installed.
 *
 * @param npm - the program; a test passes one that fails
 * @returns the folder that holds its `node_modules`, until this process exits
 * @throws Error when it cannot be had, with what npm said
 */
export async function installSwim(npm?: string): Promise<string> {
  return installPackages('swim', resolve('benchmarks/swim/package'), npm);
}
