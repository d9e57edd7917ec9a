import type { Terminal } from '../../runtime/index.ts';
import type { Cluster } from './connect.ts';
import type { Secrets } from './keys/secrets.ts';
import type { FlagName, Options } from './options.ts';
import type { ClusterView } from './cluster-view.ts';

/** The inputs of a command. */
export interface CommandContext {
  readonly options: Options;
  readonly terminal: Terminal;
  /** Connects to a member on first use. @throws Failure */
  readonly session: () => Promise<Cluster>;
  /** Reads the keys without connecting. @throws Failure */
  readonly secrets: () => Promise<readonly Secrets[]>;
  readonly clusterView: ClusterView;
}

/** One command. */
export interface Command {
  /** Description for the help text. */
  readonly summary: string;
  /** Positional arguments, for the help text. */
  readonly words?: string;
  /** Minimum and maximum number of positional arguments; none by default. */
  readonly wordCount?: readonly [number, number];
  /** More about the command, for its own help text. */
  readonly details?: string;
  /** The options that only some commands take, each with its help text. */
  readonly flags?: { readonly [Name in FlagName]?: string };
  /** Whether it goes on when the members refuse its keys. That ends any other command. */
  readonly outlastsRefusal?: boolean;
  /** @returns the exit code. @throws Failure */
  readonly run: (context: CommandContext) => Promise<number>;
}
