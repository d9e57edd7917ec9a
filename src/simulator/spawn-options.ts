import type { NetworkDBOptions } from '../networkdb/index.ts';
import { resolveNetworkDBConfig } from '../networkdb/index.ts';
import { ConfigError, Validator } from '../runtime/index.ts';
import { checkArgument, checkDateOffset, checkOptions, checkText, hostGiven } from './arguments.ts';
import { MemoryFiles } from './files.ts';
import { SimNode } from './process.ts';

/*
 * Options for starting processes. They are validated before anything starts.
 */

/** How to start one node. */
export interface SpawnOptions {
  /** Name of the process and its node, unique among running processes. Default `n1`, `n2` and so on. */
  readonly name?: string;
  /** Address of its host. Default `10.0.0.1` and so on. */
  readonly host?: string;
  /** Nodes with the same text say that they are on one machine, as containers do. By default, each address is a machine. */
  readonly machine?: string;
  /** Overrides the world's `config`. The world itself sets `nodeName`, `bindAddress` and `runtime`. */
  readonly config?: NetworkDBOptions;
  /**
   * Nodes, addresses or names from `world.names` to join; `false` for none. Defaults to the oldest
   * running node.
   */
  readonly join?: readonly (SimNode | string)[] | false;
  /** Its disk, which survives restarts; empty by default. */
  readonly files?: MemoryFiles;
  /**
   * How far its date is ahead of the world's, in milliseconds; negative if it is behind.
   *
   * @defaultValue 0
   */
  readonly dateOffsetMs?: number;
}

/** How to start a custom process. */
export interface StartOptions {
  /** Address of its host. Default `10.0.0.1` and so on. */
  readonly host?: string;
  /** Its disk, for example from before a restart; empty by default. */
  readonly files?: MemoryFiles;
  /**
   * How far its date is ahead of the world's, in milliseconds; negative if it is behind.
   *
   * @defaultValue 0
   */
  readonly dateOffsetMs?: number;
}

export const START_FIELDS: readonly string[] = ['host', 'files', 'dateOffsetMs'];
export const SPAWN_MANY_FIELDS: readonly string[] = [
  'machine',
  'config',
  'join',
  'files',
  'dateOffsetMs',
];
export const SPAWN_FIELDS: readonly string[] = ['name', 'host', ...SPAWN_MANY_FIELDS];

/** @throws StateError with `ERR_ARGUMENT_INVALID`; {@link checkNodeConfig} checks the fields of `config` */
export function checkSpawn(what: string, options: SpawnOptions, known: readonly string[]): void {
  checkOptions(what, options, known);
  const { name, host, machine, config, join, files, dateOffsetMs } = options;
  if (dateOffsetMs !== undefined) checkDateOffset('dateOffsetMs', dateOffsetMs);
  if (name !== undefined) checkText('name', name);
  if (machine !== undefined) checkText('machine', machine);
  if (host !== undefined) hostGiven('host', host);
  if (config !== undefined) {
    checkArgument(typeof config === 'object', 'config', config, 'an object');
  }
  if (files !== undefined) {
    checkArgument(files instanceof MemoryFiles, 'files', files, 'a MemoryFiles');
  }
  if (join === undefined || join === false) return;
  const isTarget = (each: unknown): boolean => each instanceof SimNode || typeof each === 'string';
  const holds = Array.isArray(join) && join.every(isTarget);
  checkArgument(holds, 'join', join, 'an array of nodes and addresses, or false');
}

/** Validates a node's options. @throws ConfigError with `ERR_CONFIG_INVALID`, listing every problem */
export function checkNodeConfig(config: NetworkDBOptions): void {
  const validator = new Validator();
  readNodeConfig(validator, config);
  validator.throwIfAny();
}

/** Records every problem in a node's options, with paths prefixed by `config.`. */
export function readNodeConfig(validator: Validator, config: NetworkDBOptions): void {
  const { nodeName, bindAddress, runtime, ...rest } = config;
  for (const [field, value] of Object.entries({ nodeName, bindAddress, runtime })) {
    const rule = `left out: ${GIVEN[field as keyof typeof GIVEN]}`;
    validator.check(value === undefined, `config.${field}`, value, rule);
  }
  try {
    resolveNetworkDBConfig(rest);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    validator.include('config', error.problems);
  }
}

const GIVEN = {
  nodeName: 'a node is named after its process (`name` of spawn)',
  bindAddress: 'a node listens on the host of its process (`host` of spawn)',
  runtime: 'a node gets the ports of its process',
} as const;
