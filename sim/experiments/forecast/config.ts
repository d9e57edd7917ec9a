import { readFileSync } from 'node:fs';

import type { NetworkDBConfig, NetworkDBOptions } from '../../../src/networkdb/index.ts';
import { resolveNetworkDBConfig } from '../../../src/networkdb/index.ts';
import type { ConfigError } from '../../../src/runtime/index.ts';
import { fileText, parseJson } from '../../../src/runtime/index.ts';
import type { Plain } from '../../framework/experiment.ts';
import { InputError } from '../../../testkit/report/command.ts';

/*
 * A user's own options, as JSON: the fields of `NetworkDB.create` without functions and ports, keys as text.
 * They are checked as a node checks them; then what belongs to one node alone is left out, since every
 * simulated one gets its own.
 */

/** Options as they stand in a file. */
export type PlainOptions = Readonly<Record<string, Plain>>;

/** What a forecast leaves to each simulated node. */
const OF_ONE_NODE = [
  'nodeName',
  'bindAddress',
  'bindPort',
  'advertiseAddress',
  'advertisePort',
  'allowedNetworks',
  'dns',
  'runtime',
] as const;

/** Groups that a profile has numbers for. */
const OF_A_PROFILE = ['probe', 'suspicion', 'awareness', 'gossip', 'pushPull'] as const;

/** Reads a file of options. @throws InputError that names the file and every wrong field */
export function readOptions(path: string): PlainOptions {
  let options: unknown;
  try {
    options = parseJson(fileText(readFileSync(path)));
  } catch (error) {
    throw new InputError(`${path} cannot be read: ${(error as Error).message}`);
  }
  if (typeof options !== 'object' || options === null || Array.isArray(options)) {
    throw new InputError(`${path} must hold one object, the options of NetworkDB.create`);
  }
  return checked(options as PlainOptions, path);
}

/**
 * The options with some of them changed.
 *
 * @param changes - such as `probe.intervalMs=500,profile=wan`
 * @throws InputError that names every wrong field
 */
export function withChanges(plain: PlainOptions, changes: string): PlainOptions {
  const changed = changes.split(',').reduce((options, change) => {
    const [, path, text] = /^\s*([\w.]+)=(\S+)\s*$/.exec(change) ?? [];
    if (path === undefined || text === undefined) {
      throw new InputError(`${JSON.stringify(change)} must look like probe.intervalMs=500`);
    }
    const value = /^(true|false|\d+(\.\d+)?)$/.test(text) ? (parseJson(text) as Plain) : text;
    return withValue(options, path.split('.'), value);
  }, plain);
  return checked(changed, changes);
}

function withValue(
  group: Plain | undefined,
  [name = '', ...rest]: string[],
  value: Plain,
): PlainOptions {
  const fields = isObject(group) ? group : {};
  return { ...fields, [name]: rest.length === 0 ? value : withValue(fields[name], rest, value) };
}

/** @param source - where the options come from, for the error */
function checked(options: PlainOptions, source: string): PlainOptions {
  try {
    configOf(options);
  } catch (error) {
    if ((error as Partial<ConfigError>).code !== 'ERR_CONFIG_INVALID') throw error;
    throw new InputError(`${source}: ${(error as Error).message}`);
  }
  return options;
}

/** The options as a node takes them. */
export function optionsOf(plain: PlainOptions): NetworkDBOptions {
  const { encryption } = plain;
  if (!isObject(encryption) || !Array.isArray(encryption['keys'])) return plain;
  const keys = (encryption['keys'] as readonly Plain[]).map(keyOf);
  return { ...plain, encryption: { ...encryption, keys } } as unknown as NetworkDBOptions;
}

/** The same with every default. @throws ConfigError */
export function configOf(plain: PlainOptions): NetworkDBConfig {
  return resolveNetworkDBConfig(optionsOf(plain));
}

/** The options without what each node has of its own. */
export function sharedOptions(plain: PlainOptions): {
  readonly options: PlainOptions;
  /** Names of the fields that were left out. */
  readonly leftOut: readonly string[];
} {
  const isOwn = (name: string): boolean => OF_ONE_NODE.some((each) => each === name);
  const kept = Object.entries(plain).filter(([name]) => !isOwn(name));
  return {
    options: Object.fromEntries(kept),
    leftOut: Object.keys(plain).filter(isOwn),
  };
}

/** The options with the timings of a profile in place of their own. */
export function withProfile(plain: PlainOptions, profile: 'lan' | 'wan' | 'local'): PlainOptions {
  const isTiming = (name: string): boolean => OF_A_PROFILE.some((each) => each === name);
  const kept = Object.entries(plain).filter(([name]) => !isTiming(name));
  return { ...Object.fromEntries(kept), profile };
}

/**
 * 32 hex digits could be base64 too, and a node asks which of the two they are. A forecast need not know: it is the same
 * for every key.
 */
function keyOf(key: Plain): Plain {
  return typeof key === 'string' && /^[0-9a-f]{32}$/i.test(key.trim()) ? `hex:${key.trim()}` : key;
}

function isObject(value: Plain | undefined): value is Readonly<Record<string, Plain>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
