import { setTimeout as sleep } from 'node:timers/promises';

import type { Allowed } from '../judge.ts';
import { ABOUT_THE_DEAD, ABOUT_THE_KILLED } from '../judge.ts';
import { keyOf } from '../modes.ts';
import type { Kind } from '../peer.ts';
import type { InteropCluster, MemberNode } from '../cluster.ts';
import type { Scenario } from '../scenario.ts';
import { actorAndRest, grow, otherKind, shown } from '../scenario.ts';

/*
 * Scenarios without tables: join, messages, suspicion, leave, crash, rejoin and key rotation.
 */

const LARGE_BYTES = 200_000;
const VERSION_ONE_MODES: readonly string[] = ['plain', 'aes128', 'aes256', 'compressed'];

async function joins(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [first, second] = actorAndRest([
    await cluster.add(otherKind(acting)),
    await cluster.add(acting),
  ]);
  for (const node of [first, second]) await cluster.expectEvent(node, 'state', { bytes: 100 });
  await cluster.expectEvent(first, 'join', { name: second.name });
  await cluster.expectEvent(second, 'join', { name: first.name });
  return shown(await cluster.agree());
}

async function eightJoin(cluster: InteropCluster, acting: Kind): Promise<string> {
  const nodes = await grow(cluster, acting, 8);
  return `${nodes.length} members`;
}

async function tellsMetadata(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor, second, third] = actorAndRest(await grow(cluster, acting, 3));
  actor.metadata = 'told anew';
  await cluster.ask(actor, { do: 'metadata', text: actor.metadata });
  for (const node of [second, third as MemberNode]) {
    await cluster.expectEvent(node, 'update', { name: actor.name });
  }
  return shown(await cluster.agree());
}

async function sendsMessages(cluster: InteropCluster, acting: Kind): Promise<undefined> {
  const [actor, second] = actorAndRest(await grow(cluster, acting, 3));
  for (const [from, to] of [
    [actor, second],
    [second, actor],
  ] as const) {
    const short = `packet of ${from.name}`;
    await cluster.ask(from, { do: 'packet', to: to.name, text: short });
    await cluster.expectEvent(to, 'message', { text: short, bytes: short.length });
    await cluster.ask(from, { do: 'stream', to: to.name, text: from.name, bytes: LARGE_BYTES });
    await cluster.expectEvent(to, 'message', { bytes: LARGE_BYTES });
  }
  await cluster.agree();
}

async function handsOverLargeState(cluster: InteropCluster, acting: Kind): Promise<undefined> {
  const first = await cluster.add(otherKind(acting), { stateBytes: 300_000 });
  const second = await cluster.add(acting, { stateBytes: 300_001 });
  await cluster.expectEvent(first, 'state', { bytes: 300_001 });
  await cluster.expectEvent(second, 'state', { bytes: 300_000 });
  await cluster.agree();
}

async function refutes(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor, ...rest] = actorAndRest(await grow(cluster, acting, 4));
  const witness = rest.find((node) => node.kind === 'ours') as MemberNode;
  actor.peer.pause();
  await cluster.expectEvent(witness, 'suspect', { name: actor.name });
  actor.peer.resume();
  await sleep(1_000);
  const tookMs = await cluster.agree();
  const gone = witness.peer.events.find(
    ({ event, name }) => event === 'fail' && name === actor.name,
  );
  if (gone !== undefined) throw new Error('the suspect was declared dead although it had resumed');
  return shown(tookMs);
}

async function leaves(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor, ...rest] = actorAndRest(await grow(cluster, acting, 4));
  await cluster.ask(actor, { do: 'leave' });
  cluster.drop(actor);
  const tookMs = await cluster.agree();
  for (const node of rest) {
    const event = node.kind === 'ours' ? 'leave' : 'gone';
    await cluster.expectEvent(node, event, { name: actor.name });
  }
  await cluster.crash(actor);
  return shown(tookMs);
}

async function crashes(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor, ...rest] = actorAndRest(await grow(cluster, acting, 4));
  await cluster.crash(actor);
  cluster.drop(actor);
  const tookMs = await cluster.agree();
  for (const node of rest) {
    const event = node.kind === 'ours' ? 'fail' : 'gone';
    await cluster.expectEvent(node, event, { name: actor.name });
  }
  return shown(tookMs);
}

async function comesBack(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor] = actorAndRest(await grow(cluster, acting, 4));
  actor.peer.pause();
  cluster.drop(actor);
  await cluster.agree();
  actor.peer.resume();
  cluster.takeBack(actor);
  return shown(await cluster.agree());
}

async function startsAgain(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor, second] = actorAndRest(await grow(cluster, acting, 4));
  await cluster.ask(actor, { do: 'leave' });
  await cluster.ask(actor, { do: 'close' });
  cluster.drop(actor);
  await cluster.crash(actor);
  const again = await cluster.start(acting, { name: actor.name });
  await cluster.admit(again, second);
  return shown(await cluster.agree());
}

