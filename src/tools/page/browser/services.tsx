import type { JSX } from 'preact';

import type { View, ViewInstance } from '../view.ts';
import type { Column } from './parts.tsx';
import { Badge, Rows, Section } from './parts.tsx';

/** The instances in `networkdb/registry`. */
export function Services({ view }: { view: View }): JSX.Element {
  const columns = view.showsValues ? [...INSTANCES, VALUE] : INSTANCES;
  return (
    <Section id="services" title="Services">
      <Rows columns={columns} rows={view.instances} ifNone="No service is registered." />
      {view.omittedInstances > 0 && (
        <p class="dim">{view.omittedInstances} more are in networkdb services.</p>
      )}
    </Section>
  );
}

const INSTANCES: readonly Column<ViewInstance>[] = [
  { title: 'Service', cell: ({ network, service }) => <strong>{`${network}/${service}`}</strong> },
  { title: 'Member', cell: ({ member }) => member },
  {
    title: 'State',
    cell: ({ state, isFaulty }) => (
      <Badge tone={isFaulty ? 'bad' : state === 'listed' ? 'good' : 'plain'}>{state}</Badge>
    ),
  },
];

const VALUE: Column<ViewInstance> = { title: 'Value', cell: ({ value }) => value, kind: 'wide' };
