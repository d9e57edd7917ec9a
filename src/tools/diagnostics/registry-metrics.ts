import type { Status } from '../survey/index.ts';
import type { Metric } from './metric.ts';

/** The most services that get series. */
const MAX_SERVICES = 100;

/** The metrics of `networkdb/registry`. */
export function registryMetrics(
  { instances, services }: Pick<Status, 'instances' | 'services'>,
  localName: string,
): Metric[] {
  const labelNames = ['network', 'service', 'state'];
  const own = instances.filter(({ member }) => member === localName);
  return [
    {
      name: 'networkdb_registry_instances',
      help: 'Instances that this node lists, keeps using although their members count as failed, or leaves out as suspect.',
      type: 'gauge',
      labelNames,
      samples: services.slice(0, MAX_SERVICES).flatMap(({ network, service, ...counts }) =>
        (['listed', 'kept', 'suspect'] as const).map((state) => ({
          labels: { network, service, state },
          value: counts[state],
        })),
      ),
    },
    {
      name: 'networkdb_registry_own_instances',
      help: "1 for each of this node's own instances. The state says that it is listed, or why it is left out.",
      type: 'gauge',
      labelNames,
      samples: own
        .slice(0, MAX_SERVICES)
        .map(({ network, service, state }) => ({ labels: { network, service, state }, value: 1 })),
    },
  ];
}
