import { inspect } from 'node:util';

import type { Refusal } from '../codec/index.ts';
import type {
  Address,
  Clock,
  ErrorCode,
  GossipError,
  LogFields,
  Transport,
} from '../runtime/index.ts';
import { formatAddress, NO_DESCRIPTORS, TokenBucket, WarningThrottle } from '../runtime/index.ts';

/** Something an operator should know, which does not stop the protocol. */
export interface Warning {
  readonly code: WarningCode;
  /** A single line. Control characters, such as those in a peer's name, are escaped. */
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** Kinds of warnings. Only append. */
export type WarningCode =
  | 'WARN_ADVERTISE_LOOPBACK'
  | 'WARN_PUBLIC_UNENCRYPTED'
  | 'WARN_UNENCRYPTED'
  | 'WARN_JOIN_PARTIAL'
  | 'WARN_UDP_BLOCKED'
  | 'WARN_FOREIGN_TRAFFIC'
  | 'WARN_INCARNATION_EXHAUSTED'
  | 'WARN_PEERS_FILE'
  | 'WARN_HOSTILE_TIME'
  | 'WARN_OVERSIZE'
  | 'WARN_LIMIT'
  | 'WARN_KEY_LOG'
  | 'WARN_KEY_WORN'
  | 'WARN_UNREACHED'
  | 'WARN_ADVERTISE_MISMATCH'
  | 'WARN_ALONE'
  | 'WARN_SEEDS'
  | 'WARN_ADDRESS_CHANGED'
  | 'WARN_PATH_MTU'
  | 'WARN_DESCRIPTORS'
  | 'WARN_CLOCK_BEHIND'
  | 'WARN_KEY_FILE'
  | 'WARN_TABLES_FILE'
  | 'WARN_BLIND_OVERWRITE'
  | 'WARN_KEY_ROTATION'
  | 'WARN_USAGE'
  | 'WARN_MEMBER_BEHIND'
  | 'WARN_LASTING_LOST'
  | 'WARN_LISTENER'
  | 'WARN_TABLE_LIFETIME'
  | 'WARN_SYNC_INCOMPLETE';

type Raise = (code: WarningCode, message: string, fields: LogFields) => void;
type Way = 'packets' | 'streams';
type Peer = { readonly name: string; readonly address: Address };
/** The size of one part of a push/pull, and its limit. */
type StateSize = { readonly way: string; readonly size: number; readonly limit: number };

/**
 * Every warning of the membership and the tables. Each one says what is wrong and how to fix it.
 *
 * A warning that peers can trigger is raised once a minute per subject, unless its caller sets the pace.
 * `docs/troubleshoot.md` lists the codes.
 */
export class Warnings {
  readonly #throttle: WarningThrottle;
  /** For warnings without a subject that are worth a few at once. */
  readonly #burst: TokenBucket;
  readonly #raise: Raise;

  constructor(clock: Clock, raise: Raise) {
    this.#throttle = new WarningThrottle(clock);
    this.#burst = new TokenBucket(clock, { perSecond: 1 / 60, burst: 5 });
    this.#raise = raise;
  }

