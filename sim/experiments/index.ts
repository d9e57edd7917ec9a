import type { Board } from '../framework/experiment.ts';
import { delivery } from './delivery/index.ts';
import { forecast } from './forecast/index.ts';
import { lifeguard } from './lifeguard/index.ts';
import { rapid } from './rapid/index.ts';

/** All boards, in the order of the help. */
export const BOARDS: readonly Board[] = [lifeguard, rapid, delivery, forecast];
