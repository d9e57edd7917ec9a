import type { RuntimeOptions, Seeds } from '../../../memberlist/index.ts';
import { rule, Validator } from '../../../runtime/index.ts';
import { bareVariable, nodeEnvironment } from '../../../runtime/node/index.ts';
import type { NetworkDBOptions } from '../../config.ts';
import { silentSeedsRule } from '../../config.ts';
import { SEEDS_VARIABLE } from '../one-call/environment.ts';

/**
 * Returns the seeds in the environment variable `NETWORKDB_SEEDS`, or null if it is not set.
 *
 * It is ignored if `runtime` replaces the clock, the transport or the like, because a simulated node must not look for
 * real seeds.
 */
export async function seedsFromEnvironment(runtime: RuntimeOptions = {}): Promise<Seeds | null> {
  if (hasPorts(runtime) || nodeEnvironment(SEEDS_VARIABLE) === null) return null;
  const { env, namesSeeds } = await import('../../../coordination/discovery/index.ts');
  return namesSeeds(nodeEnvironment(SEEDS_VARIABLE)) ? env(SEEDS_VARIABLE) : null;
}

/**
 * Fills in the option `silentSeeds` from `NETWORKDB_SILENT_SEEDS`.
 *
 * @throws ConfigError with `ERR_CONFIG_INVALID`, which names the variable
 */
export function withSilentSeedsVariable<Options extends NetworkDBOptions>(
  options: Options,
): Options {
  if (options.silentSeeds !== undefined) return options;
  const validator = new Validator();
  const text = bareVariable(SILENT_SEEDS_VARIABLE)?.toLowerCase();
  const silentSeeds = silentSeedsRule(text, SILENT_SEEDS_VARIABLE, validator);
  validator.throwIfAny();
  return silentSeeds === null ? options : { ...options, silentSeeds };
}

/**
 * Applies `NETWORKDB_SILENT_SEEDS` to the options of `create()`, unless `runtime` replaces a service, as in a
 * simulation.
 */
export function withVariables(options: NetworkDBOptions): NetworkDBOptions {
  const isReal = rule.isGroup(options) && !hasPorts((options as NetworkDBOptions).runtime);
  return isReal ? withSilentSeedsVariable(options) : options;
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
