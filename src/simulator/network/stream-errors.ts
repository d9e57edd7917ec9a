import type { Address, StreamCloseReason, TransportError } from '../../runtime/index.ts';
import { dialFailed, dialRefused, streamClosed } from '../../runtime/index.ts';

/*
 * The errors of simulated streams. They have no stack frames: those would show only the simulator, and capturing them is
 * the dearest part of a connection that fails.
 */

/** As {@link dialFailed}. */
export function failedDial(to: Address, why: string): TransportError {
  return withoutFrames(() => dialFailed(to, why));
}

/** As {@link dialRefused}. */
export function refusedDial(to: Address): TransportError {
  return withoutFrames(() => dialRefused(to));
}

/** As {@link streamClosed}. */
export function closedStream(remote: Address, reason: StreamCloseReason): TransportError {
  return withoutFrames(() => streamClosed(remote, reason));
}

function withoutFrames(make: () => TransportError): TransportError {
  // A hardened process has frozen `Error`.
  if (Object.getOwnPropertyDescriptor(Error, 'stackTraceLimit')?.writable !== true) return make();
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = 0;
  try {
    return make();
  } finally {
    Error.stackTraceLimit = limit;
  }
}
