/*
 * The JSON that the page reads. This file imports nothing, because the browser's code uses it too.
 */

/** A problem and its fix. */
export interface ViewFinding {
  readonly code: string;
  readonly problem: string;
  readonly fix: string;
}

/** One line that stands for `count` findings. */
export interface ViewFindingGroup extends ViewFinding {
  readonly count: number;
}

/** One row of the member list. Null marks what the member did not report. */
export interface ViewMember {
  readonly name: string;
  readonly state:
    | 'failed'
    | 'cut off'
    | 'unreachable'
    | 'suspect'
    | 'silent'
    | 'unwell'
    | 'replaced'
    | 'joining'
    | 'draining'
    | 'alive'
    | 'left';
  /** Its problems, its group in a split, its accusers, what it is joining, or the age of its failure. */
  readonly remark: string;
  readonly address: string;
  readonly hostname: string | null;
  /** The id of its machine, or else its address. */
  readonly machine: string;
  readonly tags: readonly string[];
  readonly lagMs: number | null;
  readonly loopMs: number | null;
  /** Fingerprint of the key that it encrypts with. */
  readonly key: string | null;
  readonly version: string | null;
  readonly upMs: number | null;
  /** The networks that it is on; null if it has never answered. */
  readonly networks: readonly string[] | null;
  /** The other networks of which it has a copy. */
  readonly kept: readonly string[];
}

/** Who reaches whom, among a few members of each group. */
export interface ViewReach {
  /** `group` is 0 for a member that is not running. */
  readonly nodes: readonly Readonly<{ name: string; group: number }>[];
  /** `a` and `b` are places in `nodes`. */
  readonly paths: readonly Readonly<{ a: number; b: number; fault: string | null }>[];
  /** How many running members are in `nodes`, and how many there are. */
  readonly tested: number;
  readonly running: number;
}

/** The whole cluster at one survey. */
export interface ViewSample {
  readonly agoMs: number;
  readonly bytesPerSecond: number;
  readonly packetsPerSecond: number;
  /** The worst of all members. */
  readonly lagMs: number;
  readonly loopMs: number;
}

/** A network, and who has its copies. `survey/networks.ts` explains the words. */
export interface ViewNetwork {
  readonly network: string;
  readonly standing: 'joined' | 'kept' | 'unknown';
  /** How many have a copy that can be read. */
  readonly machines: number;
  readonly copies: readonly Readonly<{
    member: string;
    machine: string;
    role: 'silent' | 'ended' | 'keeper' | 'joining' | 'member';
  }>[];
  readonly omittedCopies: number;
}

export interface ViewTable {
  readonly network: string;
  readonly table: string;
  /** If its standing is `unknown`: the last known number, or null. */
  readonly entries: number | null;
  /** Its keys and values; null if its members do not report them. */
  readonly bytes: number | null;
  readonly isLasting: boolean | null;
  readonly differs: boolean;
  readonly standing: ViewNetwork['standing'];
  /** The query of `entries.json` that names it. */
  readonly query: string;
}

export interface ViewBacklog {
  readonly network: string;
  readonly channel: string;
  readonly from: string;
  readonly to: string;
  readonly queuedBytes: number;
  readonly waitedMs: number;
  readonly isStuck: boolean;
}

/** The calls of about the last minute. The percentiles are null without calls. */
export interface ViewCalls {
  readonly count: number;
  readonly failures: number;
  readonly perSecond: number;
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
}

export interface ViewService {
  /** Tells services apart whose names look alike. */
  readonly id: string;
  readonly name: string;
  /** `degraded`: some instances fail, are slow or are left out. `empty`: its readers can do without an instance. */
  readonly state: 'no healthy instance' | 'calls fail' | 'degraded' | 'healthy' | 'empty';
  readonly failsOpen: boolean;
  readonly listed: number;
  /** The number of the other instances in each state. */
  readonly leftOut: readonly Readonly<{ state: string; count: number }>[];
  readonly readers: number;
  /** Whole calls, after their retries. */
  readonly calls: ViewCalls;
  /** The names of the first few. */
  readonly callers: string;
  /** Those in trouble come first. */
  readonly instances: readonly ViewInstance[];
  /** How many more instances there are. */
  readonly omittedInstances: number;
}

