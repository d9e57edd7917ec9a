import type { JSX } from 'preact';

import type { ViewReach } from '../view.ts';
import { labelsOf } from './labels.ts';
import { count, Section } from './parts.tsx';

/** The members on a circle, with a gap between groups, and a line for each tested path. */
export function Reach({ reach }: { reach: ViewReach }): JSX.Element {
  const { nodes, paths, tested, running } = reach;
  const groups = [...new Set(nodes.map(({ group }) => group))];
  const gap = groups.length > 1 ? 1 : 0;
  const slots = nodes.length + gap * groups.length;
  const places = nodes.map(({ group }, at) => {
    const turn = (at + gap * groups.indexOf(group) + (1 + gap) / 2) / slots;
    return { x: -Math.sin(2 * Math.PI * turn), y: -Math.cos(2 * Math.PI * turn) };
  });
  const faults = paths.filter(({ fault }) => fault !== null).length;
  const sample = tested < running ? `, in a sample of ${tested} of ${count(running)} members` : '';
  const summary = `${paths.length - faults} of ${paths.length} paths work${sample}`;
  const labels = labelsOf(
    nodes.map(({ name }) => name),
    LABEL_WIDTH,
    '12px',
  );
  return (
    <Section id="reach" title="Who reaches whom" aside={<span class="dim">{summary}</span>}>
      <svg class="reach" viewBox="-230 -140 460 280" role="img" aria-label={summary}>
        {paths.map(({ a, b, fault }) => (
          <line
            class={fault === null ? 'good' : fault === 'no path' ? 'bad' : 'warn'}
            x1={WIDE * (places[a]?.x ?? 0)}
            y1={HIGH * (places[a]?.y ?? 0)}
            x2={WIDE * (places[b]?.x ?? 0)}
            y2={HIGH * (places[b]?.y ?? 0)}
          >
            <title>{`${nodes[a]?.name ?? ''} and ${nodes[b]?.name ?? ''}: ${fault ?? 'UDP and TCP work'}`}</title>
          </line>
        ))}
        {nodes.map(({ name, group }, at) => {
          const { x = 0, y = 0 } = places[at] ?? {};
          const anchor = Math.abs(x) < 0.1 ? 'middle' : x > 0 ? 'start' : 'end';
          return (
            <g class={group === 0 ? 'bad' : group === 1 ? 'good' : 'warn'}>
              <title>{name}</title>
              <circle cx={WIDE * x} cy={HIGH * y} r="7" />
              <text x={(WIDE + 14) * x} y={(HIGH + 17) * y + 4} text-anchor={anchor}>
                {labels[at]}
              </text>
            </g>
          );
        })}
      </svg>
      <p class="legend dim">
        <span class="good">works</span>
        <span class="warn dashed">partly blocked</span>
        <span class="bad dotted">blocked</span>
      </p>
    </Section>
  );
}

const WIDE = 110;
const HIGH = 110;
const LABEL_WIDTH = 102;
