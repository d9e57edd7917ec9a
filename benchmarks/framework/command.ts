import type { Command, CommandValues } from '../../testkit/report/command.ts';
import { readValues, UsageError } from '../../testkit/report/command.ts';

/* What the programs of `../suites.ts` have in common. */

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
