import type { Terminal } from '../runtime/index.ts';
import type { Session } from './connect.ts';
import type { Options } from './options.ts';

/** The inputs of a command. */
export interface CommandContext {
  readonly options: Options;
  readonly terminal: Terminal;
  /** Connects to a member on first use. @throws Failure */
  readonly session: () => Promise<Session>;
}

/** One command. */
export interface Command {
  /** Description for the help text. */
  readonly summary: string;
  /** Positional arguments, for the help text. */
  readonly words?: string;
  /** Minimum and maximum number of positional arguments; none by default. */
  readonly wordCount?: readonly [number, number];
  /** @returns the exit code. @throws Failure */
  readonly run: (context: CommandContext) => Promise<number>;
}
