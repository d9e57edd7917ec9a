import type { Address } from '../../runtime/index.ts';
import { sameAddress } from '../../runtime/index.ts';
import type { AnswerLine, Pinger, Query, Uses } from '../../memberlist/index.ts';
import type { AskContext } from './ask-member.ts';
import { askMember } from './ask-member.ts';
import type { NodeLine, PingLine } from './lines.ts';
import type { ListContext } from './member-list.ts';
import { fetchMemberList } from './member-list.ts';
import { presenceAt } from './presence-at.ts';

export type ForwardContext = Uses<'table'> &
  AskContext &
  ListContext & {
    readonly pinger: Pinger;
    readonly rejoin: { readonly lost: { hasAddress(address: Address): boolean } };
  };

/**
 * Pings or queries another node on behalf of a client that can reach only this member, as through a port forward. It
 * contacts only nodes that this member lists or remembers as failed, so a client cannot make it dial other addresses.
 */
export async function* forward(
  context: ForwardContext,
  { call, host, port, name, query, timeoutMs }: Query,
  signal: AbortSignal,
  body: Promise<readonly AnswerLine[]>,
): AsyncGenerator<AnswerLine, void> {
  const { pinger, rejoin, table } = context;
  const address = { host: String(host), port: Number(port) };
  const isListed = table.all().some((record) => sameAddress(record.address, address));
  if (!isListed && !rejoin.lost.hasAddress(address)) throw new Error('no member has that address');
  const peer = { name: String(name), address };
  const limitMs = typeof timeoutMs === 'number' ? Math.max(1, timeoutMs) : null;
  const pingMs = Math.min(limitMs ?? MAX_PING_MS, MAX_PING_MS);
  if (call === 'ping') {
    yield {
      roundTripMs: await new Promise<number | null>((resolve) =>
        pinger.ping(peer, pingMs, resolve),
      ),
    } satisfies PingLine;
  } else if (call === 'streamPing') {
    yield { presence: await presenceAt(pinger, peer, pingMs) } satisfies PingLine;
  } else if (call === 'members') {
    for (const node of await fetchMemberList(context, address)) {
      const facts = { name: node.name, host: node.host, port: node.port, state: node.state };
      yield { ...facts, metadata: [...node.metadata] } satisfies NodeLine;
    }
  } else if (call === 'ask' && isForwardable(query)) {
    yield* askMember(context, address, query, limitMs, { body: await body, signal });
  } else throw new Error('this call cannot be forwarded');
}

/** A query is forwarded at most once, so that it cannot loop. */
function isForwardable(query: unknown): query is Query {
  const { ask } = (query ?? {}) as { ask?: unknown };
  return typeof ask === 'string' && ask !== 'forward';
}

const MAX_PING_MS = 10_000;
