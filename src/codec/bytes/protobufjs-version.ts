import $protobuf from 'protobufjs/minimal.js';

import { ConfigError } from '../../runtime/errors.ts';

/*
 * A project can force another protobufjs on all its dependencies. With one that is too old, only some messages fail, so
 * a node would start and then lose data. The missing methods are not filled in, because those versions also check fewer
 * of the lengths that a peer sends. protobufjs does not export its version, so this looks for the methods.
 */

/** The oldest version that works. package.json asks for the same. */
export const OLDEST_PROTOBUFJS = '8.8.1';

/** The methods that the codec calls, and that some versions lack. */
const NEEDED = {
  Reader: ['size', 'tag', 'doubles', 'sfixed32s', 'uint32s'],
  Writer: ['doubles', 'sfixed32s', 'uint32s'],
} as const;

/** @throws ConfigError with `ERR_CONFIG_INVALID` if the installed protobufjs lacks a method that the codec calls */
export function requireProtobufjs(): void {
  for (const owner of ['Reader', 'Writer'] as const) {
    const missing = NEEDED[owner].find((method) => !(method in $protobuf[owner].prototype));
    if (missing === undefined) continue;
    const rule = `version ${OLDEST_PROTOBUFJS} or a later 8.x: correct the overrides or resolutions in your package.json, and check with npm ls protobufjs`;
    const value = `a version without ${owner}.${missing}()`;
    throw new ConfigError([{ path: 'protobufjs', value, rule }]);
  }
}
