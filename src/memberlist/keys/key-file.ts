import type { RingKey } from '../../codec/index.ts';
import { wireKeyLengths } from '../../codec/index.ts';
import { GossipError, Ticker } from '../../runtime/index.ts';
import { messageOf } from '../warnings.ts';
import type { MemberContext } from '../member-context.ts';
import type { RotationDriver } from './rotation-driver.ts';
import { keyFileText, parseKeyFile } from './key-file-text.ts';
import type { KeySet } from './key-state.ts';
import { compareKeyStates, NO_ROTATION } from './key-state.ts';
import type { SharedKeys } from './shared-keys.ts';

/** A hand-written file has the state `NO_ROTATION`. */
type FileKeys = KeySet<RingKey>;
type Owner = Pick<MemberContext, 'config' | 'ports'>;

/** The key file as it was read at startup. */
export interface SavedKeys {
  readonly keys: FileKeys;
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
 * Stores the cluster's keys in a file, which is rewritten after each change and polled for external edits.
 *
 * Putting a new key first in the file starts a rotation to it. That key is never sent over the network.
 * It takes effect once every member has read it from its own file.
 */
export class KeyFile {
  readonly #context: MemberContext;
  readonly #keys: SharedKeys;
  readonly #driver: RotationDriver;
  readonly #path: string;
  readonly #ticker: Ticker;
  /** The text last read or written; null if a write is needed. */
  #known: string | null;
  #startupWarning: string | null;
  #isWriting = false;
  #onWritten: () => void = () => undefined;
  #isOpen = true;

  constructor(
    context: MemberContext,
    { shared, driver }: { readonly shared: SharedKeys; readonly driver: RotationDriver },
    path: string,
    saved: SavedKeys | null,
  ) {
    this.#context = context;
    this.#keys = shared;
    this.#driver = driver;
    this.#path = path;
    this.#known = saved?.text ?? null;
    this.#startupWarning = saved?.warning ?? null;
    this.#ticker = new Ticker(context.ports, {
      intervalMs: () => POLL_MS,
      onTick: () => this.#poll(),
    });
  }

  start(): void {
    this.#ticker.start();
    if (this.#known === null) this.save();
  }

  /** Stops polling. @param done - called when any pending write finishes, or after a second */
  stop(done: () => void): void {
    this.#isOpen = false;
    this.#ticker.stop();
    if (!this.#isWriting) return done();
    const limit = this.#context.ports.clock.schedule(LAST_WRITE_MS, done);
    this.#onWritten = () => {
      limit.cancel();
      done();
    };
  }

  /** Saves the current keys. A failed write raises a warning and is retried. */
  save(): void {
    this.#known = null;
    if (this.#isWriting) return;
    const { config, ports } = this.#context;
    const date = ports.clock.wallTime?.();
    const usedAt = date === undefined ? null : Math.max(0, Math.round(date - this.#keys.ageMs));
    const text = keyFileText(this.#keys, new TextDecoder().decode(config.label), usedAt);
    this.#isWriting = true;
    this.#known = text;
    ports.files.write(this.#path, text, (error) => {
      this.#isWriting = false;
      if (error !== null) {
        this.#known = null;
        this.#context.warn.keyFileNotWritten(this.#path, error);
      } else if (this.#known === null) return this.save();
      this.#onWritten();
    });
  }

  #poll(): void {
    // Deferred from startup, when no listener is attached yet.
    if (this.#startupWarning !== null) this.#context.warn.keyFile(this.#path, this.#startupWarning);
    this.#startupWarning = null;
    if (this.#isWriting) return;
    if (this.#known === null) return this.save();
    const known = this.#known;
    this.#context.ports.files.read(this.#path, (error, text) => {
      // A write that started during the read makes the result stale.
      if (!this.#isOpen || this.#isWriting || known !== this.#known || text === known) return;
      if (error !== null) return this.#context.warn.keyFile(this.#path, error.message);
      if (text === null) return this.save();
      try {
        const content = parse(text, this.#context);
        this.#known = text;
        this.#apply(content);
      } catch (cause) {
        this.#context.warn.keyFileInvalid(this.#path, fault(this.#path, cause));
      }
    });
  }

  #apply(read: FileKeys): void {
    const lead = read.state === NO_ROTATION ? 0 : compareKeyStates(read.state, this.#keys.state);
    if (lead > 0) this.#keys.follow(read);
    else if (lead < 0) this.save();
    else this.#applyEdited(read);
  }

  #applyEdited({ ring }: FileKeys): void {
    const keys = this.#keys;
    const first = ring[0] as RingKey;
    const isUnderWay = keys.isRotating && first.fingerprint === keys.state.newKey;
    if (first.fingerprint !== keys.ring[0]?.fingerprint && !isUnderWay) {
      this.#driver.order({ key: first.bytes, source: 'file', isRevoking: true }, (error) => {
        if (error === null) return;
        this.#context.warn.keyFile(this.#path, error.message);
        // Make the next poll retry.
        this.#known = '';
      });
      return;
    }
    const written = ring.map(({ bytes }) => bytes);
    keys.changeManually((keyring) => {
      // The old key must stay until the rotation ends.
      if (keys.isRotating) for (const key of written) keyring.add(key);
      else keyring.replace(written, first.bytes);
    });
  }
}

function parse(text: string, { config, ports }: Owner): FileKeys {
  const label = new TextDecoder().decode(config.label);
  const lengths = wireKeyLengths(config.wire);
  const { admitting, ring, state, usedAt } = parseKeyFile(text, { label, lengths });
  const ageMs = usedAt === null ? 0 : Math.max(0, (ports.clock.wallTime?.() ?? 0) - usedAt);
  return { admitting, ring, state: state ?? NO_ROTATION, ageMs };
}

function fault(path: string, cause: unknown): GossipError {
  return new GossipError('ERR_FILE', `the key file ${path}: ${messageOf(cause)}`, { path });
}

const POLL_MS = 2000;
/** How long a pending write may delay closing. */
const LAST_WRITE_MS = 1000;
