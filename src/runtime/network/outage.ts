/**
 * Whether a lookup failed because its server gave no answer: a timeout, a server failure or a failed connection.
 * An answer that there is no such name is not an outage, and neither is an error of unknown kind.
 *
 * @param error - its chain of causes counts too
 */
export function isOutage(error: unknown): boolean {
  for (let depth = 0; depth < MAX_CAUSES; depth += 1) {
    const { cause, code, name } = Object(error) as Partial<NodeJS.ErrnoException>;
    if (name === 'TimeoutError' || OUTAGE_CODES.has(code)) return true;
    error = cause;
  }
  return false;
}

const MAX_CAUSES = 8;

const OUTAGE_CODES: ReadonlySet<unknown> = new Set([
  ...['ERR_TIMEOUT', 'ERR_STORE_UNREACHABLE'],
  // getaddrinfo, and Node's own DNS client
  ...['EAI_AGAIN', 'EAI_FAIL', 'EAI_MEMORY', 'ETIMEOUT', 'ESERVFAIL', 'EREFUSED', 'EBADRESP'],
  // sockets
  ...['ECONNREFUSED', 'ECONNRESET', 'ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH', 'EMFILE', 'ENFILE'],
]);
