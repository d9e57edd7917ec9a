import type { Network } from '../../src/index.ts';
import { utf8 } from '../../src/index.ts';
import { closeAll, pause, startCluster, until } from '../clusters/cluster.ts';
import type { AnyBench } from '../framework/bench.ts';
import { benchOf } from '../framework/bench.ts';
import { warmMedian } from '../framework/passes.ts';
import { cpuMs } from '../framework/timing.ts';

/*
 * A member has a watch for each of its users, by prefix or by topic. Another writes or publishes to 100 of the
 * users. The figures are the processor time of both beside `size` watches, to that beside 100.
 */

const ACTIVE_USERS = 100;
const COUNT = 20_000;

interface Kind {
  watch(network: Network, name: string, user: string, signal: AbortSignal): AsyncIterable<unknown>;
  sender(network: Network, name: string): (user: string, n: number) => unknown;
}

const WRITES: Kind = {
  watch: (network, name, user, signal) =>
    network.table(name, utf8()).watch({ prefix: `${user}/`, signal }),
  sender: (network, name) => {
    const table = network.table(name, utf8());
    return (user, n) => table.set(`${user}/${n}`, 'hello');
  },
};

const MESSAGES: Kind = {
  watch: (network, name, user, signal) =>
    network.channel(name, utf8()).watch({ topics: [user], signal }),
  sender: (network, name) => {
    const channel = network.channel(name, utf8());
    return (user) => channel.publish('hello', { topics: [user] });
  },
};

let rounds = 0;

async function cpuMsOf(kind: Kind, [from, to]: [Network, Network], users: number): Promise<number> {
  const name = `round${(rounds += 1)}`;
  const endings = Array.from({ length: users }, () => new AbortController());
  let heard = 0;
  const read = async (items: AsyncIterable<unknown>): Promise<void> => {
    const iterator = items[Symbol.asyncIterator]();
    while ((await iterator.next()).done !== true) heard += 1;
  };
  for (const [user, { signal }] of endings.entries()) {
    read(kind.watch(to, name, `user-${user}`, signal)).catch(() => undefined);
  }
  await pause(200);
  const send = kind.sender(from, name);
  const before = cpuMs();
  for (let n = 0; n < COUNT; n += 1) {
    send(`user-${n % ACTIVE_USERS}`, n);
    if (n % 200 === 199) await pause(1);
  }
  await until(() => heard === COUNT, 'every watch to hear its part');
  const usedMs = cpuMs() - before;
  for (const ending of endings) ending.abort();
  return usedMs;
}

export const watches: AnyBench = benchOf({
  name: 'watches',
  subject: {},
  play: async (_, { size, budgetMs }) => {
    const members = await startCluster(2);
    const joined = await Promise.all(members.map(({ db }) => db.joinNetwork('watches')));
    const networks = joined as [Network, Network];
    await until(() => networks.every((each) => each.peers().length === 2), 'both members');
    const ratioOf = async (kind: Kind): Promise<number> =>
      (await cpuMsOf(kind, networks, size)) / (await cpuMsOf(kind, networks, ACTIVE_USERS));
    try {
      return await warmMedian(budgetMs, async () => {
        return { write: await ratioOf(WRITES), message: await ratioOf(MESSAGES) };
      });
    } finally {
      await closeAll(members);
    }
  },
});
