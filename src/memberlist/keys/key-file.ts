import type { RingKey } from '../../codec/index.ts';
import { wireKeyLengths } from '../../codec/index.ts';
import { GossipError, Ticker } from '../../runtime/index.ts';
import { messageOf } from '../warner.ts';
import type { Uses } from '../member-context.ts';
import { includesKey, isSameKey } from './held-keys.ts';
import type { StoredKeys } from './key-file-text.ts';
import { keyFileText, parseKeyFile } from './key-file-text.ts';
import { compareKeyStates } from './key-state.ts';
import type { SharedKeys } from './shared-keys.ts';

type Context = Uses<'config' | 'ports' | 'warn'>;

type Owner = Uses<'config' | 'ports'>;

/** The key file as it was read at startup. */
export interface SavedKeys {
  readonly keys: StoredKeys;
  readonly text: string;
  /** A warning about the file, if any. */
  readonly warning: string | null;
}

/**
 * Reads the key file before the member starts. Returns null if it does not exist yet.
 *
 * @throws GossipError with `ERR_FILE`, also when there is neither a file nor a key
 */
export async function openKeyFile(path: string, member: Owner): Promise<SavedKeys | null> {
  return new Promise((resolve, reject) => {
    member.ports.files.read(path, (error, text, warning) => {
      if (error !== null) return reject(error);
      if (text === null && member.config.encryption.keys.length > 0) return resolve(null);
      try {
        if (text === null) throw new Error('it does not exist, and encryption.keys is empty');
        resolve({ keys: parse(text, member), text, warning: warning ?? null });
      } catch (cause) {
        reject(fault(path, cause));
      }
    });
  });
}

/**
 * Stores the member's keys in a file, and follows what others write into it.
 *
 * The file need not show our keys: it may be a read-only secret while the cluster rotates. So an edit means the
 * difference from what the file held before. A new first key starts a rotation to it, other new keys are added, and
 * keys that are gone are removed. The file is read before each write, so that an earlier edit is not lost.
 */
export class KeyFile {
  readonly #context: Context;
  readonly #keys: SharedKeys;
  readonly #path: string;
  readonly #ticker: Ticker;
  /** What the file held when it was last read or written. */
  #known: { readonly text: string; readonly ring: readonly RingKey[] } | null;
  #startupWarning: string | null;
  #isUnsaved: boolean;
  #isBusy = false;
  #onIdle: () => void = () => undefined;
  #isOpen = true;

  constructor(context: Context, keys: SharedKeys, path: string, saved: SavedKeys | null) {
    this.#context = context;
    this.#keys = keys;
    this.#path = path;
    this.#known = saved && { text: saved.text, ring: saved.keys.ring };
    this.#isUnsaved = saved === null;
    this.#startupWarning = saved?.warning ?? null;
    this.#ticker = new Ticker(context.ports, {
      intervalMs: () => POLL_MS,
      onTick: () => {
        // Deferred from startup, when no listener is attached yet.
        if (this.#startupWarning !== null) context.warn.keyFile(path, this.#startupWarning);
        this.#startupWarning = null;
        this.#sync();
      },
    });
  }

  start(): void {
    this.#ticker.start();
    if (this.#isUnsaved) this.#sync();
  }

  /** Stops polling. @param done - called when any pending write finishes, or after a second */
  stop(done: () => void): void {
    this.#isOpen = false;
    this.#ticker.stop();
    if (!this.#isBusy) return done();
    const limit = this.#context.ports.clock.schedule(LAST_WRITE_MS, done);
    this.#onIdle = () => {
      limit.cancel();
      done();
    };
  }

  /** Saves the current keys. A failed write raises a warning and is retried. */
  save(): void {
    this.#isUnsaved = true;
    this.#sync();
  }

  /** Reads the file, follows an edit, and writes what is unsaved. */
  #sync(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#context.ports.files.read(this.#path, (error, text) => {
      if (error !== null) this.#context.warn.keyFile(this.#path, error.message);
      else if (text === null) this.#isUnsaved = true;
      const isKnown = text === null || text === this.#known?.text || this.#follow(text);
      if (error === null && isKnown && this.#isUnsaved) this.#write();
      else this.#rest();
    });
  }

  #write(): void {
    const { config, ports, warn } = this.#context;
    const { stored } = this.#keys;
    const text = keyFileText(stored, new TextDecoder().decode(config.label));
    this.#isUnsaved = false;
    ports.files.write(this.#path, text, (error) => {
      if (error !== null) {
        // Nothing is lost if a read-only secret has the key that a restart needs.
        const needed = this.#keys.awaited ?? (stored.ring[0] as RingKey);
        if (!isSameKey(needed, this.#known?.ring[0])) {
          this.#isUnsaved = true;
          warn.keyFileNotWritten(this.#path, error);
        }
        return this.#rest();
      }
      this.#known = { text, ring: stored.ring };
      this.#isBusy = false;
      if (this.#isUnsaved) this.#sync();
      else this.#rest();
    });
  }

  #rest(): void {
    this.#isBusy = false;
    this.#onIdle();
  }

  /** @returns whether the file may be overwritten; an edit that we could not follow stays for its author or the next start */
  #follow(text: string): boolean {
    if (!this.#isOpen) return false;
    let read: StoredKeys;
    try {
      read = parse(text, this.#context);
    } catch (cause) {
      this.#context.warn.keyFileInvalid(this.#path, fault(this.#path, cause));
      return false;
    }
    const before = this.#known?.ring ?? [];
    this.#known = { text, ring: read.ring };
    const first = read.ring[0] as RingKey;
    const lead = compareKeyStates(read.state, this.#keys.state);
    const isOurs = read.sendable.includes(first.fingerprint);
    if (lead > 0) this.#keys.restore(read);
    else if (lead < 0 && isOurs && !isSameKey(first, before[0])) this.#isUnsaved = true;
    else this.#followEdit(read, before);
    return true;
  }

  #followEdit({ isUrgent, ring }: StoredKeys, before: readonly RingKey[]): void {
    const keys = this.#keys;
    const [first, ...others] = ring as [RingKey, ...RingKey[]];
    const awaited = keys.isRotating && keys.state.isByFile ? keys.awaited : null;
    const isNew = ![before[0], keys.ring[0], awaited ?? undefined].some((key) =>
      isSameKey(first, key),
    );
    if (isNew) keys.begin({ key: first.bytes, source: 'file', isRevoking: true });
    else if (awaited !== null && keys.state.step === 'added' && !includesKey(ring, awaited))
      keys.stop();
    if (isUrgent) keys.hurry();
    for (const key of others.filter((each) => !includesKey(before, each))) {
      keys.changeManually('add', (keyring) => keyring.add(key.bytes));
    }
    // The old key must stay until a rotation ends.
    if (keys.isRotating) return;
    for (const key of keys.ring.slice(1)) {
      if (!includesKey(before, key) || includesKey(ring, key)) continue;
      keys.changeManually('remove', (keyring) => keyring.remove(key.bytes));
    }
  }
}

function parse(text: string, { config }: Owner): StoredKeys {
  const label = new TextDecoder().decode(config.label);
  return parseKeyFile(text, { label, lengths: wireKeyLengths(config.wire) });
}

function fault(path: string, cause: unknown): GossipError {
  return new GossipError('ERR_FILE', `the key file ${path}: ${messageOf(cause)}`, { path });
}

const POLL_MS = 2000;
/** How long a pending write may delay closing. */
const LAST_WRITE_MS = 1000;
