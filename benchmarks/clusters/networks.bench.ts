import type { AnyBench } from '../framework/bench.ts';
import { benchOf, check } from '../framework/bench.ts';
import { cpuMs } from '../framework/timing.ts';
import { keyOf, TABLE, VALUE_BYTES, valueOf } from '../framework/workload.ts';
import type { ClusterMember, MemberOptions } from './cluster.ts';
import { closeAll, join, noneSent, pause, startMember, until } from './cluster.ts';

/** What many networks cost: while they are quiet, and to join. All members are in this process. */

const IDLE_MEMBERS = 3;
const IDLE_ENTRIES = 10;
/** Long enough for the gossip about all joins to end. */
const SETTLE_MS = 30_000;
/** The interval of the rarest periodic exchange, on both sides. */
const IDLE_MS = 30_000;

const networkNames = (size: number): string[] =>
  Array.from({ length: size }, (_, at) => `tenant-${`${at}`.padStart(4, '0')}`);

/** Starts a member that is alone on `size` networks, with so many entries on each. */
async function startHolder(
  size: number,
  entries: number,
  options: MemberOptions = {},
): Promise<ClusterMember> {
  const holder = await startMember(1, options);
  for (const name of networkNames(size)) {
    const table = (await holder.db.joinNetwork(name)).table(TABLE);
    for (let at = 0; at < entries; at += 1) table.set(keyOf(at), valueOf(at, VALUE_BYTES));
  }
  return holder;
}

/** Starts a member that knows of all networks of the holder. */
async function startJoiner(
  at: number,
  holder: ClusterMember,
  options: MemberOptions = {},
): Promise<ClusterMember> {
  const joiner = await startMember(at, options);
  await join(joiner, holder.port);
  for (const name of holder.db.networks())
    await until(() => joiner.db.peers(name).length > 0, 'networks');
  return joiner;
}

async function joinWhole({ db }: ClusterMember, network: string, entries: number): Promise<void> {
  check((await db.joinNetwork(network)).table(TABLE).size === entries, 'entries');
}

export const idleNetworks: AnyBench = benchOf({
  name: 'idle-networks',
  subject: {},
  async play(_, { size }) {
    const sent = noneSent();
    const holder = await startHolder(size, IDLE_ENTRIES, { sent });
    const members = [holder];
    while (members.length < IDLE_MEMBERS) {
      const joiner = await startJoiner(members.length + 1, holder, { sent });
      members.push(joiner);
      await Promise.all(networkNames(size).map((it) => joinWhole(joiner, it, IDLE_ENTRIES)));
    }
    await pause(SETTLE_MS);
    const [bytes, cpu] = [sent.packetBytes + sent.streamBytes, cpuMs()];
    await pause(IDLE_MS);
    const per = (IDLE_MS / 1000) * IDLE_MEMBERS;
    const figures = {
      'cpu-ms-per-s': (cpuMs() - cpu) / per,
      'bytes-per-s': (sent.packetBytes + sent.streamBytes - bytes) / per,
    };
    check(figures['bytes-per-s'] > 0, 'traffic');
    await closeAll(members);
    return figures;
  },
});

/** A member joins all networks of another, which have one entry each. The processor time is that of both. */
const joinsBench = (name: string, isAtOnce: boolean): AnyBench =>
  benchOf({
    name,
    subject: {},
    async play(_, { size }) {
      const holder = await startHolder(size, 1);
      const joiner = await startJoiner(2, holder);
      const [startedAt, cpu] = [performance.now(), cpuMs()];
      if (isAtOnce) await Promise.all(networkNames(size).map((it) => joinWhole(joiner, it, 1)));
      else for (const network of networkNames(size)) await joinWhole(joiner, network, 1);
      const figures = { ms: performance.now() - startedAt, 'cpu-ms': cpuMs() - cpu };
      await closeAll([holder, joiner]);
      return figures;
    },
  });

export const joinsInTurn: AnyBench = joinsBench('joins-in-turn', false);
export const joinsAtOnce: AnyBench = joinsBench('joins-at-once', true);
