import { Child } from '../child.ts';
import { hasProgram } from './needs.ts';

/*
 * Starts external programs.
 */

const PATH = `${process.env['PATH'] ?? ''}:/usr/sbin:/sbin`;
const TIE = ['setpriv', '--pdeathsig', 'KILL', '--'];

export interface ProgramOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** Opens a channel for `process.send` beside its output. */
  readonly ipc?: boolean;
  /** Kills the program when this process exits for any reason. */
  readonly endsWithUs?: boolean;
}

/** Starts a program, which may be one of the system's. */
export function startProgram<Order = never, Told = never>(
  command: readonly string[],
  options: ProgramOptions = {},
): Child<Order, Told> {
  const tie = options.endsWithUs === true && hasProgram('setpriv') ? TIE : [];
  const env = { PATH, ...options.env };
  return new Child([...tie, ...command], options.ipc === true ? { env, messages: 'ipc' } : { env });
}

/**
 * Runs a program to completion.
 *
 * @returns its combined stdout and stderr
 * @throws Error with the output if it fails or times out
 */
export async function run(command: readonly string[], limitMs = 60_000): Promise<string> {
  const program = startProgram(command);
  try {
    const code = await program.ended(limitMs);
    if (code === 0) return program.output;
    throw new Error(`${command.join(' ')}\nended with ${String(code)}:\n${program.tail()}`);
  } finally {
    await program.stop('SIGKILL');
  }
}
