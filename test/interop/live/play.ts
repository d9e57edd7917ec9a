import type { Outcome } from '../suite/row.ts';
import { createMachines } from '../../../testkit/system/namespaces.ts';
import type { UndoList } from '../system/undo.ts';
import { countLate, findTrouble } from './judge.ts';
import type { Row } from './matrix.ts';
import { InteropCluster } from './cluster.ts';

const SHOWN = 6;

/** Runs one row of the matrix, then kills its processes. */
export async function playLive(row: Row, program: string, undo: UndoList): Promise<Outcome> {
  const { build, mode, scenario, acting } = row;
  const context = { defer: (step: () => void | Promise<void>): void => undo.add(step) };
  let note = '';
  const problems: string[] = [];
  try {
    const machines =
      scenario.machines === undefined ? null : createMachines(context, scenario.machines);
    const cluster = new InteropCluster({ build, mode, program, machines });
    undo.add(() => cluster.end());
    try {
      note = (await scenario.run(cluster, acting)) ?? '';
      const late = await countLate(cluster);
      if (late > 0) note += `${note === '' ? '' : ', '}${late} probes late`;
    } catch (error) {
      problems.push(String(error));
    }
    const trouble = await findTrouble(cluster, scenario.allowed ?? {});
    problems.push(...trouble.slice(0, SHOWN));
  } catch (error) {
    problems.push(String(error));
  }
  for (const error of await undo.run()) problems.push(`cleanup: ${error.message}`);
  return { failure: problems.length === 0 ? null : problems.join('\n'), note, seen: [] };
}
