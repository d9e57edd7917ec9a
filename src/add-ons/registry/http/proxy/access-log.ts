import type { Clock } from '../../../../runtime/index.ts';
import { inContext } from '../../../../runtime/index.ts';
import type {
  Duplex,
  IncomingMessage,
  ServerResponse,
} from '../../../../runtime/node/proxy/index.ts';
import { soon } from '../../../../runtime/node/proxy/index.ts';
import type { ProxySummary } from './options.ts';

/** The status that nginx logs for a client that has left without an answer. */
const CLIENT_LEFT = 499;

/** What `onEnd` will learn of a request's exchange. Only a proxy with that option has such entries. */
export class LogEntry {
  tried: readonly string[] = [];
  /** The member whose answer the client has got. */
  member: string | null = null;
  /** Whether that answer was a 101, which bypasses the response. */
  isTunnel = false;
}

/** Calls `onEnd` once, in the current async context, when the answer is over or the client has left. */
export function logAtEnd(
  request: IncomingMessage,
  response: ServerResponse,
  clock: Clock,
  onEnd: (request: IncomingMessage, summary: ProxySummary) => unknown,
): LogEntry {
  const entry = new LogEntry();
  const startedAt = clock.now();
  let isLogged = false;
  const log = inContext(() => {
    if (isLogged) return;
    isLogged = true;
    const sent = response.headersSent ? response.statusCode : CLIENT_LEFT;
    onEnd(request, {
      status: entry.isTunnel ? 101 : sent,
      member: entry.member,
      tried: [...entry.tried],
      durationMs: clock.now() - startedAt,
    });
  });
  response.on('close', log);
  // In HTTP/2, a response closes only when the upload has ended too.
  if (request.httpVersionMajor > 1) (response as { stream?: Duplex }).stream?.on('finish', log);
  // Either may have happened while a middleware ran.
  if (request.socket.destroyed || response.writableEnded) soon(log);
  // If its client leaves, a pipelined request's response emits nothing, and neither does that to a HEAD in HTTP/2.
  else if (response.socket === null || request.method === 'HEAD')
    request.on('close', () => request.socket.destroyed && log());
  return entry;
}
