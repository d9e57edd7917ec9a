import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';

import { latencyText, rateText, successText } from '../../survey/calls/figures.ts';
import type { ViewBox, ViewEdge, ViewMap } from '../view.ts';
import { labelsOf } from './labels.ts';
import { count, isolated, Section } from './parts.tsx';
import { SERVICE_TONES } from './services.tsx';

const BOX = { width: 156, height: 38 };
const MARGIN = 10;
/** The gaps between columns grow until the map has this width. */
const FULL_WIDTH = 1_130;
const GAP = { least: 56, most: 170 };
/** A wider map scrolls rather than shrink its text further. */
const LEAST_SCALE = 0.75;
const PADDING = 9;
const EDGE_TONES = { ok: 'plain', failing: 'bad' } as const;

/** Who calls whom, from left to right. Pointing at a box, or focusing it, singles out its calls. */
export function CallMap({ map }: { map: ViewMap }): JSX.Element {
  const { boxes, edges, omittedEdges } = map;
  const [chosenId, choose] = useState<string | null>(null);
  const chosen = boxes.findIndex(({ id }) => id === chosenId);
  const isChosen = ({ from, to }: ViewEdge): boolean => from === chosen || to === chosen;
  const near = new Set(edges.filter(isChosen).flatMap(({ from, to }) => [from, to]));
  const gaps = Math.max(...boxes.map(({ column }) => column));
  const room = (FULL_WIDTH - BOX.width) / gaps - BOX.width;
  const step = BOX.width + Math.max(GAP.least, Math.min(GAP.most, room));
  const width = gaps * step + BOX.width + 4 * MARGIN;
  const names = boxes.map(({ label }) => label);
  const labels = useMemo(
    () => labelsOf(names, BOX.width - 2 * PADDING, '600 12px'),
    [names.join('\n')],
  );
  const failing = edges.filter(({ state }) => state === 'failing');
  const working = edges.filter(({ state }) => state !== 'failing');
  const emphasisOf = (edge: ViewEdge): string =>
    chosen < 0 ? '' : isChosen(edge) ? 'chosen' : 'faded';
  const summary =
    failing.length === 0
      ? 'the last minute'
      : `calls fail on ${failing.length} of ${edges.length} edges`;
  return (
    <Section id="calls" title="Who calls whom" aside={<span class="dim">{summary}</span>}>
      <div class="map">
        <svg
          viewBox={`${-MARGIN} ${-MARGIN} ${width} ${map.height + 2 * MARGIN}`}
          style={{ maxWidth: width, minWidth: LEAST_SCALE * width }}
          role="group"
          aria-label="Map of calls"
        >
          {[...working, ...failing].map((edge) => (
            <Edge edge={edge} boxes={boxes} step={step} emphasis={emphasisOf(edge)} />
          ))}
          {boxes.map((box, at) => (
            <Box
              key={box.id}
              box={box}
              shortLabel={labels[at] ?? ''}
              x={box.column * step}
              isFaded={chosen >= 0 && !near.has(at)}
              choose={choose}
            />
          ))}
        </svg>
      </div>
      <p class="legend dim">
        <span class="plain">calls, thicker if more</span>
        <span class="bad dashed">calls fail</span>
      </p>
      <ul class="items scroll edges" tabIndex={0} aria-label="Calls">
        {[...failing, ...working].map((edge) => (
          <li class={`${EDGE_TONES[edge.state]} ${emphasisOf(edge)}`}>
            {isolated(`${boxes[edge.from]?.label} → ${boxes[edge.to]?.label}`)}{' '}
            <span class="figure">{figuresOf(edge)}</span>
          </li>
        ))}
      </ul>
      {omittedEdges > 0 && <p class="none">Not shown: {count(omittedEdges)} quieter edges.</p>}
    </Section>
  );
}

function Box(props: {
  box: ViewBox;
  shortLabel: string;
  x: number;
  isFaded: boolean;
  choose: (id: string | null) => void;
}): JSX.Element {
  const { id, label, service, title, y } = props.box;
  const tone = service === null ? 'plain caller' : SERVICE_TONES[service.state];
  const enter = (): void => props.choose(id);
  const leave = (): void => props.choose(null);
  return (
    <g
      class={`box ${tone} ${props.isFaded ? 'faded' : ''}`}
      transform={`translate(${props.x} ${y})`}
      tabindex={0}
      onPointerEnter={enter}
      onPointerLeave={leave}
      onFocus={enter}
      onBlur={leave}
    >
      <title>{service === null ? `${label}: ${title}` : `${title}: ${service.state}`}</title>
      <rect y={-BOX.height / 2} width={BOX.width} height={BOX.height} rx="6" />
      <text x={PADDING} y="-3">
        {props.shortLabel}
      </text>
      <text x={PADDING} y="12" class="figures">
        {captionOf(props.box)}
      </text>
    </g>
  );
}

function captionOf({ service }: ViewBox): string {
  if (service === null) return 'caller';
  const { calls, state } = service;
  if (state === 'no healthy instance') return state;
  if (calls.count === 0) return 'no calls reported';
  return `${rateText(calls)}/s · ${successText(calls) ?? ''} · ${latencyText(calls.p50Ms)}`;
}

function Edge(props: {
  edge: ViewEdge;
  boxes: readonly ViewBox[];
  step: number;
  emphasis: string;
}): JSX.Element {
  const { edge } = props;
  const from = props.boxes[edge.from] as ViewBox;
  const to = props.boxes[edge.to] as ViewBox;
  const { line, arrow } = shapeOf(from, to, edge.lanes, props.step);
  return (
    <g class={`edge ${EDGE_TONES[edge.state]} ${props.emphasis}`}>
      <title>{`${from.label} → ${to.label}: ${figuresOf(edge)}`}</title>
      <path d={line} stroke-width={Math.min(4, 1 + 0.6 * Math.log10(1 + edge.perSecond))} />
      <path d={arrow} class="arrow" />
    </g>
  );
}

function figuresOf(edge: ViewEdge): string {
  return `${rateText(edge)} calls/s, ${successText(edge) ?? 'none'} succeed`;
}

/** An edge that points back runs below the middle of its boxes, clear of the edge in the other direction. */
function shapeOf(
  from: ViewBox,
  to: ViewBox,
  lanes: readonly number[],
  step: number,
): { line: string; arrow: string } {
  const isForward = from.column < to.column;
  const [left, right] = isForward ? [from, to] : [to, from];
  const drop = isForward ? 0 : 11;
  let x = left.column * step + BOX.width;
  let y = left.y + drop;
  const arrow = isForward ? `M${to.column * step} ${to.y}l-8 -4v8z` : `M${x} ${y}l8 -4v8z`;
  if (from === to)
    return { line: `M${x} ${y - 2 * drop}c26 0 26 ${2 * drop} 6 ${2 * drop}`, arrow };
  let line = `M${x} ${y}`;
  for (const [at, nextY] of [...lanes, right.y + drop].entries()) {
    const nextX = (left.column + at + 1) * step;
    const middle = (x + nextX) / 2;
    line += `C${middle} ${y} ${middle} ${nextY} ${nextX - 8} ${nextY}`;
    x = at < lanes.length ? nextX + BOX.width : nextX - (isForward ? 6 : 0);
    y = nextY;
    line += `H${x}`;
  }
  return { line, arrow };
}
