// Draws the charts of the pages of figures from their own tables. An image `charts/NAME.svg` shows the column
// "ratio" of the table after it, or of several such columns the one that is worst for us. A cell is a ratio, or a median
// with its range, such as `0.79 (0.70–0.91)`. `npm run docs -- --charts` writes them.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path/posix';

const PAGES = ['docs/reference/performance.md', 'benchmarks/README.md'];
const CHART_AND_TABLE = /^!\[(.+)\]\(([\w./]*charts\/\w+\.svg)\)\n\n((?:\|.*\n)+)/gm;
const RATIO = /^([\d.]+)(?: \(([\d.]+)–([\d.]+)\))?/;
const WIDTH = 860;
const ROW = 24;
const LABELS_END = 400;
/** Bars start at the ratio 1, and the scale is logarithmic. */
const TICKS = [0.001, 0.01, 0.1, 1, 10, 100];

function xOf(ratio) {
  // A bar that is cut would understate its result.
  if (ratio < TICKS[0] || ratio > TICKS.at(-1))
    throw new Error(`${ratio} is off the chart's scale`);
  return Math.round(LABELS_END + 56 + 70 * Math.log10(ratio / TICKS[0]));
}

const escape = (text) => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');

function rowsOf(table) {
  const cellsOf = (line) => line.split('|').map((cell) => cell.replace(/[`*]/g, '').trim());
  const [head, , ...lines] = table.trim().split('\n').map(cellsOf);
  return lines.flatMap((cells) => {
    const ratios = cells.flatMap((cell, at) => (head[at] === 'ratio' ? ratioOf(cell) : []));
    const [worst] = ratios.sort((a, b) => b.ratio - a.ratio);
    return worst === undefined ? [] : { label: cells[1], ...worst };
  });
}

function ratioOf(cell) {
  const [, ratio, low = ratio, high = ratio] = RATIO.exec(cell) ?? [];
  return ratio === undefined ? [] : { ratio: Number(ratio), low: Number(low), high: Number(high) };
}

/** A bar from 1 to the median, and a line with two ticks from the lowest ratio to the highest. */
function bar({ label, ratio, low, high }, at) {
  const [y, end, one, left, right] = [52 + at * ROW, xOf(ratio), xOf(1), xOf(low), xOf(high)];
  const [fill, anchor, textX] =
    ratio <= 1 ? ['#1f6fb2', 'end', left - 6] : ['#c8551b', 'start', right + 6];
  const path = `M${left} ${y + 4}v8m0 -4H${right}m0 -4v8`;
  const range = low === high ? '' : `<path d="${path}" stroke="#111" fill="none"/>\n`;
  return `<text x="${LABELS_END}" y="${y + 12}" text-anchor="end">${escape(label)}</text>
<rect x="${Math.min(end, one)}" y="${y}" width="${Math.max(1, Math.abs(end - one))}" height="16" fill="${fill}"/>
${range}<text x="${textX}" y="${y + 12}" text-anchor="${anchor}">${ratio}</text>`;
}

function draw(title, rows) {
  const height = 60 + rows.length * ROW;
  const ticks = TICKS.map(
    (tick) => `<path d="M${xOf(tick)} 46V${height - 8}" stroke="${tick === 1 ? '#555' : '#ddd'}"/>
<text x="${xOf(tick)}" y="40" text-anchor="middle" fill="#555">${tick}</text>`,
  );
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" font-family="sans-serif" font-size="13">
<rect width="100%" height="100%" fill="#fff"/>
<text x="12" y="20" font-weight="bold">${escape(title)}. Left of 1, networkdb is better.</text>
${[...ticks, ...rows.map(bar)].join('\n')}
</svg>
`;
}

function chartsOf(page) {
  const found = readFileSync(page, 'utf8').matchAll(CHART_AND_TABLE);
  return [...found].map(([, title, path, table]) => [
    `${dirname(page)}/${path}`,
    draw(title, rowsOf(table)),
  ]);
}

/** Returns a line for each chart that no longer shows its table. */
export function staleCharts() {
  return PAGES.flatMap(chartsOf)
    .filter(([path, svg]) => !existsSync(path) || readFileSync(path, 'utf8') !== svg)
    .map(([path]) => `${path} is outdated: run npm run docs -- --charts`);
}

export function writeCharts() {
  for (const [path, svg] of PAGES.flatMap(chartsOf)) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, svg);
  }
}
