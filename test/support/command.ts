import { run } from '../../src/cli/run.ts';
import type { Terminal } from '../../src/runtime/index.ts';
import { utf8 } from '../../src/runtime/index.ts';
import { createMemoryRuntime } from '../../src/simulator/index.ts';
import type { MemberCluster } from '../../testkit/memberlists.ts';

/** A command's output and exit code. */
export interface CommandResult {
  readonly exitCode: number;
  readonly output: string;
  /** Lines on standard error. */
  readonly told: readonly string[];
}

/** By default the command runs as in a pipe with no input. */
export interface CommandOptions {
  readonly input?: string;
  readonly columns?: number;
}

/** A terminal or pipe that records its output. */
export interface RecordingTerminal {
  readonly terminal: Terminal;
  readonly output: () => string;
  readonly told: readonly string[];
}

export function recordingTerminal(
  args: readonly string[],
  { input = '', columns }: CommandOptions = {},
): RecordingTerminal {
  let output = '';
  const told: string[] = [];
  const terminal: Terminal = {
    args,
    columns: columns ?? null,
    rows: null,
    hasColour: false,
    write: async (text) => {
      output += text;
    },
    tell: (line) => told.push(line),
    readInput: async () => utf8(input),
  };
  return { terminal, output: () => output, told };
}

/** Seeds each run differently, because members reject repeated nonces. */
let visits = 0;

/** Runs `networkdb` on its own simulated machine in the cluster's network. */
export async function runCommand(
  cluster: MemberCluster,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  const { terminal, output, told } = recordingTerminal(args, options);
  const makeRuntime = (): ReturnType<typeof createMemoryRuntime> => {
    visits += 1;
    return createMemoryRuntime({
      network: cluster.network,
      host: `10.9.0.${visits}`,
      seed: visits,
    });
  };
  const exitCode = await cluster.settle(run(terminal, makeRuntime));
  return { exitCode, output: output(), told };
}
