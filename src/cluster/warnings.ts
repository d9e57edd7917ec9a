import type { Refusal } from '../codec/index.ts';
import type { MemberContext, Peer } from '../memberlist/index.ts';
import { listed, Warnings } from '../memberlist/index.ts';
import type { Address, ErrorCode, Exposure, GossipError } from '../runtime/index.ts';
import { excerpt, exposedVolumeText, formatAddress, messageOf } from '../runtime/index.ts';

/** The context of a component that raises this layer's warnings. */
export type WarnContext = Pick<MemberContext<ClusterWarnings>, 'warn'>;

/** SWIM's warnings, and those about seeds, keys and their files. */
export class ClusterWarnings extends Warnings {
  #lastPartial = '';

  // Seeds

  /**
   * Warns of a seed that looks mistyped. It is only a note, which `status` does not count as a problem, because the
   * other seeds may work. Each kind of mistake is raised once a minute.
   */
  mistakenSeed(seed: string, mistake: string): void {
    if (!this.throttle.isDue('WARN_SEEDS', mistake)) return;
    // What stands before an `@` may be a password.
    const shown = excerpt(seed.slice(seed.lastIndexOf('@') + 1));
    const text = `the seed ${JSON.stringify(shown)} ${mistake}`;
    this.raise('WARN_SEEDS', text, { seed: shown }, { isNote: true });
  }

  /** @param route - a seed, and the address from which this machine reaches it */
  seedsElsewhere(
    host: string,
    { seed, source }: { readonly seed: string; readonly source: string },
    { bindAddress }: { readonly bindAddress: string | null },
  ): void {
    const isV6 = source.includes(':');
    const way = isV6 === host.includes(':') ? 'on another network' : `only on IPv${isV6 ? 6 : 4}`;
    const listens = [null, '::', isV6 ? '::' : '0.0.0.0'].includes(bindAddress);
    const text =
      `this member advertises ${host}, but its seeds, such as ${seed}, are ${way}, so other members probably cannot reach it: ` +
      `set NETWORKDB_ADVERTISE=${source} for joinCluster(), or the option advertiseAddress` +
      (listens ? '' : ', and leave out the option bindAddress');
    this.raise('WARN_ADVERTISE_MISMATCH', text, { host, seed, source });
  }

  sharedAddress(seed: Address, own: Address): void {
    if (!this.throttle.isDue('unreached', 'shared')) return;
    const text =
      `this member and its seed ${formatAddress(seed)} both advertise ${formatAddress(own)}, so they cannot reach each other: ` +
      'give each its own address, with NETWORKDB_ADVERTISE for joinCluster(), or the option advertiseAddress';
    this.raise('WARN_ADVERTISE_MISMATCH', text, { ...own, seed: seed.host });
  }

