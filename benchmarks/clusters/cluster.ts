import type { WireName } from '../../src/cluster/public.ts';
import type { Table } from '../../src/networkdb/index.ts';
import { NetworkDB } from '../../src/networkdb/index.ts';
import { NETWORK, nodeName, TABLE } from '../framework/workload.ts';
import type { Sent } from './counting-transport.ts';
import { CountingTransport } from './counting-transport.ts';

/* Members on loopback, encrypted, all of them in this process and on one network. */

const KEY = new Uint8Array(32).fill(7);
const POLL_MS = 1;
const WAIT_TIMEOUT_MS = 60_000;

/** One member, and its table once it is on the network. */
export interface ClusterMember {
  readonly db: NetworkDB;
  readonly port: number;
  table: Table<Uint8Array> | null;
}

/** Options of a member. */
export interface MemberOptions {
  readonly wire?: WireName;
  /** Counts what it sends. */
  readonly sent?: Sent;
  /** Limit on local writes queued for gossip. Defaults to the library's limit. */
  readonly maxQueuedEvents?: number;
}

export const noneSent = (): Sent => ({ packetBytes: 0, streamBytes: 0 });

export async function startMember(at: number, options: MemberOptions = {}): Promise<ClusterMember> {
  const { wire = 'protobuf', sent, maxQueuedEvents } = options;
  const db = await NetworkDB.create({
    nodeName: nodeName(at),
    bindAddress: '127.0.0.1',
    bindPort: 0,
    wire,
    encryption: { keys: [KEY] },
    ...(maxQueuedEvents !== undefined && { limits: { maxQueuedEvents } }),
    ...(sent && { runtime: { transport: new CountingTransport(sent) } }),
  });
  return { db, port: db.localMember.port, table: null };
}

export const join = (member: ClusterMember, port: number): Promise<number> =>
  member.db.join([`127.0.0.1:${port}`]);

/** Joins a network and returns the member's table. */
export async function joinNetwork(
  member: ClusterMember,
  name: string = NETWORK,
): Promise<Table<Uint8Array>> {
  const network = await member.db.joinNetwork(name);
  member.table = network.table(TABLE);
  return member.table;
}

/** Starts `size` members and waits until all see each other. */
export async function startCluster(
  size: number,
  options: MemberOptions = {},
): Promise<ClusterMember[]> {
  const members: ClusterMember[] = [];
  for (let at = 1; at <= size; at += 1) {
    const member = await startMember(at, options);
    members.push(member);
    if (at > 1) await join(member, members[0]?.port ?? 0);
  }
  const all = (count: (member: ClusterMember) => number) => () =>
    members.every((member) => count(member) === size);
  await until(
    all(({ db }) => db.members().length),
    'members',
  );
  for (const member of members) await joinNetwork(member);
  await until(
    all(({ db }) => db.peers(NETWORK).length),
    'peers',
  );
  return members;
}

/** Whether a member has no pending syncs or queued gossip. */
export function isSettled({ db }: ClusterMember): boolean {
  const { pendingSyncs, queued } = db.stats().tables;
  return pendingSyncs + queued.own + queued.relay + queued.oversize === 0;
}

export const closeAll = async (members: readonly ClusterMember[]): Promise<void> => {
  await Promise.all(members.map(({ db }) => db.close()));
};

/** Polls until the condition is true. @throws Error on timeout */
export async function until(
  holds: () => boolean,
  what: string,
  waitTimeoutMs: number = WAIT_TIMEOUT_MS,
): Promise<void> {
  const end = performance.now() + waitTimeoutMs;
  while (!holds()) {
    if (performance.now() > end) throw new Error(`timed out waiting for ${what}`);
    await pause(POLL_MS);
  }
}

export async function pause(durationMs: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, durationMs);
  });
}
