import { setTimeout as pause } from 'node:timers/promises';

import type { Family } from '../live/builds.ts';
import type { Allowed } from '../live/judge.ts';
import { ABOUT_THE_DEAD } from '../live/judge.ts';
import type { ListedMember } from '../live/lines.ts';
import type { Mode } from '../live/modes.ts';
import type { Kind } from '../live/peer.ts';
import type { InteropCluster, MemberNode, StartOptions } from '../live/cluster.ts';
import type { Scenario } from '../live/scenario.ts';
import { otherKind, shown } from '../live/scenario.ts';
import type { Machine } from '../../../testkit/system/namespaces.ts';

/*
 * Our members and Go members on machines with network faults. During a fault every member writes
 * entries, or updates its metadata if it has no tables. No healthy member may fail, and after the
 * network heals all members must hold every write.
 */

const COUNT = 5;
const NETWORK = 'prod';
const TABLE = 'facts';
const WRITE_EVERY_MS = 1_000;
const LOSS_MS = 30_000;
const ONE_WAY_MS = 30_000;
const DEAF_MS = 45_000;
const APART_MS = 60_000;
const START_LIMIT_MS = 62_000;
/** Time allowed to converge: two push/pull intervals plus 2 s. */
const HEAL_LIMIT_MS: Readonly<Record<Family, number>> = { memberlist: 22_000, networkdb: 62_000 };

const DOUBTS: readonly string[] = ['suspect', 'fail', 'gone', 'join', 'leave'];

/** LAN timings, which Go's NetworkDB always uses. */
const LAN: StartOptions = {
  probeIntervalMs: 1_000,
  probeTimeoutMs: 500,
  gossipIntervalMs: 200,
  pushPullIntervalMs: 10_000,
};

/** A cluster with one machine per member, and its write workload. */
class Field {
  readonly cluster: InteropCluster;
  readonly nodes: MemberNode[] = [];
  #rounds = 0;

  private constructor(cluster: InteropCluster) {
    this.cluster = cluster;
  }

  /** Starts members of alternating kinds. Members with tables join a network. */
  static async start(cluster: InteropCluster, acting: Kind): Promise<Field> {
    const field = new Field(cluster);
    for (let at = 0; at < COUNT; at += 1) {
      field.nodes.push(await cluster.add(at % 2 === 0 ? acting : otherKind(acting), LAN));
    }
    await cluster.agree(START_LIMIT_MS);
    if (cluster.build.family === 'networkdb') await cluster.attach(NETWORK);
    await cluster.agree(START_LIMIT_MS);
    return field;
  }

  get limitMs(): number {
    return HEAL_LIMIT_MS[this.cluster.build.family];
  }