  joinPartial(
    attempts: readonly { readonly target: string; readonly message: string }[],
    hasPeers: boolean,
  ): void {
    const failures = attempts.map(({ target, message }) => `${target} (${message})`);
    const text = hasPeers
      ? `joined the cluster, but not through ${listed(failures)}: if those are gone for good, take them off the seeds`
      : `met no other member, and could not reach ${listed(failures)}: unless this is the first member, check the seeds, and that their ports are open`;
    // A lone node repeats its join for as long as it waits.
    if (hasPeers || text !== this.#lastPartial) this.raise('WARN_JOIN_PARTIAL', text, { attempts });
    this.#lastPartial = text;
  }

  /** It is only a note, because that happens after any reload. */
  seedFollowed(seed: Address, otherPort: number): void {
    if (!this.throttle.isDue('WARN_SEEDS', 'followed')) return;
    const text =
      `nothing listens at the seed ${formatAddress(seed)}, so this member joins the one on port ${otherPort} of that host, which has its key and that port in its range: ` +
      'if that is your cluster, leave the port out of the seed; if not, give the two clusters different keys';
    this.raise('WARN_SEEDS', text, { ...seed, otherPort }, { isNote: true });
  }

  seedMoved(seed: Address, otherPort: number): void {
    const text =
      `nothing listens at the seed ${formatAddress(seed)}, and the process on port ${otherPort} of that host is ignored, because it has not shown that it has this member's key and ${seed.port} among its ports: ` +
      'if it is a member of this cluster, leave the port out of the seed';
    this.raise('WARN_SEEDS', text, { ...seed, otherPort });
  }

  // Keys

  firstKeyBesidePeers(): void {
    const text =
      'this member had no key, so it now encrypts, and is cut off from each member that lacks the new key: ' +
      'to turn on encryption without a split, restart the members as in docs/run/keys.md#turn-on-encryption';
    this.usage(text, {}, { isNote: true });
  }

  /** Warns if refused traffic points to another label, key or wire. @returns false if it is merely invalid */
  foreignTraffic(way: 'packets' | 'streams', from: Address, refusal: Refusal): boolean {
    const { code } = refusal;
    const advice = MISMATCH_ADVICE[code];
    if (advice !== undefined && this.throttle.isDue(way, `${code} ${from.host}`)) {
      const text = `${way} from ${formatAddress(from)} are refused: ${refusal.explain().message}; ${advice}`;
      this.raise('WARN_FOREIGN_TRAFFIC', text, { code, ...from });
    }
    return advice !== undefined;
  }

  keyReturned(fingerprint: string): void {
    const text = `the revoked key ${fingerprint} was added again, which lets its holders in: remove it, unless you mean to use it again`;
    this.raise('WARN_KEY_ROTATION', text, { reason: 'returned', fingerprint });
  }

  /**
   * Warns that other members lack our key. The text names no peer, so that the command `doctor` shows one finding
   * however many peers refuse the key.
   */
  keyLackingThere(address: Address, fingerprint: string): void {
    const text =
      `this member encrypts with key ${fingerprint}, which other members lack, so its traffic is refused there: ` +
      'add that key on all your members (keyring.add), or put the previous key first again on this one (keyring.use)';
    const fields = { code: 'ERR_KEY_MISMATCH', ...address, fingerprint };
    this.throttled('WARN_FOREIGN_TRAFFIC', text, fields, 'lacking there');
  }

  keyLackingHere({ name, address }: Peer, fingerprint: string): void {
    const text =
      `${name} encrypts with key ${fingerprint}, which this member lacks, so its traffic is refused here: ` +
      `if that is your new key, add it on all members (keyring.add); or else put a key that all have first on ${name} (keyring.use)`;
    const fields = { code: 'ERR_KEY_MISMATCH', ...address, fingerprint };
    this.throttled('WARN_FOREIGN_TRAFFIC', text, fields, 'lacking here');
  }

  rotationFailed(
    reason: 'revoked' | 'removal' | 'majority' | 'failed',
    message: string,
    fields: GossipError['fields'] = { members: [] },
  ): void {
    this.throttled('WARN_KEY_ROTATION', message, { ...fields, reason });
  }

  rotationWaits(fingerprint: string, isByFile: boolean, late: () => readonly string[]): void {
    if (!this.throttle.isDue('WARN_KEY_ROTATION')) return;
    const members = late();
    const advice = isByFile
      ? ': if they are yours, update their key files; to go on without them, add the line "now" to this one'
      : ': see with networkdb status why they do not answer';
    const text = `the rotation to key ${fingerprint} is waiting for ${listed(members)}${advice}`;
    this.raise('WARN_KEY_ROTATION', text, { reason: 'waiting', fingerprint, members });
  }

  // Files. A `message` comes from an error or from the file store.

  keyLog(path: string, { message }: Error): void {
    const text = `the key log ${path} cannot be written: ${message}. Only the decoding of captures needs it: correct encryption.keyLogFile, or leave it out`;
    this.throttled('WARN_KEY_LOG', text, { path });
  }

  keyFile(path: string, message: string): void {
    this.throttled('WARN_KEY_FILE', message, { path });
  }

  keyFileInvalid(path: string, { message }: Error): void {
    this.keyFile(
      path,
      `${message}; the keys stay as they are, but correct the file before the next restart`,
    );
  }

  keyFileNotWritten(path: string, { message }: Error): void {
    const result =
      'the member has the current keys, but would restart with the old ones: make its folder writable, or put the current key into its configuration';
    this.keyFile(path, `${message}; ${result}`);
  }

  volumeExposes(kind: 'key' | 'peers', path: string, exposure: Exposure): void {
    const text = exposedVolumeText(`the ${kind} file ${path}`, exposure);
    this.raise(kind === 'key' ? 'WARN_KEY_FILE' : 'WARN_PEERS_FILE', text, { path });
  }

  peersFileExposed(path: string, message: string): void {
    this.raise('WARN_PEERS_FILE', message, { path });
  }

  peersFile(path: string, fault: keyof typeof PEERS_FILE_FAULTS, error: unknown): void {
    const text = `the peers file ${path} ${PEERS_FILE_FAULTS[fault]}: ${messageOf(error)}. It holds no tables, only addresses for the next start: correct its path and permissions, or delete it`;
    this.throttled('WARN_PEERS_FILE', text, { path });
  }
}

const MISMATCH_ADVICE: { readonly [Code in ErrorCode]?: string } = {
  ERR_LABEL_MISMATCH: 'give both sides the same label, or keep the clusters apart',
  ERR_KEY_MISMATCH:
    'that node has another key, or a change of key has shut it out: if it is yours, restart it with your current configuration, but first see in its log whether that loses entries',
  ERR_NOT_SEALED:
    'that node has no key: if it is yours, restart it with your current configuration',
  ERR_SEALED: 'give this node the encryption.keys of that one',
  ERR_CODEC_OTHER_WIRE: 'give both sides the same wire option',
};

const PEERS_FILE_FAULTS = {
  read: 'cannot be read',
  write: 'cannot be written',
  format: 'is not a peers file',
  entry: 'has an invalid entry, which is skipped',
};
