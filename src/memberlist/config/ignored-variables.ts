import { nodeEnvironment } from '../../runtime/node/index.ts';
import { KEY_VARIABLES } from './environment.ts';

/** For each variable, the options that take its place. */
const OPTIONS_OF: Readonly<Record<string, readonly [string, ...string[]]>> = {
  ...Object.fromEntries(KEY_VARIABLES.map((name) => [name, ['encryption.keys'] as const])),
  NETWORKDB_KEY_FILE: ['encryption.keyFile'],
  NETWORKDB_LABEL: ['label'],
  NETWORKDB_PORTS: ['bindPorts', 'bindPort'],
  NETWORKDB_ADVERTISE: ['advertiseAddress'],
  NETWORKDB_SEEDS: ['seeds'],
  NETWORKDB_SILENT_SEEDS: ['silentSeeds'],
  NETWORKDB_EXISTING_NETWORKS: ['existingNetworks'],
  NETWORKDB_MACHINE: ['machine'],
  NETWORKDB_TABLES_FILE: ['tables.file'],
};

/** The options that every call has. */
const COMMON_OPTION = /^(encryption|label|bind|advertise)/;

/**
 * Returns a warning for each variable that is set, and that neither fills in an option nor gives way to one. A call that
 * reads one variable raises them, because its user expects it to read the others too.
 *
 * @param options - the valid options of the call, with all that it has taken from the environment
 */
export function ignoredVariables(call: string, options: object): string[] {
  // `encryption: false` declines the keys and the key file at once.
  const isGiven = (path: string): boolean =>
    path
      .split('.')
      .reduce<unknown>((it, name) => it && (it as Record<string, unknown>)[name], options) !==
    undefined;
  return Object.entries(OPTIONS_OF).flatMap(([name, paths]) => {
    if (nodeEnvironment(name) === null || paths.some(isGiven)) return [];
    const [option] = paths;
    const step = COMMON_OPTION.test(option) ? `pass the option ${option}` : 'use joinCluster()';
    return `${call} ignores ${name}: to use its value, ${step}; if it is meant for another program, unset it for this one`;
  });
}
