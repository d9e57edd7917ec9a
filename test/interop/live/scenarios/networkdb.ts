import { setTimeout as sleep } from 'node:timers/promises';

import type { Allowed } from '../judge.ts';
import { ABOUT_THE_DEAD, ABOUT_THE_KILLED } from '../judge.ts';
import { keyOf } from '../modes.ts';
import type { Kind } from '../peer.ts';
import type { InteropCluster, MemberNode } from '../cluster.ts';
import type { Scenario } from '../scenario.ts';
import { actorAndRest, otherKind, shown } from '../scenario.ts';
import { growAttached, network, remove, table, write } from '../table-steps.ts';

/*
 * Scenarios with tables, at Docker's timings. Every write and delete must reach all members.
 */

const MANY = 10_000;
const PART = 500;
const SWARM_CHANGES = 4;

async function joins(cluster: InteropCluster, acting: Kind): Promise<string> {
  await cluster.add(otherKind(acting));
  await cluster.add(acting);
  const membersMs = await cluster.agree();
  await cluster.attach(network);
  return `members ${shown(membersMs)}, network ${shown(await cluster.agree())}`;
}

async function writes(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor, second] = actorAndRest(await growAttached(cluster, acting, 3));
  await write(cluster, actor, 'one', 'of the actor');
  await write(cluster, second, 'two', 'of the other');
  const createdMs = await cluster.agree();
  await write(cluster, actor, 'one', 'written again');
  await cluster.agree();
  await write(cluster, second, 'one', 'and by the other');
  const updatedMs = await cluster.agree();
  await remove(cluster, actor, 'two');
  await remove(cluster, second, 'one');
  const deletedMs = await cluster.agree();
  await write(cluster, actor, 'three', 'after all');
  await cluster.agree();
  return `create ${shown(createdMs)}, update ${shown(updatedMs)}, delete ${shown(deletedMs)}`;
}

async function joinsLate(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [holder] = actorAndRest(await growAttached(cluster, otherKind(acting), 2));
  const value = 'v'.repeat(40);
  const entries = cluster.expected(network, table);
  for (let part = 0; part < MANY / PART; part += 1) {
    const key = `k${part}.`;
    await cluster.ask(holder, { do: 'fill', network, table, key, value, count: PART });
    for (let at = 0; at < PART; at += 1) entries.set(`${key}${at}`, value);
  }
  await cluster.agree();
  const late = await cluster.add(acting);
  await cluster.attach(network, [late]);
  return `${MANY} entries in ${shown(await cluster.agree())}`;
}

async function leavesNetwork(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor, second] = actorAndRest(await growAttached(cluster, acting, 3));
  await write(cluster, actor, 'mine', 'x');
  await write(cluster, second, 'stays', 'y');
  await cluster.agree();
  await cluster.detach(network, actor);
  cluster.expected(network, table).delete('mine');
  return shown(await cluster.agree());
}

async function leavesAndJoinsAgain(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor, second] = actorAndRest(await growAttached(cluster, acting, 3));
  await write(cluster, actor, 'before', 'x');
  await write(cluster, second, 'stays', 'y');
  await cluster.agree();
  await cluster.detach(network, actor);
  cluster.expected(network, table).delete('before');
  await cluster.attach(network, [actor]);
  await write(cluster, actor, 'after', 'z');
  return shown(await cluster.agree());
}

async function leaves(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor, second] = actorAndRest(await growAttached(cluster, acting, 4));
  await write(cluster, actor, 'mine', 'x');
  await write(cluster, second, 'stays', 'y');
  await cluster.agree();
  await cluster.ask(actor, { do: 'close' });
  cluster.drop(actor);
  cluster.expected(network, table).delete('mine');
  return shown(await cluster.agree());
}

async function crashes(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor, second] = actorAndRest(await growAttached(cluster, acting, 4));
  await write(cluster, actor, 'mine', 'x');
  await write(cluster, second, 'stays', 'y');
  await cluster.agree();
  await cluster.crash(actor);
  cluster.drop(actor);
  cluster.expected(network, table).delete('mine');
  return shown(await cluster.agree());
}

/**
 * A hung member's entries are hidden everywhere and reappear when it returns. By then Go, as of
 * Docker 29.7.2, has forgotten the entries and the member's networks, so our members resend them.
 */
