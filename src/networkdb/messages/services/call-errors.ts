import { fitText, NO_BYTES } from '../../../codec/index.ts';
import type { ErrorDetails } from '../../../runtime/index.ts';
import { closedError, StateError, utf8 } from '../../../runtime/index.ts';
import { MAX_CALL_BYTES } from '../../links/links.ts';
import type { Uses } from '../../replica/context.ts';
import type { CallOutcome } from '../../replica/operations.ts';
import { interruptionOf } from '../../replica/operations.ts';

/*
 * The errors of a call, and how a handler's error crosses the link. Each error has the field `mayHaveRun`. If that is
 * false, a retry is safe.
 */

/** What a call was addressed to. */
export interface CallTarget {
  readonly member: string;
  readonly service: string;
  /**
   * The service's name in an error's text, which the option `reportAs` can change. The error's fields keep the real
   * name, because programs match on it.
   */
  readonly label: string;
}

const QUEUES_FULL = `the limit of ${MAX_CALL_BYTES / 2 ** 20} MiB for requests and replies that wait to be sent is reached`;

const REFUSALS = {
  unknown: 'it is not a peer in the network',
  unsupported: 'its release has no services',
  unreachable: 'the request could not be sent, so check the path with networkdb reach',
  full: QUEUES_FULL,
  unserved: 'it does not serve that, or is leaving',
  busy: 'it runs too many calls, so call again later, or call another member',
  unreadable: 'it could not read the request',
} as const;

/** Creates the error for a call whose handler has not run, and never will. */
export function refusedError(
  to: CallTarget,
  reason: keyof typeof REFUSALS,
  cause?: Error & { readonly field?: string },
): StateError {
  const field = cause?.field;
  const text = `cannot call ${to.label} on ${to.member}: ${REFUSALS[reason]}${field === undefined ? '' : `, because of the field ${field}`}`;
  const details = { ...fieldsOf(to, false), reason, cause, ...(field !== undefined && { field }) };
  return new StateError('ERR_CALL_REFUSED', text, details);
}

/** Creates the error for a `callAny()` after every member has said that it does not serve. */
export function noServerError(service: string, label: string): StateError {
  const text = `cannot call ${label}: no member serves it, so call again once one has called serve()`;
  const fields = { service, mayHaveRun: false, reason: 'unserved' };
  return new StateError('ERR_CALL_REFUSED', text, fields);
}

export function lostError(to: CallTarget): StateError {
  const text = `lost contact with ${to.member} during a call of ${to.label}, which may have run: call again only if running it twice does no harm`;
  return new StateError('ERR_CALL_LOST', text, fieldsOf(to, true));
}

/** Creates the error that a caller gets in place of a reply for which there is no room. */
export function droppedReplyError(): StateError {
  return new StateError('ERR_STREAM_LIMIT', `its reply was dropped, because ${QUEUES_FULL}`);
}

/** Creates the error for a request or reply that its receiver has dropped for its size. */
export function tooLargeError(what: string, receiver: string, limitBytes: number): StateError {
  const text = `the ${what} exceeds limits.maxStreamMessageBytes of ${receiver}, which is ${limitBytes}`;
  return new StateError('ERR_MESSAGE_TOO_LARGE', text);
}

export function failedError(to: CallTarget, cause: Error): StateError {
  const text = `${to.label} failed on ${to.member}: ${cause.message}`;
  return new StateError('ERR_CALL_FAILED', text, { ...fieldsOf(to, true), cause });
}

export function closedCallError(fields: ErrorDetails): StateError {
  return new StateError('ERR_CLOSED', closedError().message, fields);
}

/** Call this before a request is sent. @throws StateError `ERR_CLOSED`, which says that the request has not run */
export function assertOpenFor(service: string, { life }: Uses<'life'>): void {
  // Skip this for a process that the simulator has crashed, because its calls fail with another error.
  if (life.isClosed && life.death === null) throw closedCallError({ service, mayHaveRun: false });
}

export function fieldsOf({ member, service }: CallTarget, mayHaveRun: boolean): ErrorDetails {
  return { member, service, mayHaveRun };
}

/** Classifies the error of a call, for the metrics. */
export function outcomeOf(error: unknown, signal: AbortSignal | undefined): CallOutcome {
  const interruption = interruptionOf(error, signal);
  if (interruption !== null) return interruption;
  const { code } = error as StateError;
  if (code === 'ERR_CALL_FAILED') return 'failed';
  return code === 'ERR_CALL_LOST' ? 'lost' : 'refused';
}

/**
 * Encodes an error's name, message and code, and the invalid field of a request. The stack is not sent. Never throws.
 */
export function encodeError(error: unknown, field?: unknown): Uint8Array {
  try {
    const { name, message = error, code } = Object(error) as Record<string, unknown>;
    const text = fitText(String(message), MAX_TEXT_BYTES);
    return utf8(
      JSON.stringify({ name: shortValue(name), message: text, code: shortValue(code), field }),
    );
  } catch {
    return NO_BYTES;
  }
}

/** Rebuilds an error from the result of `encodeError`. Never throws. */
export function decodeError(body: Uint8Array): Error {
  let fields: Record<string, unknown> = {};
  try {
    fields = Object(JSON.parse(new TextDecoder().decode(body))) as Record<string, unknown>;
  } catch {
    // The call has failed even if its error is unreadable, so go on with the defaults.
  }
  const { name, message, field } = fields;
  const error = new Error(
    typeof message === 'string' ? fitText(message, MAX_TEXT_BYTES) : 'unknown error',
  );
  const code = shortValue(fields['code']);
  if (typeof name === 'string') error.name = fitText(name, MAX_NAME_BYTES);
  if (typeof field === 'string') Object.assign(error, { field: fitText(field, MAX_NAME_BYTES) });
  return code === undefined ? error : Object.assign(error, { code });
}

function shortValue(value: unknown): string | number | undefined {
  if (typeof value === 'string') return fitText(value, MAX_NAME_BYTES);
  return typeof value === 'number' ? value : undefined;
}

const MAX_TEXT_BYTES = 4_096;
const MAX_NAME_BYTES = 255;
