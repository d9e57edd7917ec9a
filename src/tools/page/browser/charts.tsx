import type { JSX } from 'preact';

import { duration } from '../../../runtime/text.ts';
import { byteSize } from '../../../runtime/text.ts';
import type { ViewSample } from '../view.ts';
import { count, Section } from './parts.tsx';

interface Series {
  readonly title: string;
  readonly field: Exclude<keyof ViewSample, 'agoMs'>;
  readonly shown: (value: number) => string;
  /** The least height of the chart, so that noise looks flat. */
  readonly least: number;
}

/** Traffic and lag since the page was opened, for at most ten minutes. */
export function Charts({ history }: { history: readonly ViewSample[] }): JSX.Element {
  const spanMs = history[0]?.agoMs ?? 0;
  const aside = <span class="dim">{spanMs === 0 ? 'measuring' : `last ${duration(spanMs)}`}</span>;
  return (
    <Section id="traffic" title="Traffic and lag" aside={aside}>
      <div class="charts">
        {SERIES.map((series) => (
          <Chart series={series} history={history} />
        ))}
      </div>
    </Section>
  );
}

function Chart({
  series,
  history,
}: {
  series: Series;
  history: readonly ViewSample[];
}): JSX.Element {
  const { title, field, shown, least } = series;
  const peak = Math.max(0, ...history.map((sample) => sample[field]));
  const spanMs = Math.max(1, history[0]?.agoMs ?? 0);
  const points = history
    .map(
      (sample) =>
        `${100 - (100 * sample.agoMs) / spanMs},${39 - (37 * sample[field]) / Math.max(least, peak)}`,
    )
    .join(' ');
  const latest = history.at(-1);
  return (
    <figure>
      <figcaption>
        <span class="dim">{title}</span>
        <strong>{latest === undefined ? '–' : shown(latest[field])}</strong>
      </figcaption>
      <svg
        viewBox="0 0 100 40"
        preserveAspectRatio="none"
        role="img"
        aria-label={latest === undefined ? title : `${title}: at most ${shown(peak)}`}
      >
        {history.length > 1 && <polygon points={`0,40 ${points} 100,40`} />}
        <polyline points={points} />
      </svg>
      <small class="dim">peak {latest === undefined ? '–' : shown(peak)}</small>
    </figure>
  );
}

const SERIES: readonly Series[] = [
  {
    title: 'Sent',
    field: 'bytesPerSecond',
    shown: (bytes) => `${byteSize(bytes)}/s`,
    least: 1_000,
  },
  {
    title: 'Packets',
    field: 'packetsPerSecond',
    shown: (packets) => `${count(packets)}/s`,
    least: 10,
  },
  { title: 'Worst table lag', field: 'lagMs', shown: duration, least: 1_000 },
  { title: 'Worst loop delay', field: 'loopMs', shown: duration, least: 50 },
];