async function hidesAndRestores(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor, second] = actorAndRest(await growAttached(cluster, acting, 4));
  await write(cluster, actor, 'mine', 'x');
  await write(cluster, second, 'stays', 'y');
  await cluster.agree();
  actor.peer.pause();
  cluster.drop(actor);
  cluster.expected(network, table).delete('mine');
  const hiddenMs = await cluster.agree();
  actor.peer.resume();
  cluster.takeBack(actor, network);
  cluster.expected(network, table).set('mine', 'x');
  const restoredMs = await cluster.agree();
  await write(cluster, actor, 'mine', 'still writes');
  await cluster.agree();
  return `hidden ${shown(hiddenMs)}, restored ${shown(restoredMs)}`;
}

async function changesKeys(cluster: InteropCluster, acting: Kind): Promise<string> {
  const nodes = await growAttached(cluster, acting, 4);
  const [actor, second] = actorAndRest(nodes);
  const [old = ''] = cluster.mode.options.keys ?? [];
  const next = keyOf(old.length / 2, 99);
  let written = 0;
  for (const [verb, key] of [
    ['addKey', next],
    ['useKey', next],
    ['removeKey', old],
  ] as const) {
    for (const node of nodes) {
      await cluster.ask(node, { do: verb, key });
      written += 1;
      await write(cluster, actor, `a${written}`, 'x');
      await write(cluster, second, `b${written}`, 'y');
      await sleep(100);
    }
  }
  await cluster.agree();
  const late = await cluster.start(acting, { keys: [next] });
  await cluster.admit(late);
  await cluster.attach(network, [late]);
  await cluster.agree();
  return `${2 * written} writes through the change`;
}

/**
 * Rotates keys as a swarm does. Every member holds three keys and uses the second. Each rotation adds
 * a key, switches to the next and removes the oldest, one member at a time, as Docker's agent does.
 */
async function changesKeysAsSwarm(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [first = ''] = cluster.mode.options.keys ?? [];
  const keyAt = (at: number): string => keyOf(first.length / 2, 100 + at);
  const keys = (from: number): string[] => [keyAt(from + 1), keyAt(from), keyAt(from + 2)];
  for (let at = 0; at < 4; at += 1) {
    await cluster.add(at % 2 === 0 ? acting : otherKind(acting), { keys: keys(0) });
  }
  await cluster.agree();
  await cluster.attach(network);
  await cluster.agree();
  const nodes = [...cluster.nodes];
  let written = 0;
  for (let from = 1; from <= SWARM_CHANGES; from += 1) {
    for (const node of nodes) {
      await cluster.ask(node, { do: 'addKey', key: keyAt(from + 2) });
      await cluster.ask(node, { do: 'useKey', key: keyAt(from + 1) });
      await cluster.ask(node, { do: 'removeKey', key: keyAt(from - 1) });
      written += 1;
      for (const writer of nodes) await write(cluster, writer, `${writer.name} ${written}`, 'x');
      await sleep(300);
    }
    await cluster.agree();
  }
  const late = await cluster.add(acting, { keys: keys(SWARM_CHANGES) });
  await cluster.attach(network, [late]);
  await cluster.agree();
  return `${SWARM_CHANGES} changes, ${4 * written} writes`;
}

/** Our extensions: Go members receive no lasting entries, and are named as blocking `rotateKey`. */
async function keepsSettings(cluster: InteropCluster, acting: Kind): Promise<string> {
  await growAttached(cluster, acting, 4);
  const [first, second] = actorAndRest(cluster.ofKind('ours'));
  const flag = { network, table: 'flags', key: 'dark-mode' };
  await cluster.ask(first, { do: 'setLasting', ...flag, value: 'on' });
  await write(cluster, first, 'usual', 'x');
  await cluster.agree();
  const { value } = await cluster.ask(second, { do: 'getLasting', ...flag });
  if (value !== 'on') throw new Error(`${second.name} has ${String(value)} for the flag`);
  const { blockedBy } = await cluster.ask(first, { do: 'rotateKey' });
  const others = cluster.ofKind('go').map(({ name }) => name);
  if (String(blockedBy) !== String(others)) {
    throw new Error(`the rotation was blocked by ${String(blockedBy)}`);
  }
  await write(cluster, second, 'after', 'y');
  await cluster.agree();
  return `the rotation names ${others.join(' and ')}`;
}

/**
 * Values larger than a packet. We send them over streams. Go leaves them to its bulk sync, which first
 * runs after 30 to 60 s, then every 30 s with a random peer. Our own syncs fetch and relay them.
 */
