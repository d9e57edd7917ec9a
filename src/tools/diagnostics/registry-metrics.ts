import type { Status } from '../survey/index.ts';
import { groupBy } from '../survey/index.ts';
import type { Metric } from './metric.ts';

/** The most services that get series. */
const MAX_SERVICES = 100;

/** The metrics of `networkdb/registry`. Services of one name on several networks are added up. */
export function registryMetrics(
  { instances, services }: Pick<Status, 'instances' | 'services'>,
  localName: string,
): Metric[] {
  const named = [...groupBy(services, ({ service }) => service)].slice(0, MAX_SERVICES);
  const own = groupBy(
    instances.filter(({ member }) => member === localName),
    ({ service }) => service,
  );
  const labelNames = ['service', 'state'];
  return [
    {
      name: 'networkdb_registry_instances',
      help: 'Instances that this node lists, keeps listed although their members count as failed, or leaves out as suspect.',
      type: 'gauge',
      labelNames,
      samples: named.flatMap(([service, reports]) =>
        (['listed', 'kept', 'suspect'] as const).map((state) => ({
          labels: { service, state },
          value: reports.reduce((sum, report) => sum + report[state], 0),
        })),
      ),
    },
    {
      name: 'networkdb_registry_own_instances',
      help: "This node's own instances, by whether they are listed or why they are left out.",
      type: 'gauge',
      labelNames,
      samples: named.flatMap(([service]) =>
        [...groupBy(own.get(service) ?? [], ({ state }) => state)].map(([state, { length }]) => ({
          labels: { service, state },
          value: length,
        })),
      ),
    },
  ];
}