  /** @param hook - what the user's function listens to */
  listenerThrew(hook: string, error: unknown): void {
    if (!this.#throttle.isDue('listener', hook)) return;
    const reason = error instanceof Error ? error.message : inspect(error);
    this.#raise('WARN_LISTENER', `a listener (${hook}) threw: ${reason}`, { hook, error });
  }

  // Addresses and paths

  loopback(host: string): void {
    const text =
      'this machine has no address that peers can reach, so loopback is advertised: set advertiseAddress';
    this.#raise('WARN_ADVERTISE_LOOPBACK', text, { host });
  }

  addressLost(former: string, interfaces: readonly string[]): void {
    const text =
      `this machine no longer has the address ${former}, which this node advertises: restart it ` +
      `with bindAddress or advertiseAddress set to one that the machine has (${interfaces.join(', ')})`;
    this.#throttled('WARN_ADDRESS_CHANGED', text, { former, interfaces });
  }

  addressChanged(former: string, host: string): void {
    const text = `this machine's address changed from ${former} to ${host}; announcing the new address`;
    this.#raise('WARN_ADDRESS_CHANGED', text, { former, host });
  }

  unreached(way: Way, silentMs: number, address: Address, transport: Transport): void {
    if (!this.#throttle.isDue('unreached', way)) return;
    const hosts = transport.interfaceAddresses().map(({ host }) => host);
    const seconds = Math.round(silentMs / 1000);
    const what = way === 'packets' ? 'probed it over UDP' : 'connected to it over TCP';
    const silence = `peers have answered this member for ${seconds} s, but none has ${what} at ${formatAddress(address)}`;
    const advice = 'set advertiseAddress and advertisePort to an address that peers can reach';
    const fields = { way, ...address, silentMs, interfaces: hosts };
    if (way === 'packets' && hosts.length > 0 && !hosts.includes(address.host)) {
      const text =
        `${silence}, which is not an address of this machine (${hosts.join(', ')}): ` +
        `${advice}, and forward UDP and TCP from there`;
      return this.#raise('WARN_ADVERTISE_MISMATCH', text, fields);
    }
    const text = `${silence}: allow inbound ${way === 'packets' ? 'UDP' : 'TCP'} on that port, or ${advice}`;
    this.#raise('WARN_UNREACHED', text, fields);
  }

  udpBlocked({ name: node, address }: Peer, local: Address): void {
    const isOtherFamily = address.host.includes(':') !== local.host.includes(':');
    const advice = isOtherFamily
      ? "one of the two listens on IPv4 only: set its bindAddress to '::'"
      : `allow inbound UDP on that port and on this node's (${formatAddress(local)})`;
    const text = `${node} at ${formatAddress(address)} answers over TCP but not over UDP: ${advice}`;
    this.#raise('WARN_UDP_BLOCKED', text, { node, ...address });
  }

  pathMtu({ name: node, address }: Peer, lostBytes: number, packetBytes: number): void {
    const text =
      `packets of ${lostBytes} bytes do not reach ${node} at ${formatAddress(address)}, so ` +
      `this node now sends at most ${packetBytes} bytes per packet: set maxPacketBytes to ${packetBytes} on all members, or raise the MTU of the path`;
    this.#raise('WARN_PATH_MTU', text, { node, ...address, lostBytes, packetBytes });
  }

  noDescriptors(): void {
    this.#throttled('WARN_DESCRIPTORS', `cannot reach other members: ${NO_DESCRIPTORS}`, {});
  }

  // Joining

  joinPartial(attempts: readonly { readonly target: string; readonly message: string }[]): void {
    const failures = attempts.map(({ target, message }) => `${target} (${message})`);
    const text = `joined the cluster, but not through ${listed(failures)}`;
    this.#raise('WARN_JOIN_PARTIAL', text, { attempts });
  }

  alone(afterMs: number, seeds: readonly unknown[], error: unknown): void {
    const text = `no other member was found within ${afterMs / 1_000} s: this node is running alone`;
    this.#raise('WARN_ALONE', text, { seeds, error });
  }

  /** Passes on a problem in the words of a seed source. */
  seeds(message: string, fields: LogFields): void {
    this.#throttled('WARN_SEEDS', message, fields, message);
  }

  seedSourceFailed(error: unknown): void {
    this.seeds(`the seed source failed: ${messageOf(error)}`, { error });
  }

  // What peers send

  /** Warns if refused traffic points to another label, key or wire. @returns false if it is merely invalid */
  foreignTraffic(way: Way, from: Address, refusal: Refusal): boolean {
    const { code } = refusal;
    const advice = MISMATCH_ADVICE[code];
    if (advice !== undefined && this.#throttle.isDue(way, `${code} ${from.host}`)) {
      const text = `${way} from ${formatAddress(from)} are refused: ${refusal.explain().message}; ${advice}`;
      this.#raise('WARN_FOREIGN_TRAFFIC', text, { code, ...from });
    }
    return advice !== undefined;
  }

  clockBehind(from: Address, behindMs: number): void {
    const text =
      `the clock of this machine is ${Math.round(behindMs / 1000)} s behind the time reported by ` +
      `${formatAddress(from)}: synchronise the clocks of all members, preferably with NTP`;
    this.#throttled('WARN_CLOCK_BEHIND', text, { behindMs: Math.round(behindMs), ...from });
  }

  incarnationExhausted(): void {
    const text =
      'this node cannot refute a claim about itself, because the claim has the highest possible incarnation and is probably forged: replace the cluster key';
    this.#throttled('WARN_INCARNATION_EXHAUSTED', text, {});
  }

  hostileTime(fields: LogFields): void {
    const text =
      "tables: an event was refused because its Lamport time is far ahead of the cluster's; it may be forged";
    if (this.#burst.tryTake()) this.#raise('WARN_HOSTILE_TIME', text, fields);
  }

  // Limits

  memberTableFull(maxMembers: number): void {
    const text = `the member table is full at ${maxMembers} nodes; new nodes are rejected`;
    this.#limit('maxMembers', text, { maxMembers });
  }

  relaysFull(maxRelayedProbes: number): void {
    const text = `${maxRelayedProbes} indirect probes are in progress; more are refused`;
    this.#limit('maxRelayedProbes', text, { maxRelayedProbes });
  }

  pushPullsFull(limit: number): void {
    const text = `${limit} push/pulls are being served; more are refused`;
    this.#limit('maxConcurrentPushPulls', text, { limit });
  }

  linksFull(limit: number): void {
    const text = `peers hold ${limit} links open; more are refused`;
    this.#limit('maxInboundLinks', text, { limit });
  }

  inboxFull(limit: number): void {
    const text = `the inbound queue of ${limit} user messages is full; the oldest are dropped`;
    this.#limit('maxWaitingUserMessages', text, { limit });
  }

  claimsDropped(): void {
    this.#limit(
      'maxQueuedBroadcasts',
      'membership updates were dropped before they were fully gossiped',
      {},
    );
  }

  manyRecords(use: StateSize): void {
    this.#limit(
      'maxMembers',
      `the member list ${use.way} in a push/pull is at ${percent(use)} % of the limit`,
      use,
    );
  }

  largeUserState(use: StateSize): void {
    const text =
      `the list of networks that members are on (localState of a Memberlist) takes ${percent(use)} % of the ` +
      `push/pull size limit: leave unused networks`;
    this.#throttled('WARN_LIMIT', text, use, 'user state');
  }

  largeStateForGo(use: StateSize): void {
    const text =
      `member and network state takes ${percent(use)} % of the push/pull size limit of Go nodes: shorten the ` +
      `metadata of members, or split the cluster`;
    this.#throttled('WARN_LIMIT', text, use, 'push/pull');
  }

  oversizeRecord(node: string, sizeBytes: number, limitBytes: number): void {
    const text = `the record of ${node} is too large to be gossiped, so only push/pull carries it: raise maxPacketBytes`;
    this.#throttled('WARN_OVERSIZE', text, { node, sizeBytes, limitBytes }, node);
  }

  oversizeBroadcasts(sizeBytes: number, limitBytes: number): void {
    const text = 'the delegate returned broadcasts beyond its byte limit; they were dropped';
    this.#throttled('WARN_OVERSIZE', text, { sizeBytes, limitBytes });
  }

  /** @param fields - context, such as the affected node or network */
  tableLimit(name: keyof typeof AT_TABLE_LIMIT, limit: number, fields: LogFields = {}): void {
    const text = `the limit of ${limit} is reached: ${AT_TABLE_LIMIT[name]}`;
    this.#limit(name, text, { limit, ...fields });
  }

  tablesDiverge(name: keyof typeof AT_TABLE_LIMIT, limit: number, node: string): void {
    const text = `tables will differ from those of ${node} until the limit is raised or entries are deleted`;
    this.#limit(name, text, { limit, node }, 'diverged');
  }

  /** Passes on a limit in the words of a feature built on networks. */
  featureLimit(message: string, fields: LogFields): void {
    if (this.#throttle.isDue('featureLimit', message) && this.#burst.tryTake())
      this.#raise('WARN_LIMIT', message, fields);
  }

  /** Passes on a likely mistake in how a feature built on networks is called. */
  featureUsage(message: string, fields: LogFields): void {
    this.#throttled('WARN_USAGE', message, fields, message);
  }

  // Keys

  unencrypted(host: string, missing: keyof typeof WITHOUT_ENCRYPTION): void {
    const text = `a public address is advertised and ${WITHOUT_ENCRYPTION[missing]}`;
    this.#raise('WARN_PUBLIC_UNENCRYPTED', text, { host });
  }

  unencryptedInPrivate(host: string, missing: keyof typeof WITHOUT_ENCRYPTION): void {
    const text = `other machines can reach this node and ${WITHOUT_ENCRYPTION[missing]}, or set allowUnencrypted to true if that is meant`;
    this.#raise('WARN_UNENCRYPTED', text, { host });
  }

  keyWorn(fingerprint: string, sealedMessages: number, members: number): void {
    const text =
      `the cluster has encrypted about 2^${Math.floor(Math.log2(sealedMessages * Math.max(1, members)))} messages with ` +
      `key ${fingerprint}, and AES-GCM allows 2^32: rotate the key (rotateKey)`;
    const fields = { fingerprint, sealedMessages, members, limitMessages: 2 ** 32 };
    this.#raise('WARN_KEY_WORN', text, fields);
  }

  rotationFailed({ message, fields }: GossipError): void {
    this.#throttled('WARN_KEY_ROTATION', message, { ...fields });
  }

  rotationWaits(fingerprint: string, isByFile: boolean, late: () => readonly string[]): void {
    if (!this.#throttle.isDue('WARN_KEY_ROTATION')) return;
    const members = late();
    const advice = isByFile
      ? ': put the key into their key files, or add the line "now" to this one to go on without them'
      : '';
    const text = `the rotation to key ${fingerprint} is waiting for ${listed(members)}${advice}`;
    this.#raise('WARN_KEY_ROTATION', text, { fingerprint, members });
  }

  // Files. A `message` comes from an error or from the file store.

  keyLog(path: string, { message }: Error): void {
    this.#throttled('WARN_KEY_LOG', `the key log ${path} cannot be written: ${message}`, { path });
  }

  keyFile(path: string, message: string): void {
    this.#throttled('WARN_KEY_FILE', message, { path });
  }

  keyFileInvalid(path: string, { message }: Error): void {
    this.keyFile(path, `${message}; the keys stay as they are`);
  }

  keyFileNotWritten(path: string, { message }: Error): void {
    const result = 'the member has the current keys, but would restart with the old ones';
    this.keyFile(path, `${message}; ${result}`);
  }

  peersFileExposed(path: string, message: string): void {
    this.#raise('WARN_PEERS_FILE', message, { path });
  }

  peersFile(path: string, fault: keyof typeof PEERS_FILE_FAULTS, error: unknown): void {
    const text = `the peers file ${path} ${PEERS_FILE_FAULTS[fault]}: ${messageOf(error)}`;
    this.#throttled('WARN_PEERS_FILE', text, { path });
  }

  blindOverwrite(
    write: Readonly<Record<'network' | 'table' | 'key' | 'writer' | 'replacedWriter', string>>,
  ): void {
    const { network, table, key, writer, replacedWriter } = write;
    const text =
      `${writer} wrote ${network}/${table}/${key} before it had met its cluster, and so replaced a value ` +
      `from ${replacedWriter} that it had not seen: check the value, and read defaults with get(key) ?? default`;
    this.#throttled('WARN_BLIND_OVERWRITE', text, write, `${network}/${table}`);
  }

  joinedWithoutTables(network: string, members: readonly string[]): void {
    const text =
      `${listed(members)} did not send the tables of network ${network}, so this member goes on without ` +
      'their entries until it reaches them: check that they run and that TCP is open';
    this.#throttled('WARN_SYNC_INCOMPLETE', text, { network, members }, network);
  }

  tableKindsDiffer(clash: Readonly<Record<'network' | 'table' | 'ours' | 'theirs', string>>): void {
    const { network, table, ours, theirs } = clash;
    const text =
      `this member opened ${network}/${table} with ${ours}, and cannot see the entries that were written with ` +
      `${theirs}: open it the same way everywhere, or give each kind its own name`;
    this.#throttled('WARN_TABLE_LIFETIME', text, { network, table }, `${network}/${table}`);
  }

  tablesFileLocked(path: string): void {
    const text = `another process is using the tables file ${path}: this one has read it, and takes it over when the other has gone`;
    this.#raise('WARN_TABLES_FILE', text, { path });
  }

  tablesFileUnsaved(path: string, reason: string): void {
    const text = `the node is stopping, and its latest changes are not in the tables file ${path}: ${reason}`;
    this.#raise('WARN_TABLES_FILE', text, { path });
  }

  tablesFileDamaged(path: string, lines: readonly number[], copy: string | null): void {
    const others = lines.length > 1 ? ` (and ${lines.length - 1} more)` : '';
    const text =
      `the tables file ${path}: line ${String(lines[0])}${others} is damaged and was skipped; ` +
      `all other lines were loaded${copy === null ? '' : `. The original is in ${copy}`}`;
    this.#raise('WARN_TABLES_FILE', text, { path });
  }

  tablesFileFull(path: string, maxBytes: number): void {
    const text = `the tables file ${path} would be larger than ${maxBytes} bytes: changes are kept only in memory`;
    this.#raise('WARN_TABLES_FILE', text, { path });
  }

  tablesFileNotCompacted(path: string, { message }: Error): void {
    const text = `${message}; the file was not compacted and keeps growing`;
    this.#raise('WARN_TABLES_FILE', text, { path });
  }

  tablesFileNotWritten(path: string, { message }: Error): void {
    const text = `${message}; changes are kept in memory and will be written later`;
    this.#raise('WARN_TABLES_FILE', text, { path });
  }

  // Writes

  memberBehind(fields: { node: string; network: string; table: string; behindMs: number }): void {
    const { node, network, table, behindMs } = fields;
    const text =
      `${node} is ${Math.round(behindMs / 1000)} s behind the writes to table ${table} on network ${network}: ` +
      'check its load and the path to it, write less, or raise gossip.maxBytesPerSecond if it is set';
    this.#throttled('WARN_MEMBER_BEHIND', text, fields, node);
  }

  lastingEntriesLost(network: string, entries: number): void {
    const text =
      `no member that stays can take over the ${entries} lasting entries of network ${network}, ` +
      'and no file keeps them: set tables.file';
    this.#raise('WARN_LASTING_LOST', text, { network, entries });
  }

  #limit(name: string, text: string, fields: LogFields, subject = name): void {
    if (!this.#throttle.isDue('WARN_LIMIT', subject)) return;
    const option = `limits.${name}`;
    this.#raise('WARN_LIMIT', `${option}: ${text}`, { option, ...fields });
  }

  #throttled(code: WarningCode, text: string, fields: LogFields, subject = ''): void {
    if (this.#throttle.isDue(code, subject)) this.#raise(code, text, fields);
  }
}

const MISMATCH_ADVICE: { readonly [Code in ErrorCode]?: string } = {
  ERR_LABEL_MISMATCH: 'give both sides the same label, or keep the clusters apart',
  ERR_KEY_MISMATCH: 'add the key of one side to encryption.keys of the other',
  ERR_NOT_SEALED: 'give that node the encryption.keys of this one',
  ERR_SEALED: 'give this node the encryption.keys of that one',
  ERR_CODEC_OTHER_WIRE: 'give both sides the same wire option',
};

const AT_TABLE_LIMIT = {
  maxEntries: 'members with this limit reject new entries from peers',
  maxTombstones: 'deletions are forgotten early, so deleted entries may come back',
  maxNetworks: 'members with this limit see no peers on additional networks',
  maxNetworksPerNode: 'members with this limit do not see a node on further networks',
  maxNodes: 'entries from additional members are rejected',
  maxValueBytes: 'larger values from peers are rejected',
  maxQueuedEvents:
    'events are no longer retransmitted, and members that missed them wait for a bulk sync',
  maxEarlyEventsPerOwner: 'writes of a member that is not known yet wait for a bulk sync',
  maxEarlyEvents: 'writes of members that are not known yet wait for a bulk sync',
  maxWaitingBytes: 'large messages are dropped, and a later bulk sync brings their content',
  maxWaitingAnswers: 'some members get no answer to a bulk sync, and ask others',
};

const WITHOUT_ENCRYPTION = {
  keys: 'nothing is encrypted: set encryption.keys',
  verifyOutgoing:
    'nothing is encrypted although keys are set: set encryption.verifyOutgoing to true',
  verifyIncoming:
    'anyone who can reach it is accepted as a member: set encryption.verifyIncoming to true',
};

const PEERS_FILE_FAULTS = {
  read: 'cannot be read',
  write: 'cannot be written',
  format: 'is not a peers file',
  entry: 'has an invalid entry, which is skipped',
};

function percent({ size, limit }: StateSize): number {
  return Math.floor((100 * size) / limit);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Formats names for a message, truncating a long list. */
export function listed(names: readonly string[]): string {
  const rest = names.length - MAX_LISTED;
  return names.slice(0, MAX_LISTED).join(', ') + (rest > 0 ? ` and ${rest} more` : '');
}

const MAX_LISTED = 5;
