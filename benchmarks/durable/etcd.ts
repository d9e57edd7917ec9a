import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { outputOf, temporaryFolder } from '../framework/output.ts';

export const ETCD_VERSION = '3.7.5';

const PACKAGE = 'go.etcd.io/etcd/server/v3/etcdmain';
const LIMIT_MS = 1_200_000;

/** Builds etcd's latest release from its Go module, because Debian's is years older. @returns the program */
export async function buildEtcd(): Promise<string> {
  const cwd = temporaryFolder('networkdb-etcd-');
  const source = `package main\nimport ("os"; "${PACKAGE}")\nfunc main() { etcdmain.Main(os.Args) }\n`;
  writeFileSync(join(cwd, 'main.go'), source);
  for (const args of [
    ['mod', 'init', 'latest-etcd'],
    ['get', `${PACKAGE}@v${ETCD_VERSION}`],
    ['build', '-ldflags=-s -w', '-o', 'etcd', '.'],
  ])
    await outputOf('go', args, { cwd, timeout: LIMIT_MS });
  return join(cwd, 'etcd');
}
