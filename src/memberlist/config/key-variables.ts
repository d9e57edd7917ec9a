import { readNewKey, WIRE_NAMES, wireKeyLengths } from '../../codec/index.ts';
import { rule, Validator } from '../../runtime/index.ts';
import type { MemberlistOptions } from './config.ts';
import type { ClusterEnvironment } from './environment.ts';
import { readClusterEnvironment } from './environment.ts';
import { missingKey } from './keyless.ts';

/*
 * How `joinCluster()`, `NetworkDB.create()` and `Memberlist.create()` find their keys. `keyless.ts` says what becomes of
 * a member that has none.
 */

/** Options with the keys filled in. */
export interface Keyed<Options> {
  readonly options: Options;
  /** The warning that the key variables disagree. Null if they agree, or were not used. */
  readonly keyConflict: string | null;
  /** Whether the keys or the key file are from the environment. */
  readonly isTaken: boolean;
}

type KeyOptions = Pick<MemberlistOptions, 'encryption' | 'runtime' | 'wire'>;

/**
 * Fills in the keys and the key file from the environment, unless the options have either. `encryption: false`
 * declines them, for a process that is also a member of another cluster.
 *
 * @param environment - if omitted, that of the process; but a member with a transport of its own then takes no keys,
 * because a simulation must not depend on the shell
 * @throws ConfigError with `ERR_CONFIG_INVALID`, which names the variable
 */
export function withKeys<Options extends KeyOptions>(
  options: Options,
  environment?: ClusterEnvironment,
): Keyed<Options> {
  const unchanged = { options, keyConflict: null, isTaken: false };
  if (!rule.isGroup(options)) return unchanged;
  const { encryption, runtime, wire } = options;
  if ((encryption as unknown) === false)
    return { ...unchanged, options: { ...options, encryption: undefined } };
  if (!rule.isUnset(encryption, 'keys') || !rule.isUnset(encryption, 'keyFile')) return unchanged;
  if (environment === undefined && runtime?.transport !== undefined) return unchanged;
  const { keyConflict, keyFile, keys } = environment ?? readClusterEnvironment();
  if (keys === null && keyFile === null) {
    if (encryption?.rotateEveryMs) throw missingKey('the option encryption.rotateEveryMs');
    return unchanged;
  }
  if (keys !== null)
    checkKeys(keys, wireKeyLengths(WIRE_NAMES.find((name) => name === wire) ?? 'protobuf'));
  const filled = { ...encryption, keyFile, ...(keys !== null && { keys: keys.texts }) };
  return { options: { ...options, encryption: filled }, keyConflict, isTaken: true };
}

/** The options would refuse a wrong key too, but without the name of its variable. */
function checkKeys(
  { texts, variable }: NonNullable<ClusterEnvironment['keys']>,
  lengths: readonly number[],
): void {
  const validator = new Validator();
  for (const text of texts) {
    const problem = readNewKey(text, lengths).rule?.replace('a Uint8Array, or ', '');
    if (problem !== undefined) validator.checkSecret(false, variable, text, problem);
  }
  validator.throwIfAny();
}
