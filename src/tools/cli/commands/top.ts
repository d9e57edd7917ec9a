import type { Survey, Surveyed } from '../../survey/index.ts';
import { entriesOf, isAiling, pauseAfter, ratesOf } from '../../survey/index.ts';
import type { Command } from '../command.ts';
import { EXIT } from '../failure.ts';
import { printJson } from '../output.ts';
import type { Column } from '../columns.ts';
import { tableText } from '../columns.ts';
import { retryThroughRestart } from '../retry.ts';

/** `networkdb top`: totals and the busiest members, refreshed as often as the page. Prints once in a pipe. */
export const top: Command = {
  summary: 'shows totals and the busiest members, live',
  run: async (context) => {
    const { options, clusterView, terminal } = context;
    const session = await context.session();
    const isLive = terminal.columns !== null && !options.isJson;
    let before = await clusterView.survey();
    for (;;) {
      await session.client.pause(isLive ? pauseAfter(before) : SAMPLE_MS);
      const look = (): Promise<Survey> => clusterView.survey();
      const survey = await (isLive ? retryThroughRestart(session.client, look) : look());
      const rows = describe(survey, before);
      before = survey;
      if (options.isJson) {
        await printJson(context, { members: rows });
      } else {
        const width = Math.min(terminal.columns ?? MAX_COLUMNS, MAX_COLUMNS);
        // Leave one line for the cursor.
        const lineCount = Math.min((terminal.rows ?? Infinity) - 1, MAX_LINES);
        const shown = rows.slice(0, lineCount - TOTAL_LINES - 1);
        const screen =
          totals(rows, survey) + tableText(COLUMNS, shown, { ...terminal, columns: width });
        await terminal.write(isLive ? `${CLEAR}${screen}` : screen);
      }
      if (isLive) continue;
      const isFine = survey.groups.length <= 1 && !survey.members.some(isAiling);
      return isFine ? EXIT.fine : EXIT.problem;
    }
  },
};

interface Row {
  readonly name: string;
  readonly state: Surveyed['state'];
  readonly isReplaced: boolean;
  readonly loopDelayMs: number | null;
  readonly entries: number | null;
  readonly packetsIn: number | null;
  readonly packetsOut: number | null;
  readonly kilobytes: number | null;
}

function describe({ members }: Survey, before: Survey): readonly Row[] {
  const former = new Map(before.members.map((member) => [member.name, member.status]));
  const rows = members.map(({ name, state, isReplaced, status }) => {
    const rates = ratesOf(status, former.get(name) ?? null);
    return {
      name,
      state,
      isReplaced,
      loopDelayMs: status?.loopDelayMs ?? null,
      entries: status && entriesOf(status),
      packetsIn: rates && Math.round(rates.packetsIn),
      packetsOut: rates && Math.round(rates.packetsOut),
      kilobytes: rates && Math.round((rates.bytesIn + rates.bytesOut) / 1024),
    };
  });
  const rank = (row: Row): number => (isAiling(row) ? Infinity : (row.kilobytes ?? -1));
  return rows.sort((a, b) => Math.sign(rank(b) - rank(a)) || (a.name < b.name ? -1 : 1));
}

function totals(rows: readonly Row[], { groups }: Survey): string {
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
  const split = groups.length > 1 ? `; SPLIT in ${groups.length} groups` : '';
  return `${rows.length} members: ${states.join(', ')}${split}\n${second}\n`;
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'STATE', cell: ({ state }) => state, isBad: isAiling },
  { title: 'LOOP MS', cell: ({ loopDelayMs }) => loopDelayMs, isNumber: true },
  { title: 'ENTRIES', cell: ({ entries }) => entries, isNumber: true },
  { title: 'IN/S', cell: ({ packetsIn }) => packetsIn, isNumber: true },
  { title: 'OUT/S', cell: ({ packetsOut }) => packetsOut, isNumber: true },
  { title: 'KB/S', cell: ({ kilobytes }) => kilobytes, isNumber: true },
];
const NOTHING_TOLD = 'no member reports its traffic: only members that run networkdb can';
/** Sampling interval when the output is a pipe or JSON. */
const SAMPLE_MS = 1_000;
const MAX_COLUMNS = 100;
const MAX_LINES = 30;
const TOTAL_LINES = 2;
/** Moves the cursor home and clears the screen. */
const CLEAR = '\u001b[H\u001b[J';
