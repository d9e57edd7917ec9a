import type { Channel, ChannelMessage, MessagesLost } from '../../src/index.ts';
import { json } from '../../src/index.ts';
import type { SimNode, World } from '../../src/simulator/index.ts';

/** A node with one channel, and the messages it has received. */
export interface Talker {
  readonly node: SimNode;
  readonly channel: Channel<string>;
  readonly heard: string[];
  readonly lost: MessagesLost[];
}

/** Collects a watch's messages as `sender: message` until it ends. */
export function gather(watch: AsyncIterable<ChannelMessage<unknown>>): string[] {
  const heard: string[] = [];
  void (async () => {
    for await (const { from, message } of watch) heard.push(`${from}: ${String(message)}`);
  })().catch(() => undefined);
  return heard;
}

/** Joins the network `n` and watches its channel `chat`. */
export async function talker(node: SimNode): Promise<Talker> {
  const network = await node.db.joinNetwork('n');
  const channel = network.channel('chat', json<string>());
  const lost: MessagesLost[] = [];
  node.db.on('messagesLost', (loss) => lost.push(loss));
  return { node, channel, heard: gather(channel.watch()), lost };
}

/** Makes every running node a talker and waits until all see each other. */
export async function talkers(world: World): Promise<Talker[]> {
  const all = await Promise.all(world.nodes.map(talker));
  await world.until(() => all.every(({ node }) => node.db.peers('n').length === all.length));
  return all;
}