async function changesKeys(cluster: InteropCluster, acting: Kind): Promise<string> {
  const nodes = await grow(cluster, acting, 4);
  const [actor, second] = actorAndRest(nodes);
  const [old = ''] = cluster.mode.options.keys ?? [];
  const next = keyOf(old.length / 2, 99);
  let sent = 0;
  const send = async (): Promise<void> => {
    sent += 1;
    await cluster.ask(actor, { do: 'stream', to: second.name, text: `to ${sent}.` });
    await cluster.ask(second, { do: 'stream', to: actor.name, text: `fro ${sent}.` });
    await cluster.ask(actor, { do: 'packet', to: second.name, text: `packet ${sent}.` });
  };
  for (const [verb, key] of [
    ['addKey', next],
    ['useKey', next],
    ['removeKey', old],
  ] as const) {
    for (const node of nodes) {
      await cluster.ask(node, { do: verb, key });
      await send();
    }
  }
  for (let at = 1; at <= sent; at += 1) {
    await cluster.expectEvent(second, 'message', { text: `to ${at}.` });
    await cluster.expectEvent(actor, 'message', { text: `fro ${at}.` });
    await cluster.expectEvent(second, 'message', { text: `packet ${at}.` });
  }
  const late = await cluster.start(acting, { keys: [next] });
  await cluster.admit(late);
  await cluster.agree();
  return `${3 * sent} messages through the change`;
}

async function hundredJoin(cluster: InteropCluster, acting: Kind): Promise<string> {
  await cluster.add(acting);
  const hosts = [cluster.host('go'), cluster.host('go')];
  for (let at = 0; at < 95; at += 1) {
    await cluster.add('go', { peer: hosts[at % 2] as never, pushPullIntervalMs: 10_000 });
  }
  const host = cluster.host('ours');
  for (let at = 0; at < 4; at += 1)
    await cluster.add('ours', { peer: host, pushPullIntervalMs: 10_000 });
  const joinedMs = await cluster.agree(60_000);
  const actor = cluster.nodes[0] as MemberNode;
  actor.metadata = 'heard by all';
  await cluster.ask(actor, { do: 'metadata', text: actor.metadata });
  return `joined ${shown(joinedMs)}, news ${shown(await cluster.agree(60_000))}`;
}

async function speaksEachVersion(cluster: InteropCluster, acting: Kind): Promise<undefined> {
  for (const protocolVersion of [2, 3, 4, 5]) {
    await cluster.add(acting, { protocolVersion });
    await cluster.add(otherKind(acting), { protocolVersion: 7 - protocolVersion });
  }
  await cluster.agree();
}

/** Version 1 packets carry no ports, so all members use the same port on different addresses. */
async function speaksVersionOne(cluster: InteropCluster, acting: Kind): Promise<undefined> {
  const protocolVersion = 1;
  const { port } = await cluster.add(acting, { protocolVersion, address: '127.0.1.1' });
  for (const [at, kind] of [otherKind(acting), acting, otherKind(acting)].entries()) {
    await cluster.add(kind, { protocolVersion, port, address: `127.0.1.${at + 2}` });
  }
  await cluster.agree();
  const [actor, second] = actorAndRest(cluster.nodes);
  for (const node of [actor, second]) {
    node.metadata = `told by ${node.name}`;
    await cluster.ask(node, { do: 'metadata', text: node.metadata });
  }
  await cluster.agree();
  await cluster.ask(actor, { do: 'leave' });
  cluster.drop(actor);
  await cluster.agree();
}

const family = 'memberlist';
const isPlain: Scenario['fits'] = ({ name }) => name === 'plain';

/** When 100 members start at once, ours may warn, like Go, that only TCP probes succeed. */
const CROWDED: Allowed = {
  logs: [...(ABOUT_THE_DEAD.logs ?? [])],
  counters: [...(ABOUT_THE_DEAD.counters ?? []), /^warnings\.WARN_UDP_BLOCKED$/],
  warnings: [/^WARN_UDP_BLOCKED/],
};

export const MEMBERLIST_SCENARIOS: readonly Scenario[] = [
  { name: 'join', family, run: joins },
  { name: 'eight members', family, run: eightJoin },
  { name: 'metadata', family, run: tellsMetadata },
  { name: 'user messages', family, run: sendsMessages },
  { name: 'large user state', family, run: handsOverLargeState },
  { name: 'suspicion and refutation', family, run: refutes, allowed: ABOUT_THE_DEAD },
  { name: 'leave', family, run: leaves, allowed: ABOUT_THE_DEAD },
  { name: 'crash', family, run: crashes, allowed: ABOUT_THE_KILLED },
  { name: 'reconnect', family, run: comesBack, allowed: ABOUT_THE_DEAD },
  { name: 'leave and start again', family, run: startsAgain, allowed: ABOUT_THE_DEAD },
  {
    name: 'key rotation',
    family,
    run: changesKeys,
    fits: ({ options }) => options.keys !== undefined,
  },
  { name: 'protocol versions', family, run: speaksEachVersion, fits: isPlain },
  {
    name: 'protocol version 1',
    family,
    run: speaksVersionOne,
    fits: ({ name }) => VERSION_ONE_MODES.includes(name),
    allowed: ABOUT_THE_DEAD,
  },
  {
    name: 'hundred members',
    family,
    run: hundredJoin,
    fits: isPlain,
    allowed: CROWDED,
    company: 'alone',
  },
];