export interface ViewInstance {
  readonly member: string;
  /** `listed`, or why it is left out. */
  readonly state: string;
  readonly isFaulty: boolean;
  /** What its callers have found. */
  readonly problem: 'fails' | 'slow' | null;
  /** Null unless the page shows values. */
  readonly value: string | null;
  readonly calls: ViewCalls;
  readonly callerCount: number;
}

/** Who calls whom. Calls go from left to right, unless they close a cycle. */
export interface ViewMap {
  readonly height: number;
  readonly boxes: readonly ViewBox[];
  readonly edges: readonly ViewEdge[];
  /** How many more edges there are. */
  readonly omittedEdges: number;
}

/** A service, or callers that do not register exactly one service. */
export interface ViewBox {
  readonly id: string;
  readonly label: string;
  /** The service's full name, or the callers' names. */
  readonly title: string;
  readonly service: Pick<ViewService, 'state' | 'calls'> | null;
  readonly column: number;
  readonly y: number;
}

export interface ViewEdge extends Pick<ViewCalls, 'count' | 'failures' | 'perSecond'> {
  /** Places in `boxes`. */
  readonly from: number;
  readonly to: number;
  readonly state: 'ok' | 'failing';
  /** Its height in each column between its ends, from left to right. */
  readonly lanes: readonly number[];
}

export interface ViewTask {
  readonly network: string;
  readonly task: string;
  readonly runner: string | null;
  /** Milliseconds since 1970. */
  readonly lastRunAt: number | null;
  readonly outcome: string | null;
  readonly tookMs: number | null;
  readonly error: string | null;
}

export interface ViewEvent {
  readonly agoMs: number;
  readonly kind: string;
  readonly text: string;
  readonly by: string;
}

/** Everything on the page but the entries. */
export interface View {
  readonly name: string;
  readonly verdict: 'OK' | 'UNKNOWN' | 'DEGRADED' | 'CUT OFF' | 'SPLIT';
  readonly summary: string;
  readonly findings: readonly ViewFinding[];
  readonly cured: readonly ViewFinding[];
  /** Both lists as the page shows them, with one line for a problem that many members share. */
  readonly grouped: Readonly<Record<'findings' | 'cured', readonly ViewFindingGroup[]>>;
  /** The problems of members that no longer answer, with the age of their last answer. */
  readonly lastKnown: readonly (ViewFindingGroup & { readonly ageMs: number })[];
  readonly notes: readonly string[];
  /** Age of the survey. */
  readonly ageMs: number;
  readonly showsValues: boolean;
  /** Connected to all gateways; null without one. */
  readonly agents: number | null;
  /** One page of the members that match the filter, those in trouble first. */
  readonly members: Readonly<{
    total: number;
    from: number;
    size: number;
    rows: readonly ViewMember[];
  }>;
  /** How many members are in each state, whatever the filter. */
  readonly states: readonly Readonly<{ state: ViewMember['state']; count: number }>[];
  readonly reach: ViewReach;
  /** Oldest first. */
  readonly history: readonly ViewSample[];
  /** Those on the fewest machines come first. */
  readonly networks: readonly ViewNetwork[];
  readonly omittedNetworks: number;
  readonly tables: readonly ViewTable[];
  /** How many more tables there are. */
  readonly omittedTables: number;
  /** Those in trouble come first. */
  readonly services: readonly ViewService[];
  /** How many more services there are. */
  readonly omittedServices: number;
  /** The gravest first, up to a limit. They leave the verdict as it is. */
  readonly serviceProblems: readonly ViewFinding[];
  readonly serviceProblemCount: number;
  readonly map: ViewMap;
  readonly backlogs: readonly ViewBacklog[];
  readonly tasks: readonly ViewTask[];
  /** Newest first. */
  readonly events: readonly ViewEvent[];
}

/** The content of `view.json`. Both are null until the first survey has ended. */
export interface ViewAnswer {
  readonly view: View | null;
  /** Why the latest survey failed. */
  readonly error: string | null;
  /** Whether the members refuse the key of `networkdb ui`. There is no view then, and `error` says what to do. */
  readonly isKeyRefused: boolean;
}

/** The content of `entries.json`: one page of a table, as one member holds it. */
export interface EntriesAnswer {
  readonly member: string;
  /** How long that member took to answer. */
  readonly tookMs: number;
  readonly entries: readonly Readonly<{
    key: string;
    owner: string;
    value: string;
    /** If the value is cut: what to add to the table's query to get all of it. */
    whole: string | null;
  }>[];
  /** What to add to the query for the next page; null on the last. */
  readonly next: string | null;
}
