import type { ServiceInstance } from '../../survey/index.ts';
import { answeredOf, groupBy, instancesOf, isFaulty, queryNotes } from '../../survey/index.ts';
import type { Column } from '../columns.ts';
import type { Command } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { printRows, tellNotes } from '../output.ts';

/** `networkdb services`: the instances in `networkdb/registry`, and why one is left out. */
export const services: Command = {
  summary: 'lists the instances of each service, and why one is left out',
  details: 'The exit code is 1 if a service has no listed instance.',
  run: async (context) => {
    const survey = await context.clusterView.survey(
      'each lists only the instances that it reaches',
    );
    tellNotes(context.terminal, queryNotes(survey.members));
    if (answeredOf(survey).length === 0)
      throw new Failure(EXIT.noAnswer, 'no member answers queries');
    const rows = instancesOf(survey);
    const ifNone = 'no service is registered';
    await printRows(context, { name: 'instances', columns: COLUMNS, ifNone }, rows);
    const byService = groupBy(rows, ({ network, service }) => JSON.stringify([network, service]));
    const areServed = [...byService.values()].every((all) => all.some(isListed));
    return areServed ? EXIT.fine : EXIT.problem;
  },
};

function isListed({ state }: ServiceInstance): boolean {
  return state === 'listed';
}

const COLUMNS: readonly Column<ServiceInstance>[] = [
  { title: 'NETWORK', cell: ({ network }) => network },
  { title: 'SERVICE', cell: ({ service }) => service },
  { title: 'MEMBER', cell: ({ member }) => member },
  { title: 'STATE', cell: ({ state }) => state, isBad: isFaulty },
  { title: 'VALUE', cell: ({ value }) => value },
];
