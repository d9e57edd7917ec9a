import type { Address } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import { callHook, pingSource } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import type { StreamClient } from '../streams/stream-client.ts';

/** Whether the expected node answered, did not answer, or its host refused the connection. */
export type StreamOutcome = 'answered' | 'silent' | 'refused';

/** Pings over a stream and calls `done` with the outcome by the deadline. */
export type StreamPing = (
  node: { readonly name: string; readonly endpoint: Address },
  timeoutMs: number,
  done: (outcome: StreamOutcome) => void,
) => void;

export function createStreamPing(
  { local, ports }: MemberContext,
  client: StreamClient,
): StreamPing {
  return ({ name, endpoint }, timeoutMs, done) => {
    const seq = ports.random.uint32();
    const ping = { type: 'ping', seq, node: name, ...pingSource(local) } as const;
    client.exchange(endpoint, ping, { wantsReply: true, timeoutMs }, (error, reply) => {
      if (reply?.type === 'ack' && reply.seq === seq) done('answered');
      else done(error?.fields['reason'] === 'refused' ? 'refused' : 'silent');
    });
  };
}

/** Whether to fall back to a stream ping for this member. */
export function wantsStreamPing(context: MemberContext, { name, versions }: MemberRecord): boolean {
  const { streamFallback } = context.config.probe;
  if ((versions[1] ?? 0) < STREAM_PING_VERSION) return false;
  if (typeof streamFallback === 'boolean') return streamFallback;
  return callHook(context, 'streamFallback', () => streamFallback(name), true);
}

/** The first protocol version that supports stream pings. */
const STREAM_PING_VERSION = 3;
