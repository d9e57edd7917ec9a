import type { Below, Step } from '../run/script.ts';
import type { Plan, Settings } from '../run/settings.ts';
import type { Traits } from './traits.ts';

/*
 * The plan of a run in which members write batches while faults strike. Each step begins some batches, and then does
 * one thing while they are on their way. The steps take far less than the ten minutes for which a batch stays whole.
 */

/** What a step does. Those that are listed twice come up more often. */
export const EVENTS = [
  'nothing',
  'kill',
  'kill',
  'blackout',
  'stop',
  'leave',
  'join',
  'partition',
  'heal',
  'freeze',
  'clock',
  'revoke',
  'revoke',
] as const;

export type Event = (typeof EVENTS)[number];

const STEPS = 10;
const OUTLASTS_EVERY = 15;

/** The drawn loss is up to a quarter. At that rate members fail by chance, and few flushes are confirmed. */
const LOSS_SHARE = 0.3;

/** Turns the settings of a seed into the plan of such a run. A step's `other` is the index of its event. */
export function batchesPlanOf(drawn: Settings, below: Below): Plan {
  const batches: Traits = {
    hasFiles: below(2) === 0,
    hasKeepers: below(4) === 0,
    hasFullMember: below(5) === 0,
    hasWrongClocks: below(4) === 0,
    evictsTombstones: below(2) === 0,
    outlastsRecords: drawn.seed % OUTLASTS_EVERY === 0,
  };
  const steps = Array.from({ length: STEPS }, (_, id): Step => {
    const [node, other, key] = [below(12), below(EVENTS.length), below(1 << 16)];
    return { id, kind: 'idle', node, other, key, ms: below(3) === 0 ? below(8_000) : below(500) };
  });
  const own = { batches, isPrompt: false, faults: ['idle'], nodes: 3 + below(2) } as const;
  return { settings: { ...drawn, ...own, lossRate: LOSS_SHARE * drawn.lossRate }, steps };
}
