import { inspect } from 'node:util';

import { toHex } from '../../../codec/index.ts';

const MAX_DEPTH = 4;

/**
 * Returns each option as text, by its path, so that the options of two calls of `joinCluster()` can be compared. The
 * result is a copy, so later changes to the options do not affect it.
 *
 * All functions get the same text, and so do all values of `logger` and `runtime`. A module that is reloaded creates
 * new ones, and they must not count as different options.
 */
export function describeOptions(options: object): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  const visit = (path: string, value: unknown, depth: number): void => {
    if (value === undefined) return;
    if (ArrayBuffer.isView(value)) {
      texts.set(path, toHex(new Uint8Array(value.buffer, value.byteOffset, value.byteLength)));
    } else if (typeof value === 'function' || path === 'logger' || path === 'runtime') {
      texts.set(path, 'given');
    } else if (typeof value === 'object' && value !== null && depth < MAX_DEPTH) {
      for (const [name, each] of Object.entries(value)) visit(`${path}.${name}`, each, depth + 1);
    } else texts.set(path, inspect(value));
  };
  for (const [name, value] of Object.entries(options)) visit(name, value, 0);
  return texts;
}

/** The paths at which two descriptions differ. */
export function differingOptions(
  first: ReadonlyMap<string, string>,
  second: ReadonlyMap<string, string>,
): string[] {
  const paths = new Set([...first.keys(), ...second.keys()]);
  return [...paths].filter((path) => first.get(path) !== second.get(path));
}