async function writesLarge(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor] = actorAndRest(await growAttached(cluster, acting, 3));
  await write(cluster, actor, 'large', 'L'.repeat(5_000));
  await write(cluster, actor, 'huge', 'H'.repeat(200_000));
  return shown(await cluster.agree());
}

/** Two members write one key at once. Either may win, but all members must agree. */
async function writesAtOnce(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor, second] = actorAndRest(await growAttached(cluster, acting, 4));
  await write(cluster, actor, 'key', 'first');
  await cluster.agree();
  const verb = 'updateEntry';
  await Promise.all([
    cluster.ask(actor, { do: verb, network, table, key: 'key', value: 'of the actor' }),
    cluster.ask(second, { do: verb, network, table, key: 'key', value: 'of the other' }),
  ]);
  const { first, tookMs } = await cluster.agreeOnAny(network, table);
  return `${first.join()} after ${shown(tookMs)}`;
}

/**
 * Our times count microseconds, and Go counts on from the highest that it has heard. So Go's write beats a burst that it
 * has seen, and between our members the later write wins.
 */
async function writesAfterBursts(cluster: InteropCluster): Promise<string> {
  const [ours, go, second] = actorAndRest(await growAttached(cluster, 'ours', 4));
  await write(cluster, ours, 'job', 'queued');
  await cluster.agree();
  const entries = cluster.expected(network, table);
  await cluster.ask(ours, { do: 'fill', network, table, key: 'row', value: 'x', count: PART });
  for (let at = 0; at < PART; at += 1) entries.set(`row${at}`, 'x');
  await write(cluster, ours, 'job', 'done');
  await sleep(10);
  await write(cluster, second as MemberNode, 'job', 'cancelled');
  const tookMs = await cluster.agree();
  for (const node of [go, ours, go]) {
    await write(cluster, node, 'job', `taken by ${node.name}`);
    await cluster.agree();
  }
  await remove(cluster, go, 'row0');
  await cluster.agree();
  return `${PART} writes, ${shown(tookMs)}`;
}

/** Three members write so fast that consecutive writes are in flight together. */
async function writesQuickly(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor, second, third] = actorAndRest(await growAttached(cluster, acting, 4));
  for (let at = 0; at < 200; at += 1) {
    for (const node of [actor, second, third as MemberNode]) {
      await write(cluster, node, `${node.name} ${at % 40}`, `value ${at}`);
    }
  }
  return `600 writes, ${shown(await cluster.agree())}`;
}

const family = 'networkdb';

/**
 * During a fill, a Go node scans its whole queue under its lock for each write. It is then late for
 * probes and abandons streams midway, which the writer then closes. Up to Docker 29.5, two
 * concurrent bulk syncs also lose one reply.
 */
const BUSY: Allowed = {
  logs: [
    /Failed fallback (TCP )?ping/,
    /failed to receive: read tcp .*connection reset by peer/,
    /Failed to send error: write tcp .*(broken pipe|connection reset)/,
    /Bulk sync to node .* timed out/,
  ],
  counters: [/^streams\.rejected\.(ERR_CODEC_TRUNCATED|slow)$/],
};

export const NETWORKDB_SCENARIOS: readonly Scenario[] = [
  { name: 'join', family, run: joins },
  { name: 'create, update, delete', family, run: writes },
  {
    name: 'late joiner',
    family,
    run: joinsLate,
    allowed: BUSY,
    quick: 'go',
    company: 'works',
  },
  { name: 'quick writes', family, run: writesQuickly },
  { name: 'one key at once', family, run: writesAtOnce },
  { name: 'writes after a burst', family, run: writesAfterBursts, acting: ['ours'] },
  { name: 'large values', family, run: writesLarge, quick: 'ours' },
  { name: 'leave a network', family, run: leavesNetwork },
  { name: 'leave and rejoin race', family, run: leavesAndJoinsAgain },
  { name: 'leave', family, run: leaves, allowed: ABOUT_THE_DEAD },
  { name: 'crash', family, run: crashes, allowed: ABOUT_THE_KILLED },
  { name: 'hide and restore', family, run: hidesAndRestores, allowed: ABOUT_THE_DEAD },
  {
    name: 'key rotation',
    family,
    run: changesKeys,
    fits: ({ options }) => options.keys !== undefined,
  },
  {
    name: 'settings and rotations of ours',
    family,
    run: keepsSettings,
    fits: ({ options }) => options.keys !== undefined,
  },
  {
    name: 'keys changed as Docker does',
    family,
    run: changesKeysAsSwarm,
    fits: ({ options }) => options.keys !== undefined,
  },
];
