import type { Pair } from '../../survey/index.ts';
import { chooseForPaths, faultOf, queryNotes, testable, tryPaths } from '../../survey/index.ts';
import type { Command } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { printJson, tellNotes, untestedNotes } from '../output.ts';
import type { Column } from '../columns.ts';
import { tableText } from '../columns.ts';

/** `networkdb reach`: which members reach each other, and how. */
export const reach: Command = {
  summary: 'tests pairs of members: UDP, TCP, round trip, largest packet',
  words: '[MEMBER ...]',
  wordCount: [0, 50],
  run: async (context) => {
    const { options, terminal } = context;
    const { client } = await context.session();
    const survey = await context.clusterView.survey();
    const { words } = options;
    const wanted = testable(survey).filter(({ name }) => words.includes(name));
    const unknown = words.find((word) => !wanted.some(({ name }) => name === word));
    if (unknown !== undefined) {
      throw new Failure(EXIT.problem, `there is no member ${JSON.stringify(unknown)}`);
    }
    const chosen = words.length > 0 ? wanted : chooseForPaths(survey);
    tellNotes(terminal, [
      ...queryNotes(chosen),
      ...(words.length > 0 ? [] : untestedNotes(survey)),
    ]);
    if (chosen.every(({ status }) => status === null)) throw new Failure(EXIT.noAnswer, NO_ANSWERS);
    const pairs = await tryPaths(client, chosen);
    const rows = pairs
      .map(describe)
      .sort((a, b) => Number(a.fault === null) - Number(b.fault === null));
    const faults = rows.filter(({ fault }) => fault !== null).length;
    if (options.isJson) {
      await printJson(context, { pairs: rows });
    } else {
      const shown = rows.slice(0, Math.max(faults, MOST_FINE_ROWS));
      if (shown.length > 0) await terminal.write(tableText(COLUMNS, shown, terminal));
      const more =
        rows.length > shown.length
          ? `; ${rows.length - shown.length} healthy pairs are not shown`
          : '';
      await terminal.write(
        `${rows.length} pairs of ${chosen.length} members, ${faults} with a fault${more}\n`,
      );
    }
    return faults === 0 ? EXIT.fine : EXIT.problem;
  },
};

interface Row {
  readonly members: readonly [string, string];
  readonly fault: string | null;
  readonly udp: boolean;
  readonly tcp: 'both ways' | 'one way' | 'no';
  readonly roundTripMs: number | null;
  readonly packetBytes: number | null;
}

function describe(pair: Pair): Row {
  const { a, b, fromA, fromB } = pair;
  const trials = [fromA, fromB].filter((trial) => trial !== null);
  const times = trials.flatMap(({ udpMs }) => udpMs ?? []);
  const sizes = trials.flatMap(({ packetBytes }) => packetBytes ?? []);
  const ways = trials.filter(({ hasTcp }) => hasTcp).length;
  return {
    members: [a, b],
    fault: faultOf(pair),
    udp: times.length > 0,
    tcp: ways === 0 ? 'no' : ways === trials.length ? 'both ways' : 'one way',
    roundTripMs: times.length === 0 ? null : Math.round(Math.min(...times) * 10) / 10,
    packetBytes: sizes.length === 0 ? null : Math.min(...sizes),
  };
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'MEMBER', cell: ({ members }) => members[0] },
  { title: 'MEMBER', cell: ({ members }) => members[1] },
  { title: 'UDP', cell: ({ udp }) => (udp ? 'yes' : 'no'), isBad: ({ udp }) => !udp },
  { title: 'TCP', cell: ({ tcp }) => tcp, isBad: ({ tcp }) => tcp !== 'both ways' },
  { title: 'RTT MS', cell: ({ roundTripMs }) => roundTripMs, isNumber: true },
  { title: 'PACKET', cell: ({ packetBytes }) => packetBytes, isNumber: true },
  { title: 'FAULT', cell: ({ fault }) => fault, isBad: () => true },
];

const NO_ANSWERS =
  'no member can test its connections: Go members do not support it, and in an unencrypted cluster only members on this machine accept the request';
/** Healthy pairs are shown only until the table has this many rows. */
const MOST_FINE_ROWS = 20;
