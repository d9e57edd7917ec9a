import type { TextSocket } from '../../runtime/index.ts';

/*
 * The agent protocol and its close codes. All messages are JSON text:
 *
 *   agent ──> {hello: {id, token, state, session, dial}}   once, first
 *             {beat: 1}  {state}  {ask: number, body}
 *   gateway ──> {next: ms, spread: ms}                 time until the next heartbeat; reconnect window
 *               {ask: 1}                               send a heartbeat now
 *               {gateways: [{url, weight}]}
 *               {table, prefix, all: [[key, value]]}  {table, changes: [[key, value] or [key]]}
 *               {answer: number, body}  {answer: number, error}
 */

/** The fields of a hello that `authorize` sees. */
export interface Credentials {
  readonly id?: string;
  readonly token?: string;
}

/** First message of an agent. */
export interface Hello {
  readonly credentials: Credentials;
  readonly state: unknown;
  /** Chosen at random when the agent starts, to distinguish agents with the same id. */
  readonly session: string;
  /** Number of this connection attempt. */
  readonly dial: number;
}

/** A message from an agent. */
export type AgentMessage =
  | { readonly kind: 'hello'; readonly hello: Hello }
  | { readonly kind: 'beat' }
  | { readonly kind: 'state'; readonly state: unknown }
  | { readonly kind: 'ask'; readonly ask: number; readonly body: unknown };

/** Parses a message. Returns null if it is malformed or has an unknown field. */
export function readAgentMessage(text: string | null): AgentMessage | null {
  const message = objectOf(parse(text));
  const [first] = Object.keys(message ?? {});
  if (message === null || first === undefined) return null;
  const { hello, state, ask, body } = message;
  switch (first) {
    case 'hello':
      return hasOnly(message, ['hello']) ? readHello(hello) : null;
    case 'beat':
      return hasOnly(message, ['beat']) ? { kind: 'beat' } : null;
    case 'state':
      return hasOnly(message, ['state']) ? { kind: 'state', state } : null;
    case 'ask':
    case 'body':
      if (!hasOnly(message, ['ask', 'body']) || !Number.isSafeInteger(ask)) return null;
      return { kind: 'ask', ask: ask as number, body };
    default:
      return null;
  }
}

function readHello(value: unknown): AgentMessage | null {
  const hello = objectOf(value);
  if (hello === null || !hasOnly(hello, ['id', 'token', 'state', 'session', 'dial'])) return null;
  const { state, session, dial, ...credentials } = hello;
  if (Object.values(credentials).some((field) => typeof field !== 'string')) return null;
  if (typeof session !== 'string' || session.length > MAX_SESSION) return null;
  if (!Number.isSafeInteger(dial)) return null;
  return { kind: 'hello', hello: { credentials, state, session, dial: dial as number } };
}

function parse(text: string | null): unknown {
  try {
    return text === null ? null : JSON.parse(text);
  } catch {
    return null;
  }
}

function objectOf(value: unknown): Readonly<Record<string, unknown>> | null {
  const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
  return isObject ? (value as Record<string, unknown>) : null;
}

function hasOnly(value: object, fields: readonly string[]): boolean {
  return Object.keys(value).every((field) => fields.includes(field));
}

/** Close codes. 44xx is final; after the others the agent reconnects. */
const REFUSALS = {
  message: [4400, 'ERR_AGENT_MESSAGE'],
  refused: [4403, 'ERR_AGENT_REFUSED'],
  removed: [4403, 'ERR_AGENT_REFUSED'],
  replaced: [4409, 'ERR_AGENT_REPLACED'],
  tooLarge: [4413, 'ERR_MESSAGE_TOO_LARGE'],
  failed: [4500, 'ERR_INTERNAL'],
  expired: [4501, 'ERR_AGENT_EXPIRED'],
  /** `authorize` could not decide. */
  unavailable: [4503, 'ERR_AUTHORIZE_UNAVAILABLE'],
  silent: [4508, 'ERR_TIMEOUT'],
  limit: [4529, 'ERR_AGENT_LIMIT'],
  /** The gateway is closing, or the agent has a newer connection. */
  elsewhere: [1012, ''],
  /** Every request that ran has been answered, so the agent can resend the others. */
  drained: [4000, ''],
} as const;

/** A reason to close a socket. */
export type RefusalKind = keyof typeof REFUSALS;

/** Closes a socket with the code of the reason. */
export function refuse(socket: TextSocket, kind: RefusalKind): void {
  const [code, reason] = REFUSALS[kind];
  socket.close(code, reason);
}

const MAX_SESSION = 64;
/** Maximum size of a hello or a state. */
export const MAX_HELLO_BYTES = 4_096;
/** Maximum size of any message. */
export const MAX_MESSAGE_BYTES = 65_536;
/** The gateway stops sending to an agent that has more unread bytes than this. */
export const MAX_UNREAD_BYTES = 262_144;
