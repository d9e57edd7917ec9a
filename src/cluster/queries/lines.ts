import type { SeedRefusal, StreamOutcome } from '../../memberlist/index.ts';
import type { ListedNode } from './member-list.ts';

/*
 * The JSON lines with which a member answers operator queries about membership. The member that writes a line and the
 * tools that read it share these types. Released tools read them too, so fields may be added, but never changed or
 * removed.
 */

/** The first line of `status`. */
export type StatusHead = Readonly<{
  member: string;
  version: string;
  uptimeMs: number;
  loopDelayMs: number;
  /** The longest stall of the event loop since the start, and the time since the latest stall ended. */
  stalls: Readonly<{ longestMs: number; agoMs: number }>;
  /** The fraction of the last minute that was lost in stalls, and the longest of those stalls. */
  lastMinute: Readonly<{ share: number; longestMs: number }>;
  /** The latest stall of half a second or more; null if there was none. */
  lastLong: Readonly<{ stallMs: number; agoMs: number }> | null;
  healthScore: number;
  members: number;
  membersChecksum: number;
  hasLeft: boolean;
  refusedBy: readonly Pick<SeedRefusal, 'seed' | 'message'>[];
  packetBytes: number;
  traffic: Readonly<Record<'packetsIn' | 'packetsOut' | 'bytesIn' | 'bytesOut', number>>;
  timings: Readonly<Record<string, number | false>>;
  keys: readonly Readonly<{ fingerprint: string; isPrimary: boolean }>[];
  /** The keys with which a process can fetch the current one from this member. */
  admits: readonly string[];
  /** The keys that the operator gave this member, in the operator's order. */
  given: readonly string[];
  /** Those of `given` that the member knows to be new in a change of key. */
  added: readonly string[];
  /** Those of `given` that were revoked once, and have been added again. */
  returned: readonly string[];
  /** The keys whose holders could have fetched the member's rotated keys. */
  exposedTo: readonly string[];
  /** Whether the member is about to give up its rotated keys, because a removed key could have fetched them. */
  isRetiring: boolean;
  /** The revoked keys that the member's key file still lists. They work again once all members have restarted. */
  revokedInFile: readonly string[];
  /** The keys in the member's key file that are not revoked. */
  validInFile: readonly string[];
  /** The suspects, and the failed members that may still run. A revocation would shut them out. */
  absent: readonly string[];
  /** Whether the member sees no majority for a revocation. */
  isOutnumbered: boolean;
}>;

/** In `status`: how much of a limit is used. */
export type LimitLine = Readonly<{ limit: string; used: number; allowed: number }>;

/** In `status`: a warning that the member remembers, with the sender, file, network or limit that it is about. */
export type WarningLine = Readonly<{
  warning: string;
  message: string;
  agoMs: number;
  host?: string | undefined;
  path?: string | undefined;
  /** A field `network` would mark the line as that of a network. */
  onNetwork?: string | undefined;
  option?: string | undefined;
  /** Set if the member knows that the cause has ended. */
  isOver?: boolean | undefined;
}>;

/** In `status`: a warning that does not count as a problem. */
export type NoteLine = Readonly<{ note: string; message: string; agoMs: number }>;

/** In `status`: a suspect and its accusers. */
export type SuspectLine = Readonly<{ suspect: string; by: readonly string[] }>;

/** A line of `events`. */
export type EventLine = Readonly<{
  number: number;
  kind: string;
  text: string;
  agoMs: number;
  /** Only in an event that a higher layer has recorded: what it is about, or empty. */
  subject?: string;
  /** Only in a join, suspicion, failure or leave: the member's start id in hex, which a Go member lacks. */
  process?: string;
  /** With `process`: the member's incarnation. */
  incarnation?: number;
}>;

/** A line of `probe`: the results of testing the network path to one member. */
export type PathLine = Readonly<{
  to: string;
  /** Round trip over UDP; null when no packet was answered. */
  udpMs: number | null;
  tcp: StreamOutcome;
  /** The largest packet that was answered; null for none. */
  packetBytes: number | null;
  /** The largest packet that members send. */
  maxPacketBytes: number;
}>;

/** The answer to `rotate`. */
export type RotationLine = Readonly<{ fingerprint: string }>;

/** The answer to a forwarded `ping` or `streamPing`. */
export type PingLine = Readonly<{ roundTripMs: number | null } | { presence: string }>;

/** A line of a forwarded `members`. */
export type NodeLine = Pick<ListedNode, 'name' | 'host' | 'port'> &
  Readonly<{ state: string; metadata: readonly number[] }>;
