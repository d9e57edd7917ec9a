import { printable } from '../../../runtime/index.ts';
import type { ServiceInstance, SurveyedService } from '../../survey/index.ts';
import {
  answeredOf,
  counted,
  failingOpenNotes,
  isFaulty,
  named,
  queryNotes,
  servicesOf,
} from '../../survey/index.ts';
import type { Column } from '../columns.ts';
import type { Command } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { withWholeValues } from '../instance-values.ts';
import { printJson, printRows, tellNotes } from '../output.ts';

/** `networkdb services`: the instances in `networkdb/registry`, and why one is left out. */
export const services: Command = {
  summary: 'lists the instances of each service, and why one is left out',
  words: '[SERVICE]',
  wordCount: [0, 1],
  details:
    'SERVICE is a name, or NETWORK/NAME. The exit code is 1 if it has no listed instance.\nWithout it, the exit code is 1 if that is so for a service that members read or register.\nThe table cuts long values. With --json, a value is whole, or null with isValueMissing.',
  run: async (context) => {
    const { clusterView, options, terminal } = context;
    const [wanted] = options.words;
    const survey = await clusterView.survey('each lists only the instances that it reaches');
    tellNotes(terminal, queryNotes(survey.members));
    if (answeredOf(survey).length === 0)
      throw new Failure(EXIT.noAnswer, 'no member answers queries');
    const all = servicesOf(survey);
    const chosen = wanted === undefined ? all : servicesNamed(all, wanted);
    const rows = chosen.flatMap((one) => one.rows);
    if (options.isJson) {
      const instances = await withWholeValues(await context.session(), survey, rows);
      await printJson(context, { instances, services: chosen.map(summaryOf) });
    } else if (rows.length > 0 || (wanted === undefined && all.length === 0)) {
      const ifNone = 'no service is registered';
      await printRows(context, { name: 'instances', columns: COLUMNS, ifNone }, rows);
    }
    tellNotes(terminal, [...chosen.flatMap(unseenNote), ...failingOpenNotes(chosen)]);
    if (wanted === undefined) return all.some(({ isDown }) => isDown) ? EXIT.problem : EXIT.fine;

    const empty = chosen.filter(({ listed }) => listed === 0);
    if (chosen.length > 0 && empty.length === 0) return EXIT.fine;
    const others =
      chosen.length === 0 && all.length > 0 ? `; the members know ${namesOf(all)}` : '';
    terminal.tell(
      printable(`${namesOf(empty) || JSON.stringify(wanted)} has no listed instance${others}`),
    );
    return EXIT.problem;
  },
};

/** A service's own name may have a slash, so it is tried first. */
function servicesNamed(all: readonly SurveyedService[], wanted: string): SurveyedService[] {
  const found = all.filter(({ service }) => service === wanted);
  return found.length > 0 ? found : all.filter(({ name }) => name === wanted);
}

function namesOf(some: readonly SurveyedService[]): string {
  return named(some.map(({ name }) => name));
}

function summaryOf({ network, service, listed, readers, failingOpen }: SurveyedService): object {
  return { network, service, listed, readers, failsOpen: failingOpen.length > 0 };
}

function unseenNote({ name, unseen }: SurveyedService): string[] {
  if (unseen === 0) return [];
  return [
    `${name} has ${counted(unseen, 'listed instance')} on members that do not answer this machine`,
  ];
}

const COLUMNS: readonly Column<ServiceInstance>[] = [
  { title: 'NETWORK', cell: ({ network }) => network },
  { title: 'SERVICE', cell: ({ service }) => service },
  { title: 'MEMBER', cell: ({ member }) => member },
  { title: 'STATE', cell: ({ state }) => state, isBad: isFaulty },
  { title: 'VALUE', cell: ({ value }) => value },
];
