import type { Experiment, Plain } from '../../framework/experiment.ts';
import type { OnProgress } from '../../framework/progress.ts';
import type { CrashInput } from './crash.ts';
import { playCrash } from './crash.ts';
import type { DistressInput } from './distress.ts';
import { playDistress } from './distress.ts';
import { planLifeguard } from './plan.ts';
import { reportLifeguard } from './report.ts';

/** False alarms under slow members, and how fast a crash is seen: the Lifeguard paper's tables. */
export const lifeguard: Experiment = {
  name: 'lifeguard',
  summary: 'false alarms caused by slow members, and crash detection time',
  help: `  --grid G        quick (4 cells, one seed), every (27, three seeds) or full; default every:
                  about 90 minutes on one core; quick takes a few minutes
  --nodes N       members (default 128)
  --seeds N       seeds per cell
  --rows A,B      any of SWIM, LHA-Probe, LHA-Suspicion, Buddy, Lifeguard, Lifeguard-4
                  (crashes only), ours, ours-4, ours-2
  --still A,B     stall lengths in ms, overriding the grid
  --run A,B       time between stalls in ms
  --distressed A,B  numbers of slow members
  --seconds S     duration of each run with slow members (default 120)
  --read MS       time a slow member needs per queued packet (default 0.1)
  --crashes N     crashes to time per row and size (default 100; 0 for none)
  --sizes A,B     cluster sizes for the crash runs (default 8,32 and --nodes)
`,
  options: {
    grid: { type: 'string' },
    nodes: { type: 'string' },
    seeds: { type: 'string' },
    rows: { type: 'string' },
    still: { type: 'string' },
    run: { type: 'string' },
    distressed: { type: 'string' },
    seconds: { type: 'string' },
    read: { type: 'string' },
    crashes: { type: 'string' },
    sizes: { type: 'string' },
  },
  plan: planLifeguard,
  async play(input: Plain, onProgress?: OnProgress): Promise<Plain> {
    const run = input as CrashInput | DistressInput;
    return run.kind === 'crash' ? playCrash(run, onProgress) : playDistress(run, onProgress);
  },
  report: reportLifeguard,
};
