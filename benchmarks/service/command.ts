import type { Command, CommandValues } from '../../testkit/report/command.ts';
import { readValues, UsageError } from '../../testkit/report/command.ts';
import { hasRelease, releaseFolder } from '../../testkit/released.ts';
import { brokerVersion } from '../brokers/server.ts';
import { installPackages } from '../framework/install.ts';
import type { Side } from './messages.ts';
import { isRelease } from './messages.ts';

/* What the commands that run the service have in common. */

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

/** A figure for a table, rounded and with separators. */
export function shown(value: number): string {
  return Math.round(value).toLocaleString('en');
}

/** The items that an option names, or undefined if it was not given. @throws UsageError */
export function chosen<T>(
  values: CommandValues,
  option: string,
  all: readonly T[],
  nameOf: (item: T) => string,
): T[] | undefined {
  return (values[option] as string | undefined)?.split(',').map((name) => {
    const item = all.find((each) => nameOf(each) === name);
    if (item !== undefined) return item;
    throw new UsageError(`--${option} takes ${all.map(nameOf).join(', ')}, not ${name}`);
  });
}

/** Runs a command with this process's arguments. Wrong ones give the exit code 2. */
export async function main(command: Command): Promise<void> {
  try {
    const values = readValues(command, process.argv.slice(2));
    if (values['help'] === true)
      console.log(`${command.name}\n\n${command.summary}\n\n${command.help}`);
    else process.exitCode = await command.run(values);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    console.error(error.message);
    process.exitCode = 2;
  }
}
