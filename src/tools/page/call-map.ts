import type { CalledService } from '../survey/index.ts';
import { failingCallersOf, groupBy, named } from '../survey/index.ts';
import { layOut } from './map-layout.ts';
import type { ViewBox, ViewEdge, ViewMap, ViewService } from './view.ts';

const MAX_BOXES = 80;
const MAX_EDGES = 300;
/** Beyond this many callers that register nothing, those that call the same services share a box. */
const MAX_SINGLE_CALLERS = 6;

type Box = Omit<ViewBox, 'column' | 'y'>;
type Edge = Omit<ViewEdge, 'from' | 'to' | 'lanes'> & { readonly from: Box; readonly to: Box };

/**
 * The map of who calls whom.
 *
 * @param rows - the page's row of each service, in the same order
 */
export function describeMap(
  services: readonly CalledService[],
  rows: readonly ViewService[],
): ViewMap {
  const isOneNetwork = services.every(({ network }) => network === services[0]?.network);
  const boxOfService = new Map(
    services.map((one, at): [CalledService, Box] => {
      const { id, state, calls } = rows[at] as ViewService;
      const label = isOneNetwork ? one.service : one.name;
      return [one, { id, label, title: one.name, service: { state, calls } }];
    }),
  );
  const boxOfCaller = callerBoxes(boxOfService);
  const all = [...boxOfService].flatMap(([service, to]) => edgesTo(service, to, boxOfCaller));
  const shown = mostImportant(all);
  const boxes = [...new Set(shown.flatMap(({ from, to }) => [from, to]))].sort((a, b) =>
    a.id < b.id ? -1 : 1,
  );
  const edges = all
    .filter((edge) => shown.includes(edge))
    .map((edge) => ({ ...edge, from: boxes.indexOf(edge.from), to: boxes.indexOf(edge.to) }));
  const layout = layOut(boxes.length, edges);
  return {
    height: layout.height,
    boxes: boxes.map((box, at) => ({ ...box, column: 0, y: 0, ...layout.boxes[at] })),
    edges: edges.map((edge, at) => ({ ...edge, lanes: layout.lanes[at] ?? [] })),
    omittedEdges: all.length - edges.length,
  };
}

function callersOf({ calls }: CalledService): string[] {
  return [...calls.byCaller.keys()].sort();
}

/**
 * A member appears as the service that it registers, or else under its name. A call does not say for which of several
 * services it was made, so a member that registers several appears as their combination.
 */
function callerBoxes(boxOfService: ReadonlyMap<CalledService, Box>): Map<string, Box> {
  const byMember = (membersOf: (service: CalledService) => string[]): Map<string, Box[]> => {
    const pairs = [...boxOfService].flatMap(([service, box]) =>
      membersOf(service).map((member) => ({ member, box })),
    );
    const groups = [...groupBy(pairs, ({ member }) => member)];
    return new Map(groups.map(([member, some]) => [member, some.map(({ box }) => box)]));
  };
  const registered = byMember(({ rows }) => rows.flatMap(({ member }) => member ?? []));
  const called = byMember(callersOf);
  const callers = [...called.keys()].sort();
  const areMany = callers.filter((one) => !registered.has(one)).length > MAX_SINGLE_CALLERS;
  const idsOf = (boxes: readonly Box[] = []): string => boxes.map(({ id }) => id).join(' ');
  const groups = groupBy(callers, (member) => {
    if (registered.has(member)) return `registers ${idsOf(registered.get(member))}`;
    return areMany ? `calls ${idsOf(called.get(member))}` : `member ${member}`;
  });
  return new Map(
    [...groups].flatMap(([id, members]) => {
      const own = registered.get(members[0]) ?? [];
      const labels = own.map(({ label }) => label);
      const others = members.length > 1 ? ` and ${members.length - 1} more` : '';
      const label = own.length > 0 ? named(labels, ' + ') : members[0] + others;
      const box =
        own.length === 1 ? (own[0] as Box) : { id, label, title: named(members), service: null };
      return members.map((member): [string, Box] => [member, box]);
    }),
  );
}

function edgesTo(service: CalledService, to: Box, boxOfCaller: ReadonlyMap<string, Box>): Edge[] {
  const { calls } = service;
  const failing = failingCallersOf(service);
  const groups = groupBy(callersOf(service), (member) => boxOfCaller.get(member) as Box);
  return [...groups].map(([from, members]) => {
    const reports = members.flatMap((member) => calls.byCaller.get(member) ?? []);
    const sum = (field: 'count' | 'failures' | 'perSecond'): number =>
      reports.reduce((total, report) => total + report[field], 0);
    const isFailing = members.some((one) => failing.has(one));
    return {
      from,
      to,
      state: isFailing ? 'failing' : 'ok',
      count: sum('count'),
      failures: sum('failures'),
      perSecond: sum('perSecond'),
    };
  });
}

/** The failing edges, and then the busiest, as far as the map has room. */
function mostImportant(edges: readonly Edge[]): Edge[] {
  const boxes = new Set<Box>();
  const rank = ({ state }: Edge): number => (state === 'failing' ? 0 : 1);
  return edges
    .toSorted((a, b) => rank(a) - rank(b) || b.perSecond - a.perSecond)
    .filter(({ from, to }) => {
      const added = new Set([from, to].filter((box) => !boxes.has(box)));
      if (boxes.size + added.size > MAX_BOXES) return false;
      for (const box of added) boxes.add(box);
      return true;
    })
    .slice(0, MAX_EDGES);
}
