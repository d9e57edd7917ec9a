import type { MemberQueries } from '../../cluster/index.ts';
import { formatAddress } from '../../runtime/index.ts';
import { groupBy } from './asking.ts';
import type { Pair, Route } from './paths.ts';
import { faultOf, Probes, routesAmong } from './paths.ts';
import type { Survey, Surveyed } from './surveyed.ts';
import { groupNumbers } from './surveyed.ts';

/*
 * Tests the paths of a cluster that is too large for all pairs, at about one connection for each member.
 *
 * The first round probes each member once, the paths that members have warned of, and a few paths across
 * a split. A second round follows only if that finds a fault. It tries the way back and other partners, which shows
 * whether the fault belongs to a pair or to one member.
 */

/** @param members - those that may be probed, by name */
export async function samplePaths(
  client: MemberQueries,
  survey: Survey,
  members: readonly Surveyed[],
): Promise<readonly Pair[]> {
  const numbers = groupNumbers(survey);
  const groups = [...groupBy(members, ({ name }) => numbers.get(name) ?? 1).values()];
  const probes = new Probes(client, members);
  const envoys = groups.length > 1 ? groups.flatMap((group) => group.slice(0, 2)) : [];
  const across = routesAmong(envoys.slice(0, MAX_ENVOYS));
  await probes.run([...groups.flatMap(sampleOf), ...warnedOf(members), ...across], WIDTH);
  const first = probes.pairs();
  const second = groups.flatMap((group) => followUps(group, first));
  if (second.length === 0) return first;
  await probes.run(second, WIDTH);
  return probes.pairs();
}

/** The probing members are spread over the list, because similar names tend to share a zone. */
function sampleOf(group: readonly Surveyed[]): Route[] {
  const isSound = ({ roundTripMs, status, state }: Surveyed): boolean =>
    roundTripMs !== null && status !== null && state === 'alive';
  const sound = group.filter(isSound);
  const able = sound.length > 0 ? sound : group.filter(({ status }) => status !== null);
  // Two are needed, because none can probe itself.
  const probers = spaced(able, Math.max(2, Math.ceil(group.length / TARGETS)));
  return group.flatMap((to, at) => {
    const from = inTurn(probers, at, 2).find((one) => one !== to);
    return from === undefined ? [] : [[from, to] as const];
  });
}

/** The paths to the members that warnings name. If many warn of the same member, two of them are enough. */
function warnedOf(members: readonly Surveyed[]): Route[] {
  const byHost = groupBy(members, ({ address }) => address.host);
  const routes = members.flatMap((from) =>
    (from.status?.warnings ?? [])
      .filter(({ warning }) => PATH_WARNINGS.has(warning))
      .flatMap(({ host, message }) =>
        (byHost.get(host ?? '') ?? [])
          .filter(({ address }) => message.includes(formatAddress(address)))
          .map((to): Route => [from, to]),
      ),
  );
  return [...groupBy(routes, ([, to]) => to).values()].flatMap((same) => same.slice(0, 2));
}

/** Both directions of every tested path of the members that have a fault, and of their paths to two more partners. */
function followUps(group: readonly Surveyed[], tested: readonly Pair[]): Route[] {
  const byName = new Map(group.map((one) => [one.name, one]));
  const within = tested.flatMap((pair) => {
    const [a, b] = [byName.get(pair.a), byName.get(pair.b)];
    return a && b ? { ends: [a, b] as const, isFaulty: faultOf(pair) !== null } : [];
  });
  const faulty = new Set(within.flatMap(({ ends, isFaulty }) => (isFaulty ? ends : [])));
  const able = group.filter(({ status }) => status !== null);
  const others = able.filter((one) => !faulty.has(one));
  const partners = others.length >= PARTNERS ? others : able;
  const paths = [
    ...within.flatMap(({ ends }) => (ends.some((one) => faulty.has(one)) ? [ends] : [])),
    ...[...faulty].flatMap((one, at) =>
      inTurn(partners, at * PARTNERS, PARTNERS).map((partner): Route => [one, partner]),
    ),
  ];
  return paths.flatMap(([a, b]): Route[] => [
    [a, b],
    [b, a],
  ]);
}

/** Up to `count` items at even distances. */
function spaced<T>(items: readonly T[], count: number): T[] {
  const length = Math.min(count, items.length);
  return Array.from({ length }, (_, at) => items[Math.floor((at * items.length) / length)] as T);
}

/** `count` items from a place on, starting over at the end of the list. */
function inTurn<T>(items: readonly T[], from: number, count: number): T[] {
  const length = Math.min(count, items.length);
  return Array.from({ length }, (_, at) => items[(from + at) % items.length] as T);
}

const PATH_WARNINGS = new Set(['WARN_UDP_BLOCKED', 'WARN_PATH_MTU', 'WARN_UNREACHED']);
/** The members that one member probes. It takes eight at a time, and blocked paths take seconds. */
const TARGETS = 16;
const PARTNERS = 2;
const MAX_ENVOYS = 8;
const WIDTH = 64;
