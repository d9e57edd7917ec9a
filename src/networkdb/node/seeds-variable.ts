import type { Seeds } from '../../cluster/index.ts';
import type { RuntimeOptions } from '../../memberlist/index.ts';
import {
  ignoredVariables,
  literalValueWarnings,
  SEEDS_VARIABLE,
  TABLES_FILE_VARIABLE,
} from '../../memberlist/index.ts';
import { rule, Validator } from '../../runtime/index.ts';
import { bareVariable, nodeEnvironment } from '../../runtime/node/index.ts';
import type { NetworkDBOptions, SilentSeeds } from '../config.ts';
import { hostnameRule, isNameOrAll, silentSeedsRule } from '../config.ts';

/**
 * Returns the seeds in the environment variable `NETWORKDB_SEEDS`, or null if it is not set.
 *
 * It is ignored if `runtime` replaces the clock, the transport or the like, because a simulated node must not look for
 * real seeds.
 */
export async function seedsFromEnvironment(runtime: RuntimeOptions = {}): Promise<Seeds | null> {
  if (hasPorts(runtime) || nodeEnvironment(SEEDS_VARIABLE) === null) return null;
  const { env, namesSeeds } = await import('../../coordination/discovery/index.ts');
  return namesSeeds(nodeEnvironment(SEEDS_VARIABLE)) ? env(SEEDS_VARIABLE) : null;
}

/**
 * Fills in the options `silentSeeds`, `existingNetworks`, `machine` and `tables.file` from their variables.
 *
 * @throws ConfigError with `ERR_CONFIG_INVALID`, which names the variable
 */
export function withOptionVariables<Options extends NetworkDBOptions>(options: Options): Options {
  const validator = new Validator();
  const silentSeeds = options.silentSeeds === undefined ? readSilentSeeds(validator) : null;
  const existingNetworks =
    options.existingNetworks === undefined ? readExistingNetworks(validator) : null;
  const machine = options.machine === undefined ? readMachine(validator) : null;
  const file = rule.isUnset(options.tables, 'file') ? nodeEnvironment(TABLES_FILE_VARIABLE) : null;
  validator.throwIfAny();
  if ((silentSeeds ?? existingNetworks ?? machine ?? file) === null) return options;
  return {
    ...options,
    ...(file && { tables: { ...options.tables, file } }),
    ...(machine && { machine }),
    ...(silentSeeds && { silentSeeds }),
    ...(existingNetworks && { existingNetworks }),
  };
}

function readSilentSeeds(validator: Validator): SilentSeeds | null {
  const text = bareVariable(SILENT_SEEDS_VARIABLE)?.toLowerCase();
  return silentSeedsRule(text, SILENT_SEEDS_VARIABLE, validator);
}

function readMachine(validator: Validator): string | null {
  return hostnameRule(bareVariable(MACHINE_VARIABLE) ?? undefined, MACHINE_VARIABLE, validator);
}

/** A list in another syntax, or `true`, is refused. It would name a network that nobody joins, and so protect nothing. */
function readExistingNetworks(validator: Validator): readonly string[] | null {
  const text = bareVariable(EXISTING_NETWORKS_VARIABLE);
  if (text === null) return null;
  const names = text.split(',').flatMap((name) => name.trim() || []);
  const isPlain = names.every((name) => isNameOrAll(name) && !/[\s"';[\]]|^true$/i.test(name));
  const expected =
    'whole network names with commas between them, such as shop,billing, or * for all';
  validator.check(isPlain, EXISTING_NETWORKS_VARIABLE, text, expected);
  return names;
}

/**
 * Applies those variables to the options of `create()`, unless `runtime` replaces a service, as in a
 * simulation.
 */
export function withVariables(options: NetworkDBOptions): NetworkDBOptions {
  const isReal = rule.isGroup(options) && !hasPorts((options as NetworkDBOptions).runtime);
  return isReal ? withOptionVariables(options) : options;
}

/**
 * The warnings of `create()` about the environment. A simulated node reads none of it, and has none.
 *
 * @param hasTakenKeys - whether it has read the keys, as it does with any `runtime` that has no transport
 */
export function notesOnVariables(
  { encryption }: { readonly encryption?: unknown },
  options: NetworkDBOptions,
  hasTakenKeys: boolean,
): string[] {
  const isReal = !hasPorts(options.runtime);
  if (!isReal && !hasTakenKeys) return [];
  const inUse = {
    ...options,
    encryption: options.encryption ?? encryption,
    seeds: isReal || undefined,
  };
  return [
    ...ignoredVariables('NetworkDB.create()', inUse),
    ...literalValueWarnings({ [TABLES_FILE_VARIABLE]: options.tables?.file }),
  ];
}

/**
 * Whether `runtime` replaces a service that the protocol runs on, as in a simulation. `logger` and `memory` do not
 * count, because they only observe.
 */
function hasPorts(runtime: RuntimeOptions | null | undefined): boolean {
  return Object.entries<unknown>({ ...runtime }).some(
    ([name, port]) => port !== undefined && name !== 'logger' && name !== 'memory',
  );
}

const SILENT_SEEDS_VARIABLE = 'NETWORKDB_SILENT_SEEDS';
const EXISTING_NETWORKS_VARIABLE = 'NETWORKDB_EXISTING_NETWORKS';
const MACHINE_VARIABLE = 'NETWORKDB_MACHINE';
