import type { AnswerLine } from '../../memberlist/index.ts';
import type { Command } from '../command.ts';
import { EXIT } from '../failure.ts';
import type { Surveyed } from '../survey.ts';
import { survey } from '../survey.ts';
import type { Column } from '../columns.ts';
import { tableText } from '../columns.ts';

/** `networkdb top`: totals and the busiest members, refreshed every two seconds. Prints once in a pipe. */
export const top: Command = {
  summary: 'shows totals and the busiest members, live',
  run: async ({ session: connect, options, terminal }) => {
    const session = await connect();
    const isLive = terminal.columns !== null && !options.isJson;
    let before = await survey(session);
    for (;;) {
      await session.client.pause(isLive ? EVERY_MS : SAMPLE_MS);
      const nodes = await session.client.members(session.seed);
      const surveyed = await survey({ ...session, nodes });
      const rows = describe(surveyed, before);
      before = surveyed;
      if (options.isJson) {
        await terminal.write(`${JSON.stringify({ members: rows }, null, 2)}\n`);
      } else {
        const width = Math.min(terminal.columns ?? MAX_COLUMNS, MAX_COLUMNS);
        // Leave one line for the cursor.
        const lineCount = Math.min((terminal.rows ?? Infinity) - 1, MAX_LINES);
        const shown = rows.slice(0, lineCount - TOTAL_LINES - 1);
        const screen = totals(rows) + tableText(COLUMNS, shown, { ...terminal, columns: width });
        await terminal.write(isLive ? `${CLEAR}${screen}` : screen);
      }
      if (!isLive) return rows.every(({ state }) => !isBad(state)) ? EXIT.fine : EXIT.problem;
    }
  },
};

interface Row {
  readonly name: string;
  readonly state: string;
  readonly loopDelayMs: number | null;
  readonly entries: number | null;
  readonly packetsIn: number | null;
  readonly packetsOut: number | null;
  readonly kilobytes: number | null;
}

function describe(surveyed: readonly Surveyed[], before: readonly Surveyed[]): readonly Row[] {
  const former = new Map(before.map((member) => [member.name, member.status]));
  const rows = surveyed.map(({ name, state, status, lines }) => {
    const earlier = former.get(name) ?? null;
    const perSecond = (counter: string): number | null => rateOf(status, earlier, counter);
    const networks = lines.filter(({ network }) => typeof network === 'string');
    const [bytesIn, bytesOut] = [perSecond('bytesIn'), perSecond('bytesOut')];
    return {
      name,
      state,
      loopDelayMs: status === null ? null : Number(status['loopDelayMs']),
      entries:
        status === null ? null : networks.reduce((sum, each) => sum + Number(each['entries']), 0),
      packetsIn: perSecond('packetsIn'),
      packetsOut: perSecond('packetsOut'),
      kilobytes:
        bytesIn === null || bytesOut === null ? null : Math.round((bytesIn + bytesOut) / 1024),
    };
  });
  const rank = ({ state, kilobytes }: Row): number => (isBad(state) ? Infinity : (kilobytes ?? -1));
  return rows.sort((a, b) => Math.sign(rank(b) - rank(a)) || (a.name < b.name ? -1 : 1));
}

/** Returns a counter's growth per second, measured by the member's own clock. */
function rateOf(
  status: AnswerLine | null,
  before: AnswerLine | null,
  counter: string,
): number | null {
  const valueOf = (line: AnswerLine | null): number => {
    return Number(((line?.['traffic'] ?? {}) as Readonly<Record<string, unknown>>)[counter]);
  };
  const elapsedMs = Number(status?.['uptimeMs']) - Number(before?.['uptimeMs']);
  const rate = (1_000 * (valueOf(status) - valueOf(before))) / elapsedMs;
  return Number.isFinite(rate) && rate >= 0 ? Math.round(rate) : null;
}

function totals(rows: readonly Row[]): string {
  const states = ['alive', 'suspect', 'dead', 'left'].flatMap((state) => {
    const count = rows.filter((row) => row.state === state).length;
    return count === 0 ? [] : [`${count} ${state}`];
  });
  const sum = (valueOf: (row: Row) => number | null): number =>
    rows.reduce((total, row) => total + (valueOf(row) ?? 0), 0);
  const most = Math.max(0, ...rows.map(({ entries }) => entries ?? 0));
  const sent = `${sum(({ packetsOut }) => packetsOut)} packets/s sent`;
  const moved = `${sum(({ kilobytes }) => kilobytes)} KB/s in and out`;
  const isTold = rows.some(({ kilobytes }) => kilobytes !== null);
  const second = isTold ? `${sent}, ${moved}; up to ${most} entries at a member` : NOTHING_TOLD;
  return `${rows.length} members: ${states.join(', ')}\n${second}\n`;
}

function isBad(state: string): boolean {
  return state === 'suspect' || state === 'dead';
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'STATE', cell: ({ state }) => state, isBad: ({ state }) => isBad(state) },
  { title: 'LOOP MS', cell: ({ loopDelayMs }) => loopDelayMs, isNumber: true },
  { title: 'ENTRIES', cell: ({ entries }) => entries, isNumber: true },
  { title: 'IN/S', cell: ({ packetsIn }) => packetsIn, isNumber: true },
  { title: 'OUT/S', cell: ({ packetsOut }) => packetsOut, isNumber: true },
  { title: 'KB/S', cell: ({ kilobytes }) => kilobytes, isNumber: true },
];
const NOTHING_TOLD = 'no member reports its traffic: only members that run networkdb can';
const EVERY_MS = 2_000;
/** Sampling interval when the output is a pipe or JSON. */
const SAMPLE_MS = 1_000;
const MAX_COLUMNS = 100;
const MAX_LINES = 30;
const TOTAL_LINES = 2;
/** Moves the cursor home and clears the screen. */
const CLEAR = '\u001b[H\u001b[J';
