import type { Command } from './command.ts';

/** How a command is typed. */
export function usageOf(name: string, { words }: Command): string {
  return `networkdb ${name}${words === undefined ? '' : ` ${words}`}`;
}

/** The list of commands. */
export function generalHelp(commands: ReadonlyMap<string, Command>): string {
  const lines = [...commands].map(([name, { summary, words = '' }]) => {
    return `  ${`${name} ${words}`.padEnd(32)} ${summary}\n`;
  });
  const head = 'networkdb COMMAND [options]: shows and changes a cluster, without joining it';
  return `${head}\n\n${lines.join('')}\nnetworkdb COMMAND --help says more about one command.\n\n${COMMON}`;
}

/** The help text of one command. */
export function commandHelp(name: string, command: Command): string {
  const { summary, details, flags = {} } = command;
  const own = Object.entries(flags).map(([flag, text]) => `      --${flag.padEnd(18)} ${text}\n`);
  const more = details === undefined ? '' : `${details}\n\n`;
  return `${usageOf(name, command)} [options]: ${summary}\n\n${more}${own.join('')}${COMMON}`;
}

const COMMON = `  -s, --seed HOST:PORT     members to ask, separated by commas (NETWORKDB_SEEDS; else this machine);
                           HOST:FROM-TO is a range of ports (NETWORKDB_PORTS for a HOST alone)
  -k, --key-file PATH      file with the cluster's key; - for standard input (NETWORKDB_KEY_FILE;
                           else the keys in CLUSTER_KEYS)
      --key-variable NAME  the variable that holds the key, if that file is an environment file
  -l, --label TEXT         label of the cluster (NETWORKDB_LABEL)
      --wire NAME          protobuf or memberlist (Serf, Consul, Docker); by default both are tried
      --json               JSON instead of text
      --version, --help

Exit codes: 0 all is well, 1 something is wrong, 2 usage error, 3 no member answers.
`;
