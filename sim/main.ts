import { experimentCommand } from './framework/experiment-command.ts';
import { EXPERIMENTS } from './experiments/index.ts';
import type { Command } from '../testkit/report/command.ts';
import { InputError, readValues, UsageError } from '../testkit/report/command.ts';
import { agents } from './commands/agents.ts';
import { campaignCommand as campaign } from './commands/campaign.ts';
import { costs } from './commands/costs.ts';
import { invalidations } from './commands/invalidations.ts';
import { keyOrders } from './commands/key-orders.ts';
import { life } from './commands/life.ts';
import { rotations } from './commands/rotations.ts';
import { scale } from './commands/scale.ts';
import { trace } from './commands/trace.ts';
import { writes } from './commands/writes.ts';

/** The entry point of `npm run sim -- <command>`. */

const COMMANDS: readonly Command[] = [
  campaign,
  ...EXPERIMENTS.map(experimentCommand),
  agents,
  costs,
  invalidations,
  life,
  keyOrders,
  rotations,
  scale,
  trace,
  writes,
];

function helpText(): string {
  const width = Math.max(...COMMANDS.map(({ name }) => name.length));
  const lines = COMMANDS.map(({ name, summary }) => `  ${name.padEnd(width)}  ${summary}\n`);
  return `Usage: npm run sim -- <command> [options]

${lines.join('')}
\`npm run sim -- <command> --help\` prints a command's options.
Exit code: 0 on success, 1 if a check fails, 2 for invalid options.
`;
}

function helpOf({ name, help }: Command): string {
  return `npm run sim -- ${name} [options]\n\n${help}`;
}

async function main([name, ...args]: readonly string[]): Promise<number> {
  if (name === 'help' && args.length > 0) return main([...args.slice(0, 1), '--help']);
  if (name === undefined || name === 'help' || name === '--help' || name === '-h') {
    process.stdout.write(helpText());
    return name === undefined ? 2 : 0;
  }
  const command = COMMANDS.find((each) => each.name === name);
  if (command === undefined) return refuse(`unknown command ${name}`, helpText());
  try {
    const { help, ...values } = readValues(command, args);
    if (help !== true) return await command.run(values);
    process.stdout.write(`${command.summary}\n\n${helpOf(command)}`);
    return 0;
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const hint = `\`npm run sim -- ${command.name} --help\` prints the options.\n`;
    return refuse(error.message, error instanceof InputError ? '' : hint);
  }
}

function refuse(why: string, help: string): number {
  process.stderr.write(`${why}\n${help === '' ? '' : '\n'}${help}`);
  return 2;
}

process.exitCode = await main(process.argv.slice(2));
