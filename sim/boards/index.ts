import type { Board } from '../framework/board.ts';
import { convergence } from './convergence/index.ts';
import { delivery } from './delivery/index.ts';
import { forecast } from './forecast/index.ts';
import { keys } from './keys/index.ts';
import { lifeguard } from './lifeguard/index.ts';
import { partition } from './partition/index.ts';
import { quiet } from './quiet/index.ts';
import { rapid } from './rapid/index.ts';
import { repair } from './repair/index.ts';
import { starved } from './starved/index.ts';

/** All boards, in the order of the help. */
export const BOARDS: readonly Board[] = [
  lifeguard,
  rapid,
  delivery,
  convergence,
  partition,
  quiet,
  repair,
  starved,
  keys,
  forecast,
];
