import type { LoadRun } from './workloads.ts';
import { playWorkload } from './workloads.ts';

/* Runs a workload once on several systems, and prints the figures of each. The argument is a `LoadRun` as JSON. */

const figures = await playWorkload(JSON.parse(process.argv[2] ?? '') as LoadRun);
process.stdout.write(`${JSON.stringify({ figures })}\n`, () => process.exit());
