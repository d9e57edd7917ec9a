import type { Survey, SurveyedService } from '../survey/index.ts';
import { groupBy, isFaulty, servicesOf } from '../survey/index.ts';
import type { View, ViewInstance, ViewService } from './view.ts';

const MAX_SERVICES = 1_000;
/** The browser fetches the view every second, so all services share this many rows of instances. */
const MAX_INSTANCES = 3_000;
const MAX_OF_SERVICE = 100;
const ORDER: readonly ViewService['state'][] = [
  'no healthy instance',
  'degraded',
  'healthy',
  'empty',
];

/** The page's rows of services. */
export function describeServices(
  survey: Survey,
  showsValues: boolean,
): Pick<View, 'services' | 'omittedServices'> {
  const all = servicesOf(survey);
  const shown = Math.min(all.length, MAX_SERVICES);
  const most = Math.min(MAX_OF_SERVICE, Math.floor(MAX_INSTANCES / shown));
  const services = all
    .map((one) => rowOf(one, showsValues, most))
    .sort(
      (a, b) =>
        ORDER.indexOf(a.state) - ORDER.indexOf(b.state) ||
        Number(b.failsOpen) - Number(a.failsOpen),
    );
  return { services: services.slice(0, shown), omittedServices: all.length - shown };
}

function rowOf(surveyed: SurveyedService, showsValues: boolean, most: number): ViewService {
  const { network, service, name, rows, listed, unseen, readers, isDown } = surveyed;
  const rank = (one: ViewInstance): number => (one.isFaulty ? 0 : one.state === 'listed' ? 2 : 1);
  const instances = rows
    .flatMap((row): ViewInstance | [] => {
      const { member, state, value } = row;
      if (member === null) return [];
      return { member, state, isFaulty: isFaulty(row), value: showsValues ? value : null };
    })
    .sort((a, b) => rank(a) - rank(b));
  const failsOpen = surveyed.failingOpen.length > 0;
  const stateOf = (): ViewService['state'] => {
    if (isDown) return 'no healthy instance';
    if (failsOpen || instances.some((one) => one.isFaulty)) return 'degraded';
    return listed > 0 ? 'healthy' : 'empty';
  };
  return {
    id: new URLSearchParams({ network, service }).toString(),
    name,
    state: stateOf(),
    failsOpen,
    listed,
    leftOut: [...groupBy(instances, ({ state }) => state)]
      .filter(([state]) => state !== 'listed')
      .map(([state, { length }]) => ({ state, count: length })),
    readers,
    instances: instances.slice(0, most),
    omittedInstances: unseen + Math.max(0, instances.length - most),
  };
}
