import { groupBy } from './asking.ts';
import type { Survey } from './surveyed.ts';
import { answeredOf, isPresent } from './surveyed.ts';

/** One instance of a service of `networkdb/registry`, or a service that has none. */
export interface ServiceInstance {
  readonly network: string;
  readonly service: string;
  /** Null in the row of a service that members read, and that has no instance. */
  readonly member: string | null;
  /** `listed`, `kept`, `no instance`, or the reason why it is left out. */
  readonly state: string;
  /** The start of its value. Null if its member has not answered. */
  readonly value: string | null;
  /** Its value, if that is text and its member's status has all of it. */
  readonly wholeValue: string | null;
}

/** A service, from the reports of all members that have opened it. */
export interface SurveyedService {
  readonly network: string;
  readonly service: string;
  /** `NETWORK/SERVICE`. */
  readonly name: string;
  readonly rows: readonly ServiceInstance[];
  /** The number of healthy instances, with the `unseen` ones. */
  readonly listed: number;
  /** Instances that the members list, but that have no row, because their own members have not answered this machine. */
  readonly unseen: number;
  readonly readers: number;
  /** The readers that send requests to instances that are not listed. */
  readonly failingOpen: readonly string[];
  /** Whether it has no healthy instance, unless all its readers can do without one. */
  readonly isDown: boolean;
}

/** The states in which an instance is left out because of a fault of its own process. */
const SICK = new Set(['check failed', 'check threw', 'check timed out', 'write refused']);

/** How a status shows a long value, and a binary one. */
const MAY_BE_PARTIAL = /…$|^\d+ bytes$/;

/** Whether an instance is left out although its member runs. */
export function isSick({ state }: ServiceInstance): boolean {
  return SICK.has(state);
}

/** Whether a row shows a fault, rather than a step of a start or a stop. */
export function isFaulty(instance: ServiceInstance): boolean {
  return isSick(instance) || ['kept', 'suspect', 'failed', 'no instance'].includes(instance.state);
}

/**
 * The instances of all services, by network, service and member. A member reports its own instance, and the readers
 * report those of members that they cannot reach.
 */
export function instancesOf(survey: Survey): readonly ServiceInstance[] {
  const members = answeredOf(survey);
  const missed = new Set(
    survey.members.flatMap(({ name, state, status, isReplaced }) =>
      status === null && state !== 'left' && !isReplaced ? name : [],
    ),
  );
  const reports = members.flatMap(({ name, status }) =>
    status.instances.map((report) => ({ ...report, isOwn: report.member === name })),
  );
  const instances = [...groupBy(reports, keyOf).values()].flatMap((told): ServiceInstance | [] => {
    const own = told.find(({ isOwn }) => isOwn);
    const { network, service, member, state, value, wholeValue } = own ?? told[0];
    if (own === undefined && !missed.has(member)) return [];
    const isSuspect = state === 'listed' && told.some((one) => one.state === 'suspect');
    return {
      network,
      service,
      member,
      state: isSuspect ? 'suspect' : state,
      value,
      wholeValue: wholeValue ?? (MAY_BE_PARTIAL.test(value ?? '') ? null : value),
    };
  });
  const served = new Set(instances.map((one) => keyOf({ ...one, member: null })));
  const unserved = members
    .flatMap(({ status }) => status.services)
    .filter(({ isRead, listed }) => isRead && listed === 0)
    .map(({ network, service }) => ({
      network,
      service,
      member: null,
      state: 'no instance',
      value: null,
      wholeValue: null,
    }))
    .filter((one) => !served.has(keyOf(one)));
  return [...groupBy<ServiceInstance, string>([...instances, ...unserved], keyOf)]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, [first]]) => first);
}

/** The services that are registered or read, by network and name. */
export function servicesOf(survey: Survey): readonly SurveyedService[] {
  const reported = reportedServices(survey);
  const known = new Set(reported.map(serviceKey));
  return [
    ...reported,
    ...lastKnownServices(survey).filter((one) => !known.has(serviceKey(one))),
  ].sort((a, b) => (serviceKey(a) < serviceKey(b) ? -1 : 1));
}

/** What the members that do not answer have last registered. Nobody else reports a service that has no callers. */
function lastKnownServices({ members }: Survey): SurveyedService[] {
  const instances = members.flatMap(({ name, state, indirect }) =>
    (indirect?.status.instances ?? [])
      .filter(({ member }) => member === name)
      .map(({ network, service, value, state: told }) => {
        const silent = state === 'dead' ? 'failed' : 'suspect';
        const shown = indirect?.through === null ? silent : told;
        return { network, service, member: name, state: shown, value, wholeValue: null };
      }),
  );
  return Array.from(groupBy(instances, serviceKey).values(), (rows) => {
    const [{ network, service }] = rows;
    const listed = rows.filter(({ state }) => state === 'listed').length;
    const name = `${network}/${service}`;
    return {
      network,
      service,
      name,
      rows,
      listed,
      unseen: 0,
      readers: 0,
      failingOpen: [],
      isDown: listed === 0,
    };
  });
}

function reportedServices(survey: Survey): SurveyedService[] {
  const rowsByService = groupBy(instancesOf(survey), serviceKey);
  const reports = answeredOf(survey).flatMap(({ name, status }) =>
    status.services.map((report) => ({ ...report, by: name })),
  );
  const unanswered = survey.members.filter((one) => isPresent(one) && one.status === null).length;
  return [...groupBy(reports, serviceKey)]
    .map(([key, told]): SurveyedService => {
      const [{ network, service }] = told;
      const rows = rowsByService.get(key) ?? [];
      const readers = told.filter(({ isRead }) => isRead);
      const seen = rows.filter(({ state }) => state === 'listed').length;
      const listedByAll = told.reduce((least, { listed }) => Math.min(least, listed), Infinity);
      const unseen = Math.min(unanswered, Math.max(0, listedByAll - seen));
      const isOptional = readers.length > 0 && readers.every((reader) => reader.isOptional);
      return {
        network,
        service,
        name: `${network}/${service}`,
        rows,
        listed: seen + unseen,
        unseen,
        readers: readers.length,
        failingOpen: told.filter(({ failsOpen }) => failsOpen).map(({ by }) => by),
        isDown: seen + unseen === 0 && !isOptional,
      };
    })
    .filter(({ rows, unseen }) => rows.length + unseen > 0);
}

function serviceKey({ network, service }: Pick<ServiceInstance, 'network' | 'service'>): string {
  return keyOf({ network, service, member: null });
}

function keyOf(row: Pick<ServiceInstance, 'network' | 'service' | 'member'>): string {
  return JSON.stringify([row.network, row.service, row.member]);
}
