import type { Experiment } from '../framework/experiment.ts';
import { delivery } from './delivery/index.ts';
import { forecast } from './forecast/index.ts';
import { lifeguard } from './lifeguard/index.ts';

/** All experiments, in the order of the help. */
export const EXPERIMENTS: readonly Experiment[] = [lifeguard, delivery, forecast];
