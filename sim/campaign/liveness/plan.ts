import type { Below } from '../run/script.ts';
import { CALM_KINDS } from '../run/script.ts';
import type { Fault, Plan, Settings } from '../run/settings.ts';
import type { Liveness, Sickness, Stalls } from './settings.ts';

/* The plan of a liveness run: the first steps of an ordinary plan, and who stays sick after them. */

/** Left out of liveness runs: tiny limits, which void the bounds, features that send all the time, and long waits. */
export const NOT_IN_LIVENESS: readonly Fault[] = [
  'tight',
  'forge',
  'limits',
  'flood',
  'drop',
  'idle',
];

const MAX_STEPS = 25;
const MAX_NODES = 10;

const BUSY: readonly Stalls[] = [
  { forMs: 150, everyMs: 800 },
  { forMs: 250, everyMs: 1_000 },
  { forMs: 400, everyMs: 600 },
  { forMs: 130, everyMs: 130 },
];

/** Turns the settings of a seed into those of a liveness run. */
export function withLiveness(settings: Settings, below: Below): Settings {
  const nodes = Math.min(settings.nodes + below(2), MAX_NODES);
  const sick = below(2) === 0 ? 1 : 1 + below(nodes - 1);
  const liveness: Liveness = {
    core: nodes - sick,
    busy: below(2) === 0 ? oneOf(BUSY, below) : null,
    sick: Array.from({ length: sick }, () => sicknessOf(below)),
    isEarly: below(3) === 0,
    joinsAfter: below(20),
    rotatesAfter: below(20),
  };
  const profile = below(10) === 0 ? 'wan' : settings.profile;
  return { ...settings, nodes, profile, isEncrypted: true, liveness };
}

/** Keeps the first steps of a plan, without those of `CALM_KINDS`, which need a cluster without faults. */
export function shortened({ settings, steps }: Plan): Plan {
  const first = steps.filter(({ kind }) => !CALM_KINDS.includes(kind)).slice(0, MAX_STEPS);
  return { settings, steps: first.map((step, id) => ({ ...step, id })) };
}

function sicknessOf(below: Below): Sickness {
  const kind = oneOf(
    ['frozen', 'vanished', 'stuttering', 'crash loop', 'cut one way', 'killed', 'resetting proxy'],
    below,
  );
  switch (kind) {
    case 'frozen':
    case 'vanished':
      return { kind };
    case 'killed':
      return { kind, addressGoesAfterMs: oneOf([0, 20, 200], below) };
    case 'resetting proxy': {
      const turnMs = oneOf([0, 80, 350], below);
      return { kind, downMs: oneOf([10, 300, 1_500], below), turnMs };
    }
    case 'stuttering': {
      const forMs = oneOf([400, 900, 3_000, 8_000], below);
      return { kind, forMs, everyMs: forMs + oneOf([0, 20, 100, 1_000], below) };
    }
    case 'crash loop':
      return {
        kind,
        upMs: oneOf([10, 100, 1_000, 3_000], below),
        downMs: oneOf([300, 1_000, 2_000], below),
        keeps: oneOf(['address', 'address', 'address and name', 'nothing'], below),
      };
    case 'cut one way':
      return {
        kind,
        direction: oneOf(['inbound', 'outbound'], below),
        mode: oneOf(['all', 'all', 'packets', 'streams'], below),
        isOnePath: below(3) === 0,
      };
  }
}

function oneOf<const T>(items: readonly T[], below: Below): T {
  return items[below(items.length)] as T;
}
