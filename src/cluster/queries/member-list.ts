import type { PushPullNode } from '../../codec/index.ts';
import { profileOf } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import { formatAddress, GossipError, hostFromBytes } from '../../runtime/index.ts';
import type { Member, StreamClient, Uses } from '../../memberlist/index.ts';

/** A node in a member's list. */
export type ListedNode = Omit<Member, 'incarnation' | 'isLocal'>;

export type ListContext = Uses<'config'> & { readonly client: Pick<StreamClient, 'exchange'> };

/** Fetches a member's records with a push/pull that pushes nothing. @throws GossipError */
export async function fetchMemberList(
  { client, config }: ListContext,
  at: Address,
): Promise<readonly ListedNode[]> {
  const none = new Uint8Array(0);
  const request = { type: 'pushPull', join: false, nodes: [], userState: none } as const;
  const options = { wantsReply: true, timeoutMs: config.limits.streamTimeoutMs };
  return new Promise((resolve, reject) => {
    client.exchange(at, request, options, (error, reply) => {
      // A member lists at least itself. An empty list is our own request, from a server that echoes it.
      if (reply?.type === 'pushPull' && reply.nodes.length > 0)
        return resolve(reply.nodes.map(listed));
      const text = `${formatAddress(at)} sent an unexpected reply, so it is not a member`;
      reject(error ?? new GossipError('ERR_REMOTE', text));
    });
  });
}

/** Returns the node together with the fields that are decoded from its metadata. */
export function listedNode(
  node: Pick<ListedNode, 'name' | 'host' | 'port' | 'state' | 'metadata'>,
): ListedNode {
  return { ...node, ...profileOf(node.metadata) };
}

function listed({ name, address, port, state, metadata }: PushPullNode): ListedNode {
  return listedNode({ name, host: hostFromBytes(address) ?? '', port, state, metadata });
}
