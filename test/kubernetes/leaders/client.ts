import { cpSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import type { LeaseApi } from '../../../src/coordination/kubernetes/index.ts';
import { run } from '../sandbox/programs.ts';

/* The real `@kubernetes/client-node`. It is large, so it is installed for a run and not with the repository. */

interface Client {
  readonly CoordinationV1Api: unknown;
  readonly KubeConfig: new () => {
    loadFromString(text: string): void;
    makeApiClient(api: unknown): LeaseApi;
  };
}

export async function installClient(shared: string): Promise<void> {
  const cwd = join(shared, 'client');
  cpSync('test/kubernetes/client', cwd, { recursive: true });
  await run(['npm', 'ci', '--ignore-scripts', '--no-audit', '--no-fund'], { cwd });
}

export async function leaseApi(shared: string, kubeconfig: string): Promise<LeaseApi> {
  const path = createRequire(join(shared, 'client', 'package.json')).resolve(
    '@kubernetes/client-node',
  );
  const { CoordinationV1Api, KubeConfig } = (await import(pathToFileURL(path).href)) as Client;
  const config = new KubeConfig();
  config.loadFromString(kubeconfig);
  return config.makeApiClient(CoordinationV1Api);
}
