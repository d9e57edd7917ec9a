import type { Terminal } from '../runtime/index.ts';
import { GossipError, printable, VERSION } from '../runtime/index.ts';
import type { Command } from './command.ts';
import type { MakeRuntime, Session } from './connect.ts';
import { connect } from './connect.ts';
import { EXIT, Failure } from './failure.ts';
import { members } from './commands/members.ts';
import { doctor } from './commands/doctor.ts';
import { get } from './commands/get.ts';
import { nodes } from './commands/nodes.ts';
import type { Options } from './options.ts';
import { readOptions } from './options.ts';
import { reach } from './commands/reach.ts';
import { rotateKey } from './commands/rotate-key.ts';
import { keys } from './commands/keys.ts';
import { tables } from './commands/tables.ts';
import { top } from './commands/top.ts';
import { watch } from './commands/watch.ts';

const COMMANDS: ReadonlyMap<string, Command> = new Map([
  ['members', members],
  ['doctor', doctor],
  ['tables', tables],
  ['get', get],
  ['watch', watch],
  ['keys', keys],
  ['reach', reach],
  ['top', top],
  ['nodes', nodes],
  ['rotate-key', rotateKey],
]);

/**
 * Runs the command line.
 *
 * @param makeRuntime - ports in place of the real ones, for tests
 * @returns the exit code
 */
export async function run(terminal: Terminal, makeRuntime?: MakeRuntime): Promise<number> {
  let session: Promise<Session> | null = null;
  try {
    const options = readOptions(terminal.args);
    if (options.wantsVersion) {
      await terminal.write(`${VERSION}\n`);
      return EXIT.fine;
    }
    if (options.wantsHelp || options.command === null || options.command === 'help') {
      await terminal.write(HELP);
      return EXIT.fine;
    }
    const command = commandOf(options);
    return await command.run({
      options,
      terminal,
      session: () => (session ??= connect(options, terminal, makeRuntime)),
    });
  } catch (error) {
    if (!(error instanceof Failure) && !(error instanceof GossipError)) throw error;
    for (const line of error.message.split('\n')) terminal.tell(`networkdb: ${printable(line)}`);
    if (error instanceof Failure) return error.exitCode;
    return error.code === 'ERR_CONFIG_INVALID' ? EXIT.usage : EXIT.noAnswer;
  } finally {
    await (session as Promise<Session> | null)?.then(
      ({ client }) => client.close(),
      () => undefined,
    );
  }
}

function commandOf({ command, words }: Options): Command {
  const known = COMMANDS.get(command ?? '');
  if (known === undefined) {
    const names = [...COMMANDS.keys()].join(', ');
    throw new Failure(
      EXIT.usage,
      `there is no command ${JSON.stringify(command)}; the commands are: ${names}`,
    );
  }
  const [least, most] = known.wordCount ?? [0, 0];
  if (words.length >= least && words.length <= most) return known;
  const usage = `networkdb ${command ?? ''}${known.words === undefined ? '' : ` ${known.words}`}`;
  throw new Failure(EXIT.usage, `type: ${usage}`);
}

const COMMAND_LINES = [...COMMANDS].map(([name, { summary, words = '' }]) => {
  return `  ${`${name} ${words}`.padEnd(32)} ${summary}`;
});

const HELP = `networkdb COMMAND [options]: shows any gossip cluster, without joining it

${COMMAND_LINES.join('\n')}

  -s, --seed HOST:PORT   a member to ask (default: NETWORKDB_SEEDS, or 127.0.0.1:7946)
  -k, --key-file PATH    file with the cluster's key; - for standard input
      --key-variable NAME  the variable that holds it, if that is an environment file
  -l, --label TEXT       label of the cluster
      --wire NAME        protobuf or memberlist (Serf, Consul, Docker); by default both are tried
      --json             JSON instead of a table
      --version, --help

Exit codes: 0 all is well, 1 something is wrong, 2 usage error, 3 no member answers.
`;