  /** All members write once a second for `ms`. Throws if a side loses one of its own members. */
  async write(ms: number, sides: readonly (readonly MemberNode[])[]): Promise<void> {
    const end = performance.now() + ms;
    while (performance.now() < end) {
      this.#rounds += 1;
      await Promise.all(this.nodes.map((node) => this.#tell(node, `${node.name} ${this.#rounds}`)));
      for (const side of sides) await isWhole(this.cluster, side);
      await pause(WRITE_EVERY_MS);
    }
  }

  async #tell(node: MemberNode, value: string): Promise<void> {
    const { cluster } = this;
    if (cluster.build.family === 'memberlist') {
      node.metadata = value;
      await cluster.ask(node, { do: 'metadata', text: value });
      return;
    }
    const entries = cluster.expected(NETWORK, TABLE);
    const at = { network: NETWORK, table: TABLE };
    const first = `${node.name}-same`;
    const do_ = entries.has(first) ? 'updateEntry' : 'createEntry';
    await cluster.ask(node, { do: do_, ...at, key: first, value });
    entries.set(first, value);
    const key = `${node.name}-${this.#rounds}`;
    await cluster.ask(node, { do: 'createEntry', ...at, key, value });
    entries.set(key, value);
    const old = `${node.name}-${this.#rounds - 3}`;
    if (!entries.delete(old)) return;
    await cluster.ask(node, { do: 'deleteEntry', ...at, key: old });
  }

  /** Waits for convergence and returns a summary for the report. */
  async heal(): Promise<string> {
    const tookMs = await this.cluster.agree(this.limitMs);
    const { size } = this.cluster.expected(NETWORK, TABLE);
    const what =
      this.cluster.build.family === 'memberlist'
        ? `${this.#rounds} updates each`
        : `${size} entries`;
    return `${what}, converged ${shown(tookMs)} after`;
  }
}

function machineOf(node: MemberNode): Machine {
  if (node.machine === null) throw new Error(`${node.name} has no machine of its own`);
  return node.machine;
}

/** Throws unless every member of `side` lists all the others. */
async function isWhole(cluster: InteropCluster, side: readonly MemberNode[]): Promise<void> {
  await Promise.all(
    side.map(async (node) => {
      const { members } = await cluster.ask(node, { do: 'members' });
      const names = (members as readonly ListedMember[]).map(({ name }) => name);
      const lost = side.filter(({ name }) => !names.includes(name));
      if (lost.length === 0) return;
      const who = lost.map(({ name }) => name).join(', ');
      throw new Error(`${node.name} has lost ${who}; ${doubtsOf(cluster, lost).join('; ')}`);
    }),
  );
}

/** Returns the membership events reported about `those`. */
function doubtsOf(cluster: InteropCluster, those: readonly MemberNode[]): string[] {
  return cluster.peers.flatMap(({ events }) =>
    events
      .filter(({ event, name }) => {
        return DOUBTS.includes(event) && those.some((one) => one.name === name);
      })
      .map(({ event, node, name }) => `${node}: ${event} ${String(name)}`),
  );
}

/** Waits until no member in `of` lists a member in `those`. */
async function loseSight(
  cluster: InteropCluster,
  of: readonly MemberNode[],
  those: readonly MemberNode[],
): Promise<void> {
  const end = performance.now() + APART_MS;
  for (const node of of) {
    for (;;) {
      const { members } = await cluster.ask(node, { do: 'members' });
      const names = (members as readonly ListedMember[]).map(({ name }) => name);
      const seen = those.filter(({ name }) => names.includes(name));
      if (seen.length === 0) break;
      if (performance.now() > end)
        throw new Error(`${node.name} still lists ${seen.length} partitioned members`);
      await pause(WRITE_EVERY_MS);
    }
  }
}

async function losesPackets(cluster: InteropCluster, acting: Kind): Promise<string> {
  const field = await Field.start(cluster, acting);
  for (const node of field.nodes) await machineOf(node).lose(0.2);
  await field.write(LOSS_MS, [field.nodes]);
  for (const node of field.nodes) await machineOf(node).heal();
  return field.heal();
}

/** The first member drops traffic from the second, which is of the other kind. */
async function hearsNotAll(cluster: InteropCluster, acting: Kind): Promise<string> {
  const field = await Field.start(cluster, acting);
  const [first, second] = field.nodes as [MemberNode, MemberNode];
  await machineOf(first).dropFrom(machineOf(second));
  await field.write(ONE_WAY_MS, [field.nodes]);
  const text = await field.heal();
  return `${text} the last write, the cut still there`;
}

/** The first member can send but not receive. It accuses all others, and they refute. */
async function hearsNobody(cluster: InteropCluster, acting: Kind): Promise<string> {
  const field = await Field.start(cluster, acting);
  const [sick, ...well] = field.nodes as [MemberNode, ...MemberNode[]];
  for (const other of well) await machineOf(sick).dropFrom(machineOf(other));
  await field.write(DEAF_MS, [well]);
  await loseSight(cluster, well, [sick]);
  await isWhole(cluster, well);
  await machineOf(sick).heal();
  return field.heal();
}

/** Partitions two members, one of each kind, from the other three. */
async function areApart(cluster: InteropCluster, acting: Kind): Promise<string> {
  const field = await Field.start(cluster, acting);
  const [left, right] = [field.nodes.slice(0, 2), field.nodes.slice(2)];
  for (const one of left) {
    for (const other of right) {
      await machineOf(one).dropFrom(machineOf(other));
      await machineOf(other).dropFrom(machineOf(one));
    }
  }
  await field.write(APART_MS, [left, right]);
  await loseSight(cluster, left, right);
  await loseSight(cluster, right, left);
  for (const node of field.nodes) await machineOf(node).heal();
  return field.heal();
}

/** Go log lines and our counters that network faults may cause. */
const BAD_NETWORK: Allowed = {
  logs: [
    ...(ABOUT_THE_DEAD.logs ?? []),
    /i\/o timeout|connection (refused|reset)|deadline exceeded/,
    /Failed to join memberlist .* on retry/,
    /healthscore:\d+ \(connectivity issues\)/,
  ],
  counters: [
    ...(ABOUT_THE_DEAD.counters ?? []),
    /^streams\.rejected\.slow$/,
    /^warnings\.WARN_UDP_BLOCKED$/,
  ],
  warnings: [/^WARN_UDP_BLOCKED/],
};

const SCENES: Readonly<Record<string, Scenario['run']>> = {
  'a fifth of all packets is lost for 30 s': losesPackets,
  'one does not hear another for 30 s': hearsNotAll,
  'one hears nobody for 45 s': hearsNobody,
  'two and three are apart for 60 s': areApart,
};

const fits = ({ name }: Mode): boolean => name === 'plain' || name === 'aes256';

/** Network fault scenarios that include Go members. */
export const MIXED_SCENARIOS: readonly Scenario[] = (['memberlist', 'networkdb'] as const).flatMap(
  (family) =>
    Object.entries(SCENES).map(([name, run]): Scenario => {
      return { name, family, run, fits, machines: COUNT, allowed: BAD_NETWORK };
    }),
);
