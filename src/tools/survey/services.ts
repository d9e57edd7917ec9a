import { groupBy } from './asking.ts';
import type { Survey } from './surveyed.ts';
import { answeredOf } from './surveyed.ts';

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
}

/** The states in which an instance is left out because of a fault of its own process. */
const SICK = new Set(['check failed', 'check threw', 'check timed out', 'write refused']);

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
    const { network, service, member, state, value } = own ?? told[0];
    if (own === undefined && !missed.has(member)) return [];
    const isSuspect = state === 'listed' && told.some((one) => one.state === 'suspect');
    return { network, service, member, state: isSuspect ? 'suspect' : state, value };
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
    }))
    .filter((one) => !served.has(keyOf(one)));
  return [...groupBy<ServiceInstance, string>([...instances, ...unserved], keyOf)]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, [first]]) => first);
}

function keyOf(row: Pick<ServiceInstance, 'network' | 'service' | 'member'>): string {
  return JSON.stringify([row.network, row.service, row.member]);
}
