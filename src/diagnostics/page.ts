import { duration, printable } from '../runtime/index.ts';
import type { ClusterReport } from './report.ts';

/*
 * The page is plain HTML that reloads every two seconds. Scripts are disabled, so data published by
 * a member cannot run as code.
 */

/** The whole page. */
export function pageOf(report: ClusterReport): string {
  const { node, states, healthScore, members, tables, limits, timeline } = report;
  const counts = Object.entries(states).filter(([state, count]) => count > 0 || state === 'alive');
  const summary = [
    ...counts.map(([state, count]) => `${count} ${state}`),
    ...(healthScore === 0 ? [] : [`health score ${healthScore}: overloaded or badly connected`]),
  ];
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="refresh" content="2">
<title>${escaped(node)}: cluster</title>
<link rel="stylesheet" href="style.css">
</head>
<body>
<header><h1>${escaped(node)}</h1><p>${escaped(summary.join(' · '))}</p></header>
<main>
${section(
  'Members',
  ['name', 'address', 'state', 'suspected by'],
  members.map(({ name, address, state, suspectedBy }) => {
    const row = [name, address, state, suspectedBy.join(', ')];
    return { cells: row, isBad: state !== 'alive' };
  }),
)}
${section(
  'Tables',
  ['network', 'table', 'entries', 'members'],
  tables.map((row) => ({
    cells: [row.network, row.table, String(row.entries), String(row.members)],
  })),
)}
${section(
  'Limits nearly reached',
  ['limit', 'used', 'allowed'],
  limits.map(({ limit, used, allowed }) => ({
    cells: [limit, String(used), String(allowed)],
    isBad: used > NEARLY * allowed,
  })),
)}
${section(
  'What happened',
  ['when', 'event', 'what'],
  timeline.map(({ agoMs, kind, text }) => ({
    cells: [`${duration(agoMs)} ago`, kind, text],
    isBad: kind === 'fail' || kind === 'suspect' || kind.startsWith('WARN_'),
  })),
)}
</main>
</body>
</html>
`;
}

interface Row {
  readonly cells: readonly string[];
  readonly isBad?: boolean;
}

/** A heading with a table; nothing if there are no rows. */
function section(title: string, columns: readonly string[], rows: readonly Row[]): string {
  if (rows.length === 0) return '';
  const head = columns.map((column) => `<th>${column}</th>`).join('');
  const body = rows.map(({ cells, isBad }) => {
    const shown = cells.map((cell) => `<td>${escaped(cell)}</td>`).join('');
    return `<tr${isBad === true ? ' class="bad"' : ''}>${shown}</tr>`;
  });
  return `<section><h2>${title}</h2><table><thead><tr>${head}</tr></thead><tbody>
${body.join('\n')}
</tbody></table></section>`;
}

/** Escapes text for HTML. Names come from other members and are untrusted. */
function escaped(text: string): string {
  return printable(text).replace(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`);
}

/** A limit is highlighted when usage exceeds this fraction. */
const NEARLY = 0.9;

/** The style sheet of the page, for light and dark screens. */
export const STYLE = `:root { color-scheme: light dark; --line: #d8dde3; --dim: #5f6b78; --bad: #b42318; --page: #fff; }
@media (prefers-color-scheme: dark) {
  :root { --line: #343b44; --dim: #9aa6b2; --bad: #ff8a7a; --page: #14181d; }
}
body { margin: 0 auto; max-width: 72rem; padding: 1.5rem; background: var(--page); font: 15px/1.45 system-ui, sans-serif; }
header { display: flex; flex-wrap: wrap; align-items: baseline; gap: 0 1rem; }
h1 { margin: 0; font-size: 1.4rem; }
h2 { margin: 2rem 0 .4rem; font-size: 1rem; }
header p { margin: 0; color: var(--dim); }
section { overflow-x: auto; }
table { border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums; }
th { color: var(--dim); font-weight: 500; }
th, td { padding: .3rem .8rem .3rem 0; border-bottom: 1px solid var(--line); text-align: left; vertical-align: top; }
td { overflow-wrap: anywhere; }
.bad td { color: var(--bad); }
`;
