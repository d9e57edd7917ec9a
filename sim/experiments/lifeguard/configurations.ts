import type { MemberlistOptions } from '../../../src/memberlist/index.ts';

/**
 * The rows of the paper's table, as option sets for our implementation. One of our features has no option: a member
 * reads pending input before it suspects anyone. It cannot help a member whose messages are held back.
 */

/** A row: how the members are configured, and what the paper counted for it. */
export interface Configuration {
  readonly name: string;
  readonly options: MemberlistOptions;
  /** Used only for crash timing. It matches current Go, which has no row in the paper. */
  readonly isForCrashes: boolean;
  /** False alarms in the paper, raised by any member and by healthy members only; null where it has no such row. */
  readonly paper: { readonly all: number; readonly healthy: number } | null;
}

interface Parts {
  /** The paper's alpha. */
  readonly alpha: number;
  readonly healthAwareProbe: boolean;
  readonly healthAwareSuspicion: boolean;
  readonly buddySystem: boolean;
  readonly loopHealth: boolean;
  readonly secondChance: boolean;
  /** Gossip is sent immediately. Otherwise it waits for the next tick, as in Go. */
  readonly promptNews: boolean;
}

/** Lifeguard plus our additions, with the given alpha. */
function ours(alpha: number): MemberlistOptions {
  const on = { healthAwareProbe: true, healthAwareSuspicion: true, buddySystem: true };
  return optionsOf({ alpha, ...on, loopHealth: true, secondChance: true, promptNews: true });
}

const SWIM: Parts = {
  alpha: 5,
  healthAwareProbe: false,
  healthAwareSuspicion: false,
  buddySystem: false,
  loopHealth: false,
  secondChance: false,
  promptNews: false,
};
const LIFEGUARD: Parts = {
  ...SWIM,
  healthAwareProbe: true,
  healthAwareSuspicion: true,
  buddySystem: true,
};

/** The paper's counts for SWIM, the baseline for all percentages. */
export const PAPER_SWIM = { all: 339_002, healthy: 1_326 } as const;

/** Every row, in the paper's order, ours last. */
export const CONFIGURATIONS: readonly Configuration[] = [
  row('SWIM', optionsOf(SWIM), PAPER_SWIM),
  row('LHA-Probe', optionsOf({ ...SWIM, healthAwareProbe: true }), { all: 229_574, healthy: 436 }),
  row('LHA-Suspicion', optionsOf({ ...SWIM, healthAwareSuspicion: true }), {
    all: 10_174,
    healthy: 89,
  }),
  row('Buddy', optionsOf({ ...SWIM, buddySystem: true }), { all: 318_935, healthy: 591 }),
  row('Lifeguard', optionsOf(LIFEGUARD), { all: 5_193, healthy: 25 }),
  { ...row('Lifeguard-4', optionsOf({ ...LIFEGUARD, alpha: 4 }), null), isForCrashes: true },
  row('ours', ours(5), null),
  row('ours-4', ours(4), null),
  row('ours-2', ours(2), null),
];

/** Looks up a row by name. */
export function configurationOf(name: string): Configuration {
  const found = CONFIGURATIONS.find((each) => each.name === name);
  if (found === undefined) throw new Error(`unknown configuration ${name}`);
  return found;
}

function row(
  name: string,
  options: MemberlistOptions,
  paper: Configuration['paper'],
): Configuration {
  return { name, options, isForCrashes: false, paper };
}

function optionsOf(parts: Parts): MemberlistOptions {
  return {
    awareness: { maxMult: parts.healthAwareProbe ? 8 : 1, loopHealth: parts.loopHealth },
    probe: { nacks: parts.healthAwareProbe },
    suspicion: {
      mult: parts.alpha,
      maxTimeoutMult: parts.healthAwareSuspicion ? 6 : 1,
      buddySystem: parts.buddySystem,
      secondChance: parts.secondChance,
    },
    gossip: { prompt: parts.promptNews },
  };
}
