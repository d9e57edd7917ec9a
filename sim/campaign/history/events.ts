import type { Release } from '../../../testkit/released-program.ts';

/*
 * What callers asked for and what they were told, as plain data. Simulated and real processes record the same
 * events, and the promises are checked against nothing else.
 *
 * A life is one process from its start to its end; a name may have several after one another. Values and messages
 * are recorded by their labels (`service/labels.ts`), keys of the cluster by their fingerprints.
 */

/** Where an entry is. */
export interface EntryRef {
  readonly network: string;
  readonly table: string;
  readonly key: string;
}

/** An entry as a reader got it. */
export interface Entry {
  readonly key: string;
  readonly value: string;
  readonly owner: string;
  readonly time: number;
}

interface OnNetwork {
  readonly network: string;
}

interface OnChannel extends OnNetwork {
  readonly channel: string;
}

/** How a call ended: the code of its error, or null if it resolved. */
interface Ended {
  readonly error: string | null;
}

/** What a health check does. */
export type CheckResult = 'passes' | 'fails' | 'throws' | 'hangs';

/** The fields of each kind of event. */
export interface EventFields {
  /** `release` says whose promises the process must keep. `disk` is set if it has a tables file. */
  start: { name: string; release: Release; disk: string | null };
  /** It was killed, or `close()` has resolved. */
  end: { isKilled: boolean };
  paused: { forMs: number };
  /** Its clock or its date is wrong from now on. */
  wrongClock: object;
  /** `join()` has resolved, or the process is the first. */
  member: object;
  leaving: object;
  /** `members` is the answer of `members()` afterwards. */
  left: Ended & { members: readonly string[] };
  closing: object;
  /** `about` is set if the warning names an entry. */
  warned: { code: string; about?: { network: string; key: string } };
  /** It has begun or ceased to list a name at the address of an earlier process, although a later one runs elsewhere. */
  mistook: { name: string; isMistaken: boolean };
  /** The answer of `peers()` has changed. */
  peers: OnNetwork & { names: readonly string[] };

  entering: OnNetwork;
  /** `joinNetwork()` has resolved. A read follows if it waited for the first sync. */
  entered: OnNetwork;
  /** The member is past joining for the first time. That follows `entered` at once, unless the join did not wait. */
  ready: OnNetwork;
  exited: OnNetwork;

  /** `value` is null for a delete. `before` and `after` are what `get()` returned. */
  wrote: EntryRef & {
    value: string | null;
    time: number;
    before: Entry | null;
    after: Entry | null;
    /** Whether the member had never seen another one. */
    isAlone: boolean;
    ttlMs?: number;
  };
  /** `before` and `after` are what `get()` returned, and `isTouched` is the answer of `touch()`. */
  touched: EntryRef & {
    before: Entry | null;
    after: Entry | null;
    isTouched: boolean;
    ttlMs: number;
  };
  /** A write that the table must refuse; `isUnchanged` says whether the key read the same afterwards. */
  misused: EntryRef & Ended & { isUnchanged: boolean };
  conflict: EntryRef & { time: number; winner: string; loser: string };
  /** The old peer sent a member a tombstone for the version with this time. An event of the runner. */
  forged: EntryRef & { time: number };
  following: OnNetwork & { table: string };
  /** A watch reported a change. `entry` is null for a delete, and `previous` for a create. */
  saw: EntryRef & { entry: Entry | null; previous: string | null };
  /** A watch of a table or of presence ended with an error. */
  watchFailed: OnNetwork & Ended;
  /** A watch told its slow reader that it had fallen behind. */
  overflowed: OnNetwork;
  /** Everything that the member can read on a network. */
  read: OnNetwork & {
    why: 'entered' | 'asked' | 'rest';
    peers: readonly string[];
    tables: Readonly<Record<string, readonly Entry[]>>;
    /** Lines of `presenceLine`, from `entries()` and as rebuilt from a watch. */
    present?: readonly string[];
    presentByWatch?: readonly string[];
    /** The keys that are this member's, by `membersFor()` and as rebuilt from `watchOwned()`. */
    owned?: readonly string[];
    ownedByWatch?: readonly string[];
    /** The table {@link SLOWLY_WATCHED}, as a slow reader has rebuilt it from watches. */
    bySlowWatch?: readonly string[];
    /** The same table, as the listener of a subscription has rebuilt it. */
    bySubscription?: readonly string[];
    /** The registry's values, from `list()` and from the latest call of a subscription's listener. */
    instances?: readonly string[];
    instancesBySubscription?: readonly string[];
    /** The rate limit's count of each client. */
    hits?: Readonly<Record<string, number>>;
    /** The tag of each peer. */
    tags?: Readonly<Record<string, string | undefined>>;
  };

  flushing: OnNetwork & { id: string; members: 'all' | 'majority' | number; majorityOf?: number };
  flushed: Ended & { id: string; holders: readonly string[]; peers: readonly string[] };

