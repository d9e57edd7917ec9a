import { setTimeout as sleep } from 'node:timers/promises';

import type { Family } from '../builds.ts';
import type { Allowed } from '../judge.ts';
import { ABOUT_THE_KILLED } from '../judge.ts';
import type { Mode } from '../modes.ts';
import type { Kind } from '../peer.ts';
import type { InteropCluster, MemberNode } from '../cluster.ts';
import type { Scenario } from '../scenario.ts';
import { actorAndRest, grow, shown } from '../scenario.ts';
import { growAttached, network, table, write } from '../table-steps.ts';

/*
 * A process is killed, and a fresh one takes its name and must soon be a normal member. At the same
 * address it can join at once. At a new address, Go rejects it until it has forgotten the old member.
 */

/** Go forgets a dead member in the first probe round after 15 s, or 30 s for NetworkDB. */
const FORGOTTEN_MS: Readonly<Record<Family, number>> = { memberlist: 60_000, networkdb: 120_000 };

const UNTIL_FORGOTTEN_MS = 45_000;

/** Where the second process listens. */
type Place = 'there' | 'elsewhere';

/** Restarts a killed member under the same name and joins it to the cluster. */
async function startAnew(
  cluster: InteropCluster,
  dead: MemberNode,
  place: Place,
): Promise<MemberNode> {
  const port = place === 'there' ? dead.port : 0;
  const again = await cluster.start(dead.kind, { name: dead.name, port });
  await cluster.admit(again);
  return again;
}

/** Checks that updates flow to and from `node`. */
async function tellsAndHears(cluster: InteropCluster, node: MemberNode): Promise<void> {
  const other = cluster.nodes.find(({ name }) => name !== node.name) as MemberNode;
  for (const each of [node, other]) {
    each.metadata = `told by ${each.name} on port ${node.port}`;
    await cluster.ask(each, { do: 'metadata', text: each.metadata });
  }
  await cluster.agree();
  const text = `to the second life of ${node.name}`;
  await cluster.ask(other, { do: 'stream', to: node.name, text });
  await cluster.expectEvent(node, 'message', { bytes: text.length });
}

async function memberReturns(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor] = actorAndRest(await grow(cluster, acting, 4));
  await cluster.crash(actor);
  cluster.drop(actor);
  await cluster.agree();
  const again = await startAnew(cluster, actor, 'there');
  const afterDeathMs = await cluster.agree();
  await tellsAndHears(cluster, again);
  // Restart again, this time before the crash is detected.
  await cluster.crash(again);
  cluster.drop(again);
  const third = await startAnew(cluster, again, 'there');
  const atOnceMs = await cluster.agree();
  await tellsAndHears(cluster, third);
  return `rejoined in ${shown(afterDeathMs)}, in ${shown(atOnceMs)} after an undetected crash`;
}

async function memberReturnsElsewhere(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor] = actorAndRest(await grow(cluster, acting, 4));
  await cluster.crash(actor);
  cluster.drop(actor);
  await cluster.agree();
  const again = await startAnew(cluster, actor, 'elsewhere');
  const tookMs = await cluster.agree(FORGOTTEN_MS.memberlist);
  await tellsAndHears(cluster, again);
  return `back ${shown(tookMs)} after the start`;
}

/** Writes this run's keys at `node`, and one key at another member. */
async function writesAnew(cluster: InteropCluster, node: MemberNode, life: string): Promise<void> {
  const other = cluster.nodes.find(({ name }) => name !== node.name) as MemberNode;
  for (const key of keysOf(node, life)) await write(cluster, node, key, `of the ${life} life`);
  await write(cluster, other, 'stays', `at the ${life} life`);
}

/**
 * Our member has a key that it does not rewrite after a restart, and that key must disappear. Go never
 * corrects entries from before a restart, so it rewrites the same keys, as Docker does for running
 * containers.
 */
function keysOf(node: MemberNode, life: string): string[] {
  return node.kind === 'ours' ? ['mine', `of the ${life} life alone`] : ['mine', 'mine too'];
}

/** Kills the owner and removes its entries from the model. */
async function crash(cluster: InteropCluster, node: MemberNode, life: string): Promise<void> {
  await cluster.crash(node);
  cluster.drop(node);
  for (const key of keysOf(node, life)) cluster.expected(network, table).delete(key);
}

async function ownerReturns(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor] = actorAndRest(await growAttached(cluster, acting, 4));
  await writesAnew(cluster, actor, 'first');
  await cluster.agree();
  await crash(cluster, actor, 'first');
  await cluster.agree();
  const again = await startAnew(cluster, actor, 'there');
  await cluster.attach(network, [again]);
  await writesAnew(cluster, again, 'second');
  const afterDeathMs = await cluster.agree();
  await crash(cluster, again, 'second');
  const third = await startAnew(cluster, again, 'there');
  await cluster.attach(network, [third]);
  await writesAnew(cluster, third, 'third');
  const atOnceMs = await cluster.agree();
  return `converged in ${shown(afterDeathMs)}, in ${shown(atOnceMs)} after an undetected crash`;
}

async function ownerReturnsElsewhere(cluster: InteropCluster, acting: Kind): Promise<string> {
  const [actor] = actorAndRest(await growAttached(cluster, acting, 4));
  await writesAnew(cluster, actor, 'first');
  await cluster.agree();
  await crash(cluster, actor, 'first');
  await cluster.agree();
  // Go waits for all peers when it joins a network, and they ignore it until they accept its name.
  if (acting === 'go') await sleep(UNTIL_FORGOTTEN_MS);
  const again = await startAnew(cluster, actor, 'elsewhere');
  await cluster.attach(network, [again]);
  await writesAnew(cluster, again, 'second');
  const tookMs = await cluster.agree(FORGOTTEN_MS.networkdb);
  return `converged in ${shown(tookMs)}`;
}

/** Diagnostics expected when a name moves to a new address before its dead owner is forgotten. */
const ELSEWHERE: Allowed = {
  logs: [...(ABOUT_THE_KILLED.logs ?? []), /Conflicting address for/],
  counters: [...(ABOUT_THE_KILLED.counters ?? []), /^claims\.refused\.conflict$/],
};

/** Go's NetworkDB keeps sending to a name's first address for a day, so the new process joins without the tables. */
const TABLES_ELSEWHERE: Allowed = {
  counters: [...(ELSEWHERE.counters ?? []), /^warnings\.WARN_SYNC_INCOMPLETE$/],
  warnings: [/^WARN_SYNC_INCOMPLETE/],
  logs: [
    ...(ELSEWHERE.logs ?? []),
    /bulk sync.*dial tcp .*connection refused/i,
    /Failed to join memberlist .* on retry/,
  ],
};

const someModes = ({ name }: Mode): boolean => ['plain', 'aes256', 'ipv6'].includes(name);

/** Processes that are killed and restarted under the same name. */
export const RETURN_SCENARIOS: readonly Scenario[] = [
  {
    name: 'crash and return',
    family: 'memberlist',
    run: memberReturns,
    allowed: ABOUT_THE_KILLED,
  },
  {
    name: 'crash and return elsewhere',
    family: 'memberlist',
    run: memberReturnsElsewhere,
    fits: someModes,
    allowed: ELSEWHERE,
  },
  { name: 'crash and return', family: 'networkdb', run: ownerReturns, allowed: ABOUT_THE_KILLED },
  {
    name: 'crash and return elsewhere',
    family: 'networkdb',
    run: ownerReturnsElsewhere,
    fits: someModes,
    allowed: TABLES_ELSEWHERE,
  },
];
