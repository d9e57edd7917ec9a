import type { NodeState } from '../../codec/index.ts';

/*
 * The input of the checkers: one plain record per state change, in order. A checker sees nothing
 * else, so a test can feed it a made-up history.
 *
 * A life is one process from start to end. Successive lives can share a name, so each has its own id.
 */

/** Where and when a fact holds. */
interface At {
  /** Virtual milliseconds. */
  readonly atMs: number;
  /** Id of the process that it is true for. */
  readonly life: string;
}

/** A process started. */
export interface StartFact extends At {
  readonly kind: 'start';
  readonly name: string;
  /** Its advertised `host:port`. */
  readonly endpoint: string;
  /** How long it is configured to keep a failed owner's entries. */
  readonly keepsMs: number;
  /** The tick length it uses to count that time. */
  readonly tickMs: number;
  /** How many nodes it remembers. At that limit, it may forget those that are gone. */
  readonly maxNodes?: number;
}

/** A fact that also carries the time on the process's own clock, in milliseconds. */
interface AtOwn extends At {
  readonly ownMs: number;
}

/** A process ended, for any reason. */
export interface EndFact extends At {
  readonly kind: 'end';
}

/** A process updated a member record. */
export interface MemberFact extends At {
  readonly kind: 'member';
  /** The member that the record describes. */
  readonly node: string;
  readonly state: NodeState;
  readonly incarnation: number;
  readonly endpoint: string;
  /** It is the process's record of itself. */
  readonly isOwn: boolean;
}

/** A process has forgotten a member record. */
export interface MemberForgottenFact extends At {
  readonly kind: 'memberForgotten';
  readonly node: string;
}

/** The location of an entry. */
export interface EntryRef {
  readonly network: string;
  readonly table: string;
  readonly key: string;
}

/** One version of an entry. */
export interface Version {
  readonly owner: string;
  readonly time: number;
  readonly isDeleted: boolean;
  readonly value: Uint8Array;
}

/** A process stored an entry, replacing any previous version. */
export interface EntryFact extends At, EntryRef, Version {
  readonly kind: 'entry';
  /** Readers cannot see it, because its owner has failed. */
  readonly isHidden: boolean;
}

/** A process has forgotten an entry. */
export interface EntryForgottenFact extends AtOwn, EntryRef, Version {
  readonly kind: 'entryForgotten';
}

/** A process stored or forgot a network-owned entry. */
export interface LastingFact extends At, EntryRef, Version {
  readonly kind: 'lasting';
  readonly isForgotten: boolean;
}

/** A process stored an entry of a table with `ttlMs`. */
export interface ExpiringFact extends At, EntryRef, Version {
  readonly kind: 'expiring';
  /** In milliseconds since 1970; 0 for a delete. */
  readonly deadline: number;
  /** Whether it has the process's name as its owner. */
  readonly isOwn: boolean;
  /** What the process still holds of this version, and does not hide. No fact reports the end of such an entry. */
  readonly held: () => 'all' | 'stub' | 'nothing';
}

/** A process showed, hid or dropped all of an owner's entries in a network. */
export interface OwnerFact extends AtOwn {
  readonly kind: 'owner';
  readonly network: string;
  readonly owner: string;
  readonly state: 'present' | 'hidden' | 'gone';
}

/** A process announced its own network join or leave, or updated its record of a peer's. */
export interface AttachmentFact extends AtOwn {
  readonly kind: 'attachment';
  readonly node: string;
  readonly network: string;
  readonly state: 'joined' | 'left' | 'forgotten';
  /** Set if the node has left as a member, but is a keeper. */
  readonly isKeeper?: true;
  /** Lamport time of the announcement. */
  readonly time: number;
  /** Whether this is the process's own announcement. */
  readonly isOwn: boolean;
}

/** A process announced that it is leaving the cluster. */
export interface FarewellFact extends At {
  readonly kind: 'farewell';
  /** Its name. */
  readonly node: string;
  /** Lamport time of the leave. */
  readonly time: number;
}

/** The table layer of a process updated its record of a node. */
export interface NodeFact extends AtOwn {
  readonly kind: 'node';
  readonly node: string;
  readonly state: 'active' | 'failed' | 'left' | 'forgotten';
  /** Whether the change follows an operator's `forget`. */
  readonly isDismissed?: boolean;
  /** Lamport time of the latest announcement received from the node. */
  readonly time: number;
  readonly endpoint: string;
}

/** The size of a bounded collection in a process. */
export interface SizeFact extends At {
  readonly kind: 'size';
  readonly what: string;
  readonly size: number;
  readonly cap: number;
  /** In a calm period a `queue` must drain, `held` must not grow, and `kept` may still grow. */
  readonly sort: 'queue' | 'held' | 'kept';
}

/** A checksum that a process compares with its peers, and the state that it covers. */
export interface ChecksumFact extends At {
  readonly kind: 'sum';
  readonly what: string;
  /** The checksum as the process keeps it. */
  readonly sum: string;
  /** Only for tables. */
  readonly recomputed?: string;
  /** A cryptographic digest of the state. */
  readonly state: string;
}