  /** A watch of a channel is open, and ready if it has to be. */
  listening: OnChannel & { isSlow: boolean };
  deaf: OnChannel & Ended;
  /** `to` is null for `publish()`. */
  sending: OnChannel & { id: string; to: string | null };
  sent: Ended & { id: string };
  received: OnChannel & { id: string; from: string };
  lost: { from: string; to: string; reason: string };
  /** A sender has dropped messages, because their receiver was too far behind. */
  shed: object;
  subscribed: OnChannel & { subscription: string };
  heard: { subscription: string; id: string };
  unsubscribed: { subscription: string };
  /** Names the key whose writes a member announces during this stay. */
  announcing: OnNetwork & { key: string };
  /** A member was told that `key` is set to `number`. It then found `read` there, or 0. */
  announced: OnNetwork & {
    by: 'message' | 'request' | 'reply';
    key: string;
    number: number;
    read: number;
    /** Whether the sender was among its peers, and had not just returned from a failure. */
    isListed: boolean;
  };

  serving: OnNetwork;
  /** `to` is null for `callAny()`. */
  calling: OnNetwork & { id: string; to: string | null };
  handled: { id: string };
  /** `mayHaveRun` is what the error said. */
  called: Ended & { id: string; reply: string | null; mayHaveRun: boolean };

  /** `state` is null when the entry ends. */
  tracked: OnNetwork & { id: string; state: string | null };
  due: OnNetwork & { run: string; isJoining?: boolean };
  elected: OnNetwork & { run: string; isOurs: boolean };
  drained: { isDraining: boolean };
  /** An item of `watchOwned()`; with `majorityOf`, of the watch that asks for a majority. */
  owns: OnNetwork & { gained: readonly string[]; lost: readonly string[]; majorityOf?: number };
  tagged: { tag: string };
  /** `count` is what the rate limit answered. */
  hit: OnNetwork & { key: string; cost: number; count: number };
  /** What `consume()` answered. `before` and `after` are the answers of `get()`. A `hit` follows if it was allowed. */
  consumed: OnNetwork &
    Record<'cost' | 'limit' | 'before' | 'after' | 'hits' | 'retryAfterMs', number> & {
      key: string;
      isAllowed: boolean;
    };

  /** A call of the session store's `get()` or `compareAndSet()` begins. */
  presenting: OnNetwork & { id: string };
  /** That call has returned a session of this generation, or has saved over it. */
  accepted: { id: string; generation: string };
  /** It has saved a new generation in place of this one. */
  replaced: { id: string; generation: string };

  /** `withLock()` is called for work of so many steps. */
  locking: { id: string; lock: string; waitMs: number | null; steps: number };
  /** The work takes a step, and its signal has not aborted. */
  worked: { id: string; lock: string; step: number; revision: number };
  unlocked: Ended & { id: string };

  /** What a backend has registered, if anything, and what its check does, if it has one. */
  offered: OnNetwork & { value: string | null; check: CheckResult | null; isJoining: boolean };
  /** It calls `withdraw()` or `db.stop()`. */
  withdrawing: OnNetwork & { id: string };
  /** The wait has ended. `contacts` have been its peers, and no suspects, since its instance was left out. */
  withdrew: OnNetwork & { id: string; contacts: readonly string[] };
  /** A subscription of the registry reports a list. It has just dropped `suspected`, whose members it doubts. */
  listed: OnNetwork & { values: readonly string[]; suspected: readonly string[] };
  /** Likewise for a handle that fails open. */
  listedOpenly: OnNetwork & { values: readonly string[] };
  /** `run()` has begun a try. `isListed` says whether a handle that fails open has the value. */
  tried: OnNetwork & { id: string; value: string; isListed: boolean };
  /** The try throws an error that the call's `retryIf` accepts. */
  repeatable: OnNetwork & { id: string };
  /** `run()` has ended. `hadInstance` speaks of its start. */
  dispatched: OnNetwork & Ended & { id: string; hadInstance: boolean };
  /** Which of `values` some calls went to, {@link RECOVERY_ROUNDS} after those to `mended` had stopped failing. */
  balanced: OnNetwork & { mended: string; values: readonly string[]; called: readonly string[] };
  /** A request of `fetch()` that must not run twice has reached a backend. */
  writeRan: OnNetwork & { id: string; member: string };
  /** From the runner: how one gateway's calls in a phase of an overload have ended. */
  loaded: OnNetwork & { phase: string; calls: number; tries: number; successes: number };
  /** From the runner: the lists must have been right for `forMs`. If `side` is cut off, only its lists are meant. */
  steady: OnNetwork & { side: readonly string[] | null; forMs: number };

