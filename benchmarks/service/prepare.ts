import { UsageError } from '../../testkit/report/command.ts';
import { hasRelease, releaseFolder } from '../../testkit/released.ts';
import { brokerVersion } from '../brokers/server.ts';
import { installPackages } from '../framework/install.ts';
import type { Side } from './messages.ts';
import { isRelease } from './messages.ts';

/** Builds and installs what the sides need. @returns the folder with the packages @throws UsageError */
export async function prepare(sides: readonly Side[]): Promise<string> {
  if (process.platform !== 'linux' || process.getuid?.() !== 0)
    throw new UsageError('each replica gets a network namespace, which needs Linux and root');
  if (sides.includes('Redis')) console.log(await brokerVersion('redis'));
  for (const release of sides.filter(isRelease)) {
    if (!hasRelease(release))
      throw new UsageError(`the git history lacks release ${release}: run git fetch --unshallow`);
    releaseFolder(release);
  }
  return installPackages('express', 'benchmarks/service/package');
}
