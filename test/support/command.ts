import { setImmediate as turn } from 'node:timers/promises';

import { readBackup } from '../../src/tools/cli/import-export/backup.ts';
import type { NumberedEntry } from '../../src/networkdb/node/backups/export-format.ts';
import { run } from '../../src/tools/cli/run.ts';
import type { Terminal } from '../../src/runtime/index.ts';
import { utf8 } from '../../src/runtime/index.ts';
import type { MemoryFiles } from '../../src/simulator/index.ts';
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
  /** Standard input, and the content of every file. */
  readonly input?: string | Uint8Array;
  /** Standard input, if it differs from the files. */
  readonly piped?: string;
  readonly columns?: number;
  /** Answers the command's questions, as a person at a terminal. */
  readonly confirm?: (question: string) => Promise<boolean>;
  /** How far the clock of the operator's machine is ahead. */
  readonly aheadMs?: number;
  /** The address of the operator's machine. By default each run has a new one. */
  readonly host?: string;
  /** The disk of the operator's machine, for `--key-file`. */
  readonly files?: MemoryFiles;
}

/** A terminal or pipe that records its output. */
export interface RecordingTerminal {
  readonly terminal: Terminal;
  readonly output: () => string;
  readonly told: readonly string[];
}

export function recordingTerminal(
  args: readonly string[],
  { input = '', piped, columns, confirm }: CommandOptions = {},
): RecordingTerminal {
  let output = '';
  const told: string[] = [];
  const contentOf = (path: string | undefined): Uint8Array => {
    const content = path === undefined ? (piped ?? input) : input;
    return typeof content === 'string' ? utf8(content) : content;
  };
  const terminal: Terminal = {
    args,
    columns: columns ?? null,
    rows: null,
    hasColour: false,
    write: async (text) => {
      output += text;
    },
    tell: (line) => told.push(line),
    readInput: async () => contentOf(undefined),
    streamInput: (path) => chunksOf(contentOf(path)),
    ...(confirm && { confirm }),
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
  const { ended, output, told } = startCommand(cluster, args, options);
  return { exitCode: await settleFully(cluster, ended), output: output(), told };
}

/** Like `runCommand`, but the caller lets time pass. */
export function startCommand(
  cluster: Pick<MemberCluster, 'network'>,
  args: readonly string[],
  options: CommandOptions = {},
): Omit<RecordingTerminal, 'terminal'> & { readonly ended: Promise<number> } {
  const { terminal, output, told } = recordingTerminal(args, options);
  const host = options.host ?? `10.9.${(visits + 1) >> 8}.${(visits + 1) & 255}`;
  const makeRuntime = (): ReturnType<typeof createMemoryRuntime> => {
    visits += 1;
    const runtime = createMemoryRuntime({
      network: cluster.network,
      host,
      // Far from the seeds of members, or the command would repeat their nonces.
      seed: 1_000_000 + visits,
      ...(options.files && { files: options.files }),
    });
    runtime.setDateOffset(options.aheadMs ?? 0);
    return runtime;
  };
  return { ended: run(terminal, makeRuntime), output, told };
}

/** Like `cluster.settle`, but time stands still until every chain of promises has run, however long. */
export async function settleFully<T>({ clock }: MemberCluster, promise: Promise<T>): Promise<T> {
  const wait = { isOver: false };
  const mark = (): boolean => (wait.isOver = true);
  promise.then(mark, mark);
  const limit = clock.now() + 3_600_000;
  for (;;) {
    await turn();
    if (wait.isOver) return promise;
    if (clock.now() > limit || !clock.runNext()) throw new Error('it did not end in virtual time');
  }
}

/** Bytes as a file's stream gives them. */
export async function* chunksOf(bytes: Uint8Array): AsyncGenerator<Uint8Array, void> {
  for (let at = 0; at < bytes.length; at += 65_536) yield bytes.subarray(at, at + 65_536);
}

/** The entries of a backup. @throws SyntaxError */
export async function readExport(bytes: Uint8Array): Promise<readonly NumberedEntry[]> {
  return [...(await readBackup(chunksOf(bytes), recordingTerminal([]).terminal)).entries];
}
