import { utf8 } from '../../runtime/index.ts';

/*
 * Services on one host look for members on each other's ports. If one service rejects another, nothing is wrong, but
 * the side that rejects cannot tell who has dialled. So a stream to another service begins with these bytes, which need
 * no key or label. Their only effect is that rejecting the stream raises no warning. The command line sends them to
 * every service on its host.
 */

export const OTHER_SERVICE_PREFIX: Uint8Array = utf8(
  'networkdb: from another service on this machine\n',
);

/**
 * Returns a function that takes the pieces of a stream, and passes them on without a prefix at its start.
 *
 * @param acceptsPrefix - asked once a prefix is whole; with false, it is passed on like any other bytes
 */
export function withoutPrefix(
  acceptsPrefix: () => boolean,
  onData: (bytes: Uint8Array, hasPrefix: boolean) => void,
): (bytes: Uint8Array) => void {
  let matched = 0;
  let hasPrefix: boolean | null = null;
  return (bytes) => {
    if (hasPrefix !== null) return onData(bytes, hasPrefix);
    const start = bytes.subarray(0, OTHER_SERVICE_PREFIX.length - matched);
    const isMatch = start.every((byte, at) => byte === OTHER_SERVICE_PREFIX[matched + at]);
    if (isMatch && matched + start.length < OTHER_SERVICE_PREFIX.length) {
      matched += start.length;
      return;
    }
    hasPrefix = isMatch && acceptsPrefix();
    if (!hasPrefix && matched > 0) onData(OTHER_SERVICE_PREFIX.slice(0, matched), false);
    const rest = hasPrefix ? bytes.subarray(start.length) : bytes;
    if (rest.length > 0) onData(rest, hasPrefix);
  };
}
