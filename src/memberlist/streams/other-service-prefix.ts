import { utf8 } from '../../runtime/index.ts';

/*
 * Services on one host look for members on each other's ports. A refusal between two of them is no fault, but the side that
 * refuses cannot tell who has dialled. So a stream to another service begins with these bytes, which need no key or label.
 * They only keep a refusal of that stream from raising a warning. The command line sends them to every service on its host.
 */

export const GREETING: Uint8Array = utf8('networkdb: from another service on this machine\n');

/**
 * Returns a function that takes the pieces of a stream, and passes them on without a greeting at its start.
 *
 * @param mayGreet - asked once a greeting is whole; with false, it is passed on like any other bytes
 */
export function withoutGreeting(
  mayGreet: () => boolean,
  onData: (bytes: Uint8Array, hasGreeted: boolean) => void,
): (bytes: Uint8Array) => void {
  let matched = 0;
  let hasGreeted: boolean | null = null;
  return (bytes) => {
    if (hasGreeted !== null) return onData(bytes, hasGreeted);
    const start = bytes.subarray(0, GREETING.length - matched);
    const isMatch = start.every((byte, at) => byte === GREETING[matched + at]);
    if (isMatch && matched + start.length < GREETING.length) {
      matched += start.length;
      return;
    }
    hasGreeted = isMatch && mayGreet();
    if (!hasGreeted && matched > 0) onData(GREETING.slice(0, matched), false);
    const rest = hasGreeted ? bytes.subarray(start.length) : bytes;
    if (rest.length > 0) onData(rest, hasGreeted);
  };
}
