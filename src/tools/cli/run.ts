import { resolvePorts } from '../../memberlist/index.ts';
import type { FileStore, Terminal } from '../../runtime/index.ts';
import { GossipError, printable, VERSION } from '../../runtime/index.ts';
import type { Command } from './command.ts';
import { channels } from './commands/channels.ts';
import { cron } from './commands/cron.ts';
import { deleteEntry } from './commands/delete.ts';
import { doctor } from './commands/doctor.ts';
import { drain } from './commands/drain.ts';
import { events } from './commands/events.ts';
import { exportTables } from './commands/export.ts';
import { fingerprint } from './commands/fingerprint.ts';
import { forget } from './commands/forget.ts';
import { get } from './commands/get.ts';
import { importTables } from './commands/import.ts';
import { keys } from './commands/keys.ts';
import { members } from './commands/members.ts';
import { nodes } from './commands/nodes.ts';
import { presence } from './commands/presence.ts';
import { reach } from './commands/reach.ts';
import { resume } from './commands/resume.ts';
import { rotateKey } from './commands/rotate-key.ts';
import { services } from './commands/services.ts';
import { set } from './commands/set.ts';
import { status } from './commands/status.ts';
import { tables } from './commands/tables.ts';
import { top } from './commands/top.ts';
import { ui } from './commands/ui.ts';
import { watch } from './commands/watch.ts';
import type { Cluster, MakeRuntime } from './connect.ts';
import { connect } from './connect.ts';
import { EXIT, Failure } from './failure.ts';
import { commandHelp, generalHelp, usageOf } from './help.ts';
import { followKeys } from './keys/key-follower.ts';
import { readSecrets } from './keys/secrets.ts';
import type { Options } from './options.ts';
import { readOptions, refusePort } from './options.ts';
import { ClusterView } from './cluster-view.ts';

const COMMANDS: ReadonlyMap<string, Command> = new Map([
  ['status', status],
  ['doctor', doctor],
  ['members', members],
  ['top', top],
  ['reach', reach],
  ['events', events],
  ['ui', ui],
  ['tables', tables],
  ['get', get],
  ['watch', watch],
  ['channels', channels],
  ['presence', presence],
  ['services', services],
  ['cron', cron],
  ['keys', keys],
  ['fingerprint', fingerprint],
  ['nodes', nodes],
  ['set', set],
  ['delete', deleteEntry],
  ['export', exportTables],
  ['import', importTables],
  ['drain', drain],
  ['resume', resume],
  ['forget', forget],
  ['rotate-key', rotateKey],
]);

/**
 * Runs the command line.
 *
 * @param makeRuntime - ports in place of the real ones, for tests
 * @returns the exit code
 */
export async function run(terminal: Terminal, makeRuntime?: MakeRuntime): Promise<number> {
  let session: Promise<Cluster> | null = null;
  try {
    const options = readOptions(terminal.args);
    if (options.wantsVersion) {
      await terminal.write(`${VERSION}\n`);
      return EXIT.fine;
    }
    if (options.wantsHelp || options.command === null || options.command === 'help') {
      const name = (options.command === 'help' ? options.words[0] : options.command) ?? '';
      const asked = COMMANDS.get(name);
      await terminal.write(asked === undefined ? generalHelp(COMMANDS) : commandHelp(name, asked));
      return EXIT.fine;
    }
    const command = commandOf(options);
    const files = (): FileStore => resolvePorts(makeRuntime?.() ?? {}).files;
    // A refusal of its keys ends a command, wherever it is.
    return await new Promise<number>((resolve, reject) => {
      const open = (): Promise<Cluster> =>
        (session ??= connect(options, terminal, makeRuntime).then((cluster) => {
          followKeys(
            cluster,
            options,
            terminal,
            files,
            command.outlastsRefusal === true ? null : reject,
          );
          return cluster;
        }));
      const secrets = () => readSecrets(options, terminal, files());
      const clusterView = new ClusterView(open, terminal);
      command.run({ options, terminal, session: open, secrets, clusterView }).then(resolve, reject);
    });
  } catch (error) {
    if (!(error instanceof Failure) && !(error instanceof GossipError)) throw error;
    for (const line of error.message.split('\n')) terminal.tell(`networkdb: ${printable(line)}`);
    if (error instanceof Failure) return error.exitCode;
    return error.code === 'ERR_CONFIG_INVALID' ? EXIT.usage : EXIT.noAnswer;
  } finally {
    await (session as Promise<Cluster> | null)?.then(
      (cluster) => cluster.close(),
      () => undefined,
    );
  }
}

function commandOf({ command, words, flags, seeds }: Options): Command {
  const known = COMMANDS.get(command ?? '');
  const spare = known === undefined ? [command ?? ''] : words.slice(known.wordCount?.[1] ?? 0);
  if (seeds.length > 0) for (const word of spare) refusePort(word, seeds.at(-1));
  if (known === undefined) {
    const names = [...COMMANDS.keys()].join(', ');
    throw new Failure(
      EXIT.usage,
      `there is no command ${JSON.stringify(command)}; the commands are: ${names}`,
    );
  }
  const foreign = Object.keys(flags).find((flag) => !(flag in (known.flags ?? {})));
  if (foreign !== undefined) {
    throw new Failure(EXIT.usage, `${command ?? ''} has no option --${foreign}`);
  }
  const [least, most] = known.wordCount ?? [0, 0];
  if (words.length >= least && words.length <= most) return known;
  throw new Failure(EXIT.usage, `type: ${usageOf(command ?? '', known)}`);
}
