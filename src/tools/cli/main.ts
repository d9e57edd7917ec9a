import { endProcess, nodeTerminal } from '../../runtime/node/index.ts';
import { run } from './run.ts';

/** Runs the command in this process, and ends the process. */
export async function main(): Promise<void> {
  endProcess(await run(nodeTerminal()));
}