/** A calm period, with no writes and no faults, started or ended. */
export interface CalmFact {
  readonly kind: 'calm';
  readonly atMs: number;
  readonly isCalm: boolean;
  /**
   * Whether the network is also lossless, so sizes may only fall. Otherwise a suspected member's
   * entries can vanish and return, and sizes may climb back to their earlier peak.
   */
  readonly isStill: boolean;
}

/** Resources that a process leaked on close. */
export interface ResidueFact extends At {
  readonly kind: 'residue';
  readonly what: string;
  readonly count: number;
}

/** Any input to a checker. */
export type Fact =
  | StartFact
  | EndFact
  | MemberFact
  | MemberForgottenFact
  | EntryFact
  | EntryForgottenFact
  | LastingFact
  | ExpiringFact
  | OwnerFact
  | AttachmentFact
  | FarewellFact
  | NodeFact
  | SizeFact
  | ChecksumFact
  | CalmFact
  | ResidueFact;

/** A fact as a line of a report. */
export function factText(fact: Fact): string {
  const at = fact.atMs.toFixed(0).padStart(8);
  return `${at} ${fact.kind === 'calm' ? '' : `${fact.life} `}${saidOf(fact)}`;
}

function saidOf(fact: Fact): string {
  switch (fact.kind) {
    case 'start':
      return `starts as ${fact.name} at ${fact.endpoint}`;
    case 'end':
      return 'ends';
    case 'member': {
      const { node, state, incarnation, endpoint, isOwn } = fact;
      return `${isOwn ? 'is' : 'holds'} ${node} ${state} ${incarnation} at ${endpoint}`;
    }
    case 'memberForgotten':
      return `forgets ${fact.node}`;
    case 'entry':
      return `holds ${placeText(fact)} ${versionText(fact)}${fact.isHidden ? ', hidden' : ''}`;
    case 'entryForgotten':
      return `forgets ${placeText(fact)} ${versionText(fact)}`;
    case 'lasting':
      return `${fact.isForgotten ? 'forgets' : 'holds'} ${placeText(fact)} ${versionText(fact)}, owned by the network`;
    case 'expiring':
      return `holds ${placeText(fact)} ${versionText(fact)} until ${fact.deadline}`;
    case 'owner':
      return `has ${fact.owner} ${fact.state} on ${fact.network}`;
    case 'attachment': {
      const { node, network, state, time, isOwn } = fact;
      if (isOwn) return `announces that it has ${state} ${network} at time ${time}`;
      return state === 'forgotten'
        ? `forgets whether ${node} is on ${network}`
        : `believes that ${node} has ${state} ${network} at time ${time}`;
    }
    case 'farewell':
      return `announces its leave at time ${fact.time}`;
    case 'node':
      return `has ${fact.node} ${fact.state} at ${fact.endpoint}, last heard of at time ${fact.time}`;
    case 'size':
      return `has ${fact.size} ${fact.what} of ${fact.cap}`;
    case 'sum':
      return `has sum ${fact.sum} for state ${fact.state} of ${fact.what}`;
    case 'calm':
      return fact.isCalm ? 'calm' : 'no longer calm';
    case 'residue':
      return `leaves ${fact.count} ${fact.what} behind`;
  }
}

/** A place as reports show it. */
export function placeText({ network, table, key }: EntryRef): string {
  return `${network}/${table}/${key}`;
}

/** A version as reports show it. */
export function versionText({ owner, time, isDeleted, value }: Version): string {
  return `${isDeleted ? 'deleted' : `of ${value.length} bytes`} by ${owner} at time ${time}`;
}

/** Whether an earlier fact helps explain a later one. */
export function isRelated(earlier: Fact, fact: Fact): boolean {
  if (earlier === fact) return true;
  if (fact.kind === 'calm' || earlier.kind === 'calm') return false;
  const isMembership = fact.kind === 'member' || fact.kind === 'memberForgotten';
  if (isMembership) {
    const isSame = earlier.kind === 'member' || earlier.kind === 'memberForgotten';
    const isRelevant =
      isSame && (earlier.life === fact.life || (earlier.kind === 'member' && earlier.isOwn));
    return isRelevant && earlier.node === fact.node;
  }
  if (fact.kind === 'entry' || fact.kind === 'entryForgotten') {
    if (earlier.kind === 'owner') {
      return earlier.life === fact.life && earlier.network === fact.network;
    }
    const isEntry = earlier.kind === 'entry' || earlier.kind === 'entryForgotten';
    return isEntry && placeText(earlier) === placeText(fact);
  }
  if (fact.kind === 'lasting') {
    return earlier.kind === 'lasting' && placeText(earlier) === placeText(fact);
  }
  if (isAboutAttachment(fact) && isAboutAttachment(earlier)) {
    const isSame = ownerOf(fact) === ownerOf(earlier);
    const isRelevant =
      earlier.kind === 'farewell' || (earlier.kind === 'attachment' && earlier.isOwn);
    return isSame && (isRelevant || earlier.life === fact.life);
  }
  return earlier.life === fact.life && earlier.kind === fact.kind;
}

type AttachingFact = OwnerFact | AttachmentFact | FarewellFact | NodeFact;

function isAboutAttachment(fact: Fact): fact is AttachingFact {
  return ['owner', 'attachment', 'farewell', 'node'].includes(fact.kind);
}

function ownerOf(fact: AttachingFact): string {
  return fact.kind === 'owner' ? fact.owner : fact.node;
}
