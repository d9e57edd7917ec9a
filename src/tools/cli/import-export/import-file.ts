import { NoBackup } from '../../../networkdb/index.ts';
import type { Survey } from '../../survey/index.ts';
import { counted } from '../../survey/index.ts';
import { Actor, ONE_GROUP } from '../actors.ts';
import type { Backup, Tally } from './backup.ts';
import { readBackup } from './backup.ts';
import type { CommandContext } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { backupOfSettings } from './import-settings.ts';
import type { Options } from '../options.ts';
import { ttlMsOf } from '../options.ts';
import { tellNotes } from '../output.ts';
import { isRegistryTable, REGISTRY_ADVICE, registryText } from '../registry-tables.ts';
import { readSettings } from './settings-file.ts';
import type { Keeping } from '../keepers.ts';
import { findKeepers, startKeepers } from '../keepers.ts';
import { answeredOf, queryNotes } from '../../survey/index.ts';

/* Reads the file of `import`, which is a backup or a plain file of settings. A bad file is refused without a cluster. */

/** The entries of a file, and the cluster that they are for. Close `entries`. */
export interface ImportFile extends Backup {
  readonly survey: Survey;
  /** The networks that have no copy, so that the backup becomes theirs. */
  readonly restored: ReadonlySet<string>;
  /** The networks that cannot be written, and why. */
  readonly leftOut: ReadonlyMap<string, string>;
  /** The actor of a network. Each network has one, so that a member's limit for a command holds. */
  readonly actorOf: (network: string) => Actor;
}

/** Whether the command line names a plain file of settings. */
export function isSettingsImport({ words }: Options): boolean {
  return words.length > 1;
}

/** Reads the file, and surveys the cluster. @throws Failure */
export async function openImport(context: CommandContext): Promise<ImportFile> {
  checkUsage(context.options);
  const file = await (isSettingsImport(context.options) ? openSettings : openBackup)(context);
  if (file.padded !== null) tellNotes(context.terminal, [paddedText(file.padded)]);
  return file;
}

/** The failure for a file that changes nothing. */
export function badFile({ words: [path = '-'] }: Options, problem: string): Failure {
  const source = path === '-' ? 'standard input' : path;
  return new Failure(EXIT.usage, `${source}: ${problem}; nothing was imported`);
}

function checkUsage(options: Options): void {
  const { words, flags, keyFile } = options;
  if (words[0] === '-' && keyFile === '-')
    throw new Failure(EXIT.usage, 'only the key or the backup can come from standard input');
  if (words.length === 2) throw new Failure(EXIT.usage, `type: ${SETTINGS_USAGE}`);
  const flag = (['allow-empty', 'ttl-ms'] as const).find((name) => flags[name] !== undefined);
  if (flag !== undefined && !isSettingsImport(options))
    throw new Failure(EXIT.usage, `--${flag} is only for a file of settings: ${SETTINGS_USAGE}`);
  if (flags.network !== undefined && isSettingsImport(options))
    throw new Failure(
      EXIT.usage,
      '--network is only for a backup: networkdb import FILE --network NETWORK',
    );
  ttlMsOf(options);
}

async function openBackup(context: CommandContext): Promise<ImportFile> {
  const { options, terminal } = context;
  const backup = await readBackup(chunksOf(context), terminal, options.flags.network).catch(
    (error: unknown) => {
      const failure = badFile(options, (error as Error).message);
      if (error instanceof NoBackup)
        failure.message += `\na backup has one object on each line; for a file of settings, type: ${SETTINGS_USAGE}`;
      throw failure;
    },
  );
  try {
    if (backup.skipped !== null) tellNotes(terminal, [skippedText(backup.skipped)]);
    const networks = [...backup.tables.keys()];
    if (options.flags.network !== undefined && networks.length === 0)
      throw badFile(
        options,
        `it has no entries of the network ${JSON.stringify(options.flags.network)}`,
      );
    const cluster = await context.session();
    const found = await findKeepers(
      cluster.client,
      await context.clusterView.survey(ONE_GROUP),
      networks,
    );
    const survey = await startKeepers(cluster.client, found, networks);
    const rows = Map.groupBy(
      answeredOf(survey).flatMap(({ status }) => status.networks),
      ({ network }) => network,
    );
    const isSure = queryNotes(survey.members).length === 0 && survey.groups.length <= 1;
    const lacksCopy = (network: string): boolean =>
      isSure &&
      !found.whole.has(network) &&
      !found.silent.has(network) &&
      rows.get(network)?.every(({ standing }) => standing === 'joining') === true;
    const restored = new Set(networks.filter(lacksCopy));
    const leftOut = new Map(
      networks.filter((it) => !rows.has(it)).map((it) => [it, whyLeftOut(found, it, isSure)]),
    );
    context.clusterView.checkReady(
      survey,
      networks.filter((it) => !restored.has(it)),
    );
    return {
      ...backup,
      survey,
      restored,
      leftOut,
      actorOf: (network) => new Actor(cluster, survey, network),
    };
  } catch (error) {
    backup.entries.close();
    throw error;
  }
}

function whyLeftOut({ silent }: Keeping, network: string, isSure: boolean): string {
  const holder = silent.get(network);
  if (holder !== undefined)
    return `the failed member ${holder} may have newer entries: bring it back, or run networkdb forget ${holder}`;
  return isSure
    ? 'no member has agreed to hold it'
    : 'a member that does not answer may have newer entries';
}

async function openSettings(context: CommandContext): Promise<ImportFile> {
  const { options } = context;
  const [, network = '', table = ''] = options.words;
  if (isRegistryTable(table))
    throw new Failure(EXIT.problem, `${registryText(table)}\n${REGISTRY_ADVICE}`);
  const settings = await readSettings(chunksOf(context)).catch((error: unknown) => {
    throw badFile(options, (error as Error).message);
  });
  const cluster = await context.session();
  const survey = await context.clusterView.surveyOf(network, ONE_GROUP);
  const actor = new Actor(cluster, survey, network);
  return {
    ...(await backupOfSettings(context, actor, table, settings)),
    survey,
    restored: new Set(),
    leftOut: new Map(),
    actorOf: () => actor,
  };
}

async function* chunksOf({ options, terminal }: CommandContext): AsyncGenerator<Uint8Array, void> {
  const [path = '-'] = options.words;
  yield* terminal.streamInput(path === '-' ? undefined : path);
}

function skippedText({ first, count }: Tally): string {
  const more = count > 1 ? ` and ${counted(count - 1, 'more line')} of the registry` : '';
  return `skipped line ${first.line}${more}: ${registryText(first.table)}`;
}

function paddedText({ first, count }: Tally): string {
  const more = count > 1 ? `, as ${counted(count - 1, 'more key does', 'more keys do')}` : '';
  return `line ${first.line}: the key starts or ends with a space${more}; the space is part of the key`;
}

const SETTINGS_USAGE = 'networkdb import FILE NETWORK TABLE';
