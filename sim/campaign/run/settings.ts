import type { WireName } from '../../../src/cluster/index.ts';
import type { Profile } from '../../../src/memberlist/index.ts';
import type { NetworkDBOptions, TableRoute } from '../../../src/networkdb/index.ts';
import type { Release } from '../../../testkit/released-program.ts';
import type { Traits } from '../batches/traits.ts';
import type { Size } from '../large/thresholds.ts';
import type { Liveness } from '../liveness/settings.ts';
import { FEATURES, ADDED_FEATURES } from '../service/caller.ts';
import type { Step } from './script.ts';

/* What a plan consists of. `plan.ts` draws one from a seed. */

/** What a run can be without: faults, situations and features. Each is drawn in half of the runs, unless `SHARES` in `plan.ts` lists it. */
export const FAULTS = [
  'loss',
  'jitter',
  'duplicates',
  'reorder',
  'mtu',
  'oneWay',
  'split',
  'clog',
  'dns',
  'pause',
  'crash',
  'return',
  'leave',
  'clockRate',
  'clockJump',
  'exit',
  'large',
  'rotate',
  'tight',
  'forge',
  'vanish',
  'deploy',
  'lone',
  'blackout',
  'idle',
  'date',
  'narrow',
  'slowUplink',
  'noLinks',
  'brokenPath',
  'file',
  'rekey',
  ...FEATURES,
  ...ADDED_FEATURES,
] as const;

/** One kind of fault. */
export type Fault = (typeof FAULTS)[number];

/** What the command line adds to a seed. */
export interface Variant {
  /** Whose code runs: today's, also that of the last release, or only the latter, held to today's promises. */
  readonly releases: Release | 'mixed';
  /** Whether every seed simulates a long-running cluster (`long-running/plan.ts`). */
  readonly isAllOld?: boolean;
  /** Whether every seed simulates a service with flags and sessions (`shop/plan.ts`). */
  readonly isAllShops?: boolean;
  /** Whether every seed is a large run. */
  readonly isAllLarge?: boolean;
  /** Whether every seed has several services, and tenants that come and go (`tenants/plan.ts`). */
  readonly isAllTenants?: boolean;
  /** Whether every seed ends whole clusters (`endings/plan.ts`). */
  readonly isAllEndings?: boolean;
  /** Whether every seed rolls services out under faults (`rollouts/plan.ts`). */
  readonly isAllRollouts?: boolean;
  /** Whether every seed takes clusters to their limits (`full/plan.ts`). */
  readonly isAllFull?: boolean;
  /** Whether every seed has pods on machines, which meet each fault of the manual (`machines/plan.ts`). */
  readonly isAllMachines?: boolean;
  /** Whether every seed changes its key again and again (`keys/plan.ts`). */
  readonly isAllKeys?: boolean;
  /** Whether every seed writes batches under faults (`batches/plan.ts`). */
  readonly isAllBatches?: boolean;
  /** Whether every seed is a liveness run. */
  readonly isLiveness?: boolean;
  /** Names of promises that are not checked. */
  readonly skip: readonly string[];
}

export const PLAIN: Variant = { releases: 'today', skip: [] };

/** Settings for a whole run. */
export interface Settings {
  readonly seed: number;
  readonly variant: Variant;
  readonly isPrompt: boolean;
  /** Whether the run is one of an old cluster (`long-running/plan.ts`). It uses only some of the other settings. */
  readonly isOld: boolean;
  /** Whether the run is one of several services on a machine (`host/plan.ts`). It uses hardly any of the other settings. */
  readonly isSharedHost: boolean;
  /** Whether the run only replaces and loses members (`turnover/plan.ts`). It uses only some of the other settings. */
  readonly isTurnover?: true;
  /** Whether the run ends whole clusters (`endings/plan.ts`). It uses few of the other settings. */
  readonly isEndings?: true;
  /** Whether the run rolls services out (`rollouts/plan.ts`). It uses few of the other settings. */
  readonly isRollouts?: true;
  /** Whether the run takes clusters to their limits (`full/plan.ts`). It uses few of the other settings. */
  readonly isFull?: true;
  /** Whether the run has pods on machines (`machines/plan.ts`). It uses few of the other settings. */
  readonly isMachines?: true;
  /** Whether the run changes its key again and again (`keys/plan.ts`). It uses few of the other settings. */
  readonly isKeys?: true;
  /** How the nodes and session stores are tuned, if the run is a shop (`shop/plan.ts`). It uses few of the other settings. */
  readonly shop?: { readonly options: NetworkDBOptions; readonly waitMs: number };
  /** The size of the table, if this is a large run (`large/plan.ts`). It uses few of the other settings. */
  readonly large?: Omit<Size, 'members'>;
  /** How many tenants there are at the start, if the run has any (`tenants/plan.ts`). It uses few of the other settings. */
  readonly tenants?: number;
  /** What sets the cluster apart, if the run writes batches (`batches/plan.ts`). It uses few of the other settings. */
  readonly batches?: Traits;
  /** Who stays sick after the steps, if this is a liveness run (`liveness/plan.ts`). */
  readonly liveness?: Liveness;
  readonly faults: readonly Fault[];
  readonly nodes: number;
  readonly networks: number;
  readonly tables: number;
  readonly keys: number;
  readonly wire: WireName;
  readonly profile: Profile;
  readonly isEncrypted: boolean;
  readonly label: string;
  readonly compression: boolean | null;
  readonly lossRate: number;
  readonly duplicateRate: number;
  readonly reorderRate: number;
  readonly jitterMs: number;
  readonly latencyMs: number;
  /** Datagrams above this many bytes vanish on half of the links. */
  readonly mtu: number;
  readonly pushPullMs: number;
  readonly bulkSyncMs: number;
  readonly bootstrapMs: number;
  readonly retransmitMult: number;
  /** The options of that name. */
  readonly route: TableRoute;
  readonly batchMs: number | null;
  readonly reapEntryMs: number;
  /** Nodes find each other by a name, not by addresses. */
  readonly usesNames: boolean;
  /** Nodes keep their peers on disk. */
  readonly hasDisk: boolean;
  /** Nodes keep their keys on disk. */
  readonly hasKeyFile: boolean;
  /** Whether all nodes are on all networks before the steps begin. */
  readonly isJoinedAtStart: boolean;
  /** Whether the run checks that all tombstones are eventually reaped. */
  readonly isForgetting: boolean;
}

/** A whole run. */
export interface Plan {
  readonly settings: Settings;
  readonly steps: readonly Step[];
}
