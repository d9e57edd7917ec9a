import { FAULT_NEEDS, faultScenarios } from '../faults/scenarios.ts';
import type { GoProgram } from '../live/builds.ts';
import { SERF } from '../live/builds.ts';
import type { Row } from '../live/matrix.ts';
import { allRows as allLive, quickRows as quickLive, titleOf } from '../live/matrix.ts';
import { playLive } from '../live/play.ts';
import { NOISE_ROW } from '../noise/row.ts';
import { serfScenarios } from '../serf/scenarios.ts';
import { swarmScenarios } from '../swarm/scenarios.ts';
import { playScenario } from '../system/play.ts';
import type { Scenario } from '../system/scenario.ts';
import type { Options } from './options.ts';
import type { Company, RowFamily, SuiteRow } from './row.ts';
import { FAMILIES } from './row.ts';
import { PINNED, SAMPLE } from './sample.ts';

/*
 * All rows: Go members, Serf agents, Docker daemons, network faults, and another implementation of Noise.
 */

interface Others {
  readonly family: RowFamily;
  readonly scenarios: readonly Scenario[];
  readonly company: Company;
  /** The peer programs to build. Null stands for the installed program. */
  readonly builds: readonly (GoProgram | null)[];
}

const OTHERS: readonly Others[] = [
  { family: 'serf', scenarios: serfScenarios, company: 'waits', builds: [null, SERF] },
  { family: 'swarm', scenarios: swarmScenarios, company: 'works', builds: [null] },
  { family: 'faults', scenarios: faultScenarios, company: 'waits', builds: [null] },
];

export function allRows(): SuiteRow[] {
  const others = OTHERS.flatMap((list) =>
    list.scenarios.flatMap((scenario) => rowsOf(list, scenario)),
  );
  return [...allLive().map(liveRow), ...others, NOISE_ROW];
}

/** Returns each scenario once, rotating through builds, modes and roles, with families interleaved. */
export function quickRows(): SuiteRow[] {
  const others = OTHERS.flatMap((list) =>
    list.scenarios.map((scenario, at) => {
      const rows = rowsOf(list, scenario);
      return rows[at % rows.length] as SuiteRow;
    }),
  );
  return inTurn([...quickLive().map(liveRow), ...others, NOISE_ROW]);
}

/** @throws Error if one of the rows no longer exists */
function rowsTitled(titles: readonly string[]): SuiteRow[] {
  const rows = new Map(allRows().map((row) => [row.title, row]));
  return inTurn(
    titles.map((title) => {
      const row = rows.get(title);
      if (row === undefined) throw new Error(`sample.ts names an unknown row: ${title}`);
      return row;
    }),
  );
}

/** Returns what a release adds to the sample. */
function restRows(): SuiteRow[] {
  const titles = new Set([...quickRows().map(({ title }) => title), ...PINNED]);
  return rowsTitled([...titles].filter((title) => !SAMPLE.includes(title)));
}

function rowsFor({ isSample, isRest, isQuick }: Options): SuiteRow[] {
  if (isSample) return rowsTitled(SAMPLE);
  if (isRest) return restRows();
  return isQuick ? quickRows() : allRows();
}

/** Returns the rows that the options select. */
export function chooseRows(options: Options): SuiteRow[] {
  const { only, skip } = options;
  return rowsFor(options).filter(({ title }) => {
    return only.every((word) => title.includes(word)) && !skip.some((word) => title.includes(word));
  });
}

/** Interleaves the families and puts exclusive rows last. */
export function inTurn(rows: readonly SuiteRow[]): SuiteRow[] {
  const ofFamily = FAMILIES.map((family) => rows.filter((row) => row.family === family));
  const longest = Math.max(0, ...ofFamily.map(({ length }) => length));
  const mixed = Array.from({ length: longest }, (_, at) => ofFamily.map((list) => list[at]))
    .flat()
    .filter((row) => row !== undefined);
  const isAlone = ({ company }: SuiteRow): boolean => company === 'alone';
  return [...mixed.filter((row) => !isAlone(row)), ...mixed.filter(isAlone)];
}

function liveRow(row: Row): SuiteRow {
  const { build, scenario } = row;
  return {
    title: titleOf(row),
    family: scenario.machines === undefined ? build.family : 'faults',
    build,
    needs: ['go', ...(scenario.machines === undefined ? [] : FAULT_NEEDS)],
    company: scenario.company ?? 'waits',
    play: (program, undo) => playLive(row, program, undo),
  };
}

/** A scenario with each build in each mode. */
function rowsOf({ family, company, builds }: Others, scenario: Scenario): SuiteRow[] {
  const { peer, name, needs, modes = [''] } = scenario;
  return builds.flatMap((build) =>
    modes.map((mode) => ({
      title: [...new Set([family, build?.name ?? peer, name, mode])].filter(Boolean).join(' | '),
      family,
      build,
      needs: build === null ? needs : ['go'],
      company,
      play: (program, undo) => playScenario(scenario, mode, undo, program),
    })),
  );
}