  /** `networkdb status` has ended. `apart` names the pairs within its reach that were no members to each other meanwhile. */
  surveyed: {
    verdict: string | null;
    findings: readonly { code: string; member?: string | undefined }[];
    apart: readonly string[];
  };
  /** `networkdb set` has ended and named `holders`. Of the network's `members`, `readers` then read the value. */
  operated: OnNetwork & {
    exitCode: number;
    holders: number;
    readers: number;
    members: number;
    /** The other processes that then have the value. */
    keepers: number;
    /** The members that were ready when the command began, and when it ended. */
    ready: { before: number; after: number };
  };

  /** An operator distributes this key, and `rotateKey()` never gets it. */
  operatorKey: { key: string };
  /** The process got keys from its configuration, its key file or `keyring.add()`. */
  given: { keys: readonly string[] };
  /** The lasting entries that the member keeps of a network that it is not on. */
  kept: OnNetwork & { tables: Readonly<Record<string, readonly Entry[]>> };
  /** `keyring.list()`, the primary first. */
  keyring: { keys: readonly string[] };
  /** The keys in the operator's configuration, and the earlier ones that the cluster has revoked. */
  keysChanged: { valid: readonly string[]; revoked: readonly string[] };
  /** A process tried to join a calm cluster with the keys that it was given. */
  knocked: { isAdmitted: boolean; how: string };
  /** Every member should use this key by now. */
  keyExpected: { key: string; why: 'file' | 'larger side' };
  /** A change of key has ended. Counts the writes that a process with the old key has read, and those that a member lacks. */
  keyChanged: { way: string; readBefore: number; readAfter: number; lost: number };

  /** An orchestrator begins to replace the members, each only after its successor is ready. */
  rolling: object;
  /** It has finished or given up. The members have read just before. */
  rolled: object;
  /** Nothing passes between two sides, or only packets or only streams do, until `healed` or the next `parted`. */
  parted: { side: readonly string[]; others: readonly string[]; isTotal: boolean };
  healed: object;

  /** One more fault follows a rest, before the calm. */
  relapse: object;
  /** The calm is over: mild faults return, to overlap a change of key. */
  stirred: object;
  /** From now on nothing is lost or delayed, and no process fails. */
  calm: object;
  /** Faults and writes have ended. The reads that follow are final, unless another rest comes. */
  rest: object;
}

export type Kind = keyof EventFields;

/** An event before it is stamped. */
export type Told<K extends Kind = Kind> = {
  [One in K]: { readonly kind: One } & Readonly<EventFields[One]>;
}[K];

/** An event with its life, which is empty for the runner's own, and the true time in milliseconds. */
export type Stamped<K extends Kind = Kind> = Told<K> & {
  readonly life: string;
  readonly atMs: number;
};

/** An event with its position in the history. */
export type Event<K extends Kind = Kind> = Stamped<K> & { readonly n: number };

/** For up to this long, a member compares a returning owner's entries before it shows them. */
export const RETURN_MS = 1_000;

/** The table with `lifetime: 'network'`. */
export const LASTING = 'settings';

/** The tables whose entries expire. The first has `lifetime: 'owner'`, the second `'network'`. */
export const EXPIRING = ['leases', 'denied'] as const;

/** Whether entries of the table stay as long as their owner, and no longer. */
export function isOwned(table: string): boolean {
  return table !== LASTING && !isExpiring(table);
}

export function isExpiring(table: string): boolean {
  return (EXPIRING as readonly string[]).includes(table);
}

/** The table that some members also watch with a slow reader. */
export const SLOWLY_WATCHED = 't0';

/** The channel with `onSlow: 'drop'`. */
export const TICKER = 'ticker';
/** The size of each message with which a member overfills that channel. */
export const SPILL_BYTES = 1_048_576;

/** The `ttlMs` of every lock. Most pauses and partitions last longer. */
export const LOCK_TTL_MS = 4_000;

/** The keys of the rate limit. */
export const CLIENTS: readonly string[] = ['ann', 'bob', 'cy'];

/** The keys that members share out with `membersFor()`. */
export const SHARDS: readonly string[] = Array.from({ length: 12 }, (_, i) => `shard ${i}`);

/** One entry of presence, as reads list it. */
export function presenceLine(member: string, id: string, state: string, status = 'up'): string {
  return `${id} at ${member}: ${state}, ${status}`;
}

/** The pause of an instance whose calls have failed repeatedly, and two more for its turn to come. A round has one call per instance. */
export const RECOVERY_ROUNDS = 66;

/** The value of an instance in the registry. */
export function instanceValue(member: string, label: string): string {
  return `${member}: ${label}`;
}

export function memberOfInstance(value: string): string {
  return value.slice(0, value.indexOf(':'));
}

/** What a member answers to a request. */
export function replyTo(request: string, member: string): string {
  return `${request} by ${member}`;
}

export function placeText({ network, table, key }: EntryRef): string {
  return `${network}/${table}/${key}`;
}
