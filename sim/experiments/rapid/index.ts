import type { Experiment, Plain, Task } from '../../framework/experiment.ts';
import type { CommandValues } from '../../../testkit/report/command.ts';
import { numberOf, numbersOf, UsageError } from '../../../testkit/report/command.ts';
import type { OnProgress } from '../../framework/progress.ts';
import type { FaultInput, FaultKind } from './faults.ts';
import { playFault } from './faults.ts';
import { reportRapid } from './report.ts';
import type { StartupInput } from './startup.ts';
import { playStartup } from './startup.ts';

/** The Rapid paper's experiments: mass startup and three faults. */
export const rapid: Experiment = {
  name: 'rapid',
  summary: 'mass startup, and members that crash, stop receiving or lose most packets',
  help: `  --nodes A,B     cluster sizes for the startup runs (default 200)
  --fault-nodes N  cluster size for the fault runs (default: the first of --nodes)
  --faulty N      members that are deaf or lossy (default: 1 %); crash runs kill ten, or at most a quarter
  --faults A,B    any of crash, deaf, lossyOut, lossyIn (default all; none skips them)
  --rules A,B     ours, go (our improvements off), or ours,go (default)
  --seconds S     duration of the deaf and lossy faults (default 900)
  --join-seeds N  members that the others join through (default 3)
  --seeds N       random seeds per scenario; Go's rules use only the first (default 3)
`,
  options: {
    nodes: { type: 'string' },
    'fault-nodes': { type: 'string' },
    faulty: { type: 'string' },
    faults: { type: 'string' },
    rules: { type: 'string' },
    seconds: { type: 'string' },
    'join-seeds': { type: 'string' },
    seeds: { type: 'string' },
  },
  plan: planRapid,
  async play(input: Plain, onProgress?: OnProgress): Promise<Plain> {
    const run = input as FaultInput | StartupInput;
    return run.kind === 'fault' ? playFault(run, onProgress) : playStartup(run, onProgress);
  },
  report: reportRapid,
};

const FAULTS: readonly FaultKind[] = ['crash', 'deaf', 'lossyOut', 'lossyIn'];
const CRASH_MS = 60_000;

function planRapid(values: CommandValues, seed: number): Task[] {
  const sizes = numbersOf(values, 'nodes', [200], { min: 4, max: 20_000 });
  const seeds = numberOf(values, 'seeds', 3, { min: 1, max: 1_000 });
  const most = Math.min(100, ...sizes);
  const joinSeeds = numberOf(values, 'join-seeds', 3, { min: 1, max: most });
  const tasks: Task[] = [];
  for (const nodes of sizes) {
    for (let at = 0; at < seeds; at += 1) {
      const input: StartupInput = { kind: 'startup', nodes, seeds: joinSeeds, seed: seed + at };
      const title = `startup of ${nodes} members, seed ${seed + at}`;
      tasks.push({ title, cost: (nodes / 100) ** 2, input });
    }
  }
  const nodes = numberOf(values, 'fault-nodes', sizes[0] ?? 200, { min: 4, max: 20_000 });
  const few = Math.max(1, Math.round(nodes / 100));
  const faulty = numberOf(values, 'faulty', few, { min: 1, max: Math.floor(nodes / 2) });
  const forMs = 1000 * numberOf(values, 'seconds', 900, { min: 1, max: 86_400 });
  const rules = rulesOf(values);
  const faults = faultsOf(values);
  const idle = ['fault-nodes', 'faulty', 'seconds', 'rules'].find(
    (name) => values[name] !== undefined,
  );
  if (faults.length === 0 && idle !== undefined) {
    throw new UsageError(`--${idle} has no effect with --faults none`);
  }
  for (const fault of faults) {
    const isCrash = fault === 'crash';
    const common = {
      ...({ kind: 'fault', fault, nodes } as const),
      faulty: isCrash ? Math.min(10, Math.floor(nodes / 4)) : faulty,
      forMs: isCrash ? CRASH_MS : forMs,
    };
    const cost = ((nodes / 100) * common.forMs) / 12_000;
    for (const each of rules) {
      for (let at = 0; at < (each === 'go' ? 1 : seeds); at += 1) {
        const input: FaultInput = { ...common, rules: each, seed: seed + at };
        const title = `${fault} among ${nodes}, rules: ${each}, seed ${seed + at}`;
        tasks.push({ title, cost, input });
      }
    }
  }
  return tasks;
}

function rulesOf(values: CommandValues): readonly FaultInput['rules'][] {
  const asked = values['rules'];
  if (typeof asked !== 'string') return ['ours', 'go'];
  return asked.split(',').map((word) => {
    const rules = word.trim();
    if (rules === 'ours' || rules === 'go') return rules;
    throw new UsageError(`--rules takes ours, go or ours,go, not '${rules}'`);
  });
}

function faultsOf(values: CommandValues): readonly FaultKind[] {
  const asked = values['faults'];
  if (typeof asked !== 'string') return FAULTS;
  if (asked === 'none') return [];
  return asked.split(',').map((word) => {
    const found = FAULTS.find((each) => each === word.trim());
    if (found === undefined) {
      throw new UsageError(
        `--faults takes one or more of ${FAULTS.join(', ')}, or none, not '${word.trim()}'`,
      );
    }
    return found;
  });
}
