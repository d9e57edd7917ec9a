import type { Message } from '../../../src/add-ons/rate-limit/message.ts';
import { MESSAGES } from '../../../src/add-ons/rate-limit/message.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { HOUR, limiterOn } from './limiters.ts';

/** A member that speaks on the limiters' channel as a test tells it to, and records what n1 sends. */
export async function scriptedPeer(world: World, { db, name }: SimNode) {
  const network = await db.joinNetwork('web');
  const channelName = `rate-limit:${HOUR.windowMs}:${HOUR.name}`;
  const channel = network.channel(channelName, MESSAGES, { route: 'watchers' });
  const watch = channel.watch({ topics: [name] });
  const heard: Message[] = [];
  void (async () => {
    for await (const { from, message } of watch) if (from === 'n1') heard.push(message);
  })();
  await watch.ready;
  return {
    /** Sends a message to n1. By default it is news without rows, at the right date. */
    say(fields: Partial<Message>): void {
      const date = Math.floor(world.date);
      const head = { kind: 'news', process: 'scripted', seq: 0, time: date, date } as const;
      void channel.send('n1', { ...head, rows: [], ...fields });
    },
    /** Waits, and returns what n1 has sent since the last call. */
    async hear(waitMs = 50): Promise<Message[]> {
      await world.sleep(waitMs);
      return heard.splice(0);
    },
  };
}

/** Starts a limiter on n1 and a scripted peer on n2, and lets their greetings pass. */
export async function limiterAndPeer(world: World) {
  const peer = await scriptedPeer(world, world.node('n2'));
  const limiter = await limiterOn(world.node('n1').db);
  await peer.hear(2_100);
  return { limiter, peer };
}

export function kindsOf(messages: readonly Message[]): string[] {
  return messages.map(({ kind, isClosed }) => (isClosed === true ? 'closed' : kind));
}

/** The names of the counters in the messages' rows. */
export function keysIn(messages: readonly Message[]): string[] {
  return messages.flatMap(({ rows }) => rows.map(([key]) => key));
}
