import type { RingKey } from '../../codec/index.ts';
import { ringKeyOf, wireKeyLengths } from '../../codec/index.ts';
import type { FileStore } from '../../runtime/index.ts';
import { FILE_STREAMS, GossipError, Ticker, messageOf } from '../../runtime/index.ts';
import type { Uses } from '../../memberlist/index.ts';
import { compareRotations } from '../key-state/key-message.ts';
import type { Edit } from '../key-state/on-file.ts';
import type { Start } from '../key-state/on-start.ts';
import { onStart } from '../key-state/on-start.ts';
import {
  targetKey,
  includesKey,
  isRevoked,
  isSameKey,
  namesOf,
  NO_MOMENT,
  primaryKey,
  usableKeys,
  without,
} from '../key-state/state.ts';
import type { StoredKeys } from '../key-state/stored-keys.ts';
import { isPlainList } from '../key-state/stored-keys.ts';
import { checkVolume, ownFileRules } from '../own-files.ts';
import { keyFileText, parseKeyFile } from './key-file-text.ts';
import { keyStatePath, shownKeyPath, withoutKeyPath } from './key-path.ts';
import type { KeyStore } from './key-store.ts';
import type { KeySurvey } from './key-survey.ts';
import type { WarnContext } from '../warnings.ts';

/*
 * A key file that members wrote, or that does not exist yet, is theirs, and they save their state in it. Any other text
 * is the operator's and is never overwritten, so the state then goes to `PATH.state`, which is read only at a start.
 */

type Owner = Uses<'config' | 'delegates' | 'ports'>;

type Context = Owner & Uses<'events'> & WarnContext;

/** A file as it was read or written. */
type Contents = Readonly<{ text: string; keys: StoredKeys }>;

/** The key file and the saved state, as they were read at startup. */
export interface SavedKeys {
  readonly start: Start;
  readonly file: Contents | null;
  /** Whether the key file came through a pipe, which is read only once. */
  readonly isPipe: boolean;
  /** Whether the key file is the members' own. */
  readonly isOurs: boolean;
  /** Where the state goes otherwise; null if it would not last there. */
  readonly statePath: string | null;
  /** A warning about one of the files, if any. */
  readonly warning: string | undefined;
}

/**
 * Reads the key file and the saved state before the member starts.
 *
 * @throws GossipError with `ERR_FILE` if a file is unreadable or invalid, or if there is neither a file nor a
 * configured key
 */
export async function openKeyFile(path: string, member: Owner): Promise<SavedKeys> {
  const { files } = member.ports;
  // Ask before reading, because the writer may remove its pipe afterwards.
  const isPipe = (await files[FILE_STREAMS]?.volume?.isPipe(path)) ?? false;
  const statePath = isPipe ? null : await keyStatePath(path, files);
  const file = await read(path, member);
  const isHandWritten = file !== null && isPlainList(file.keys);
  const hasState = file !== null && !isHandWritten;
  const state = hasState ? file : statePath === null ? null : await read(statePath, member);
  const list = isHandWritten ? file.keys.ring : member.config.encryption.keys.map(ringKeyOf);
  if (list.length === 0 && state === null)
    throw fault(path, 'it does not exist, and encryption.keys is empty');
  const start = { list, saved: state?.keys ?? null, isHandWritten };
  const isOurs = !isPipe && state === file;
  return { start, file, isPipe, isOurs, statePath, warning: file?.warning ?? state?.warning };
}

async function read(path: string, member: Owner) {
  const [error, text, warning] = await new Promise<Parameters<Parameters<FileStore['read']>[1]>>(
    (resolve) => member.ports.files.read(path, (...found) => resolve(found), ownFileRules(member)),
  );
  if (error !== null) throw withoutKeyPath(error, path);
  return text === null ? null : { text, warning, keys: parse(path, text, member) };
}

type Parts = Readonly<{ store: KeyStore; survey: KeySurvey }>;

/** Follows the operator's edits of the key file, and saves the member's state. It reads the file before each write. */
export class KeyFile {
  readonly #context: Context;
  readonly #parts: Parts;
  readonly #path: string;
  readonly #opened: Pick<SavedKeys, 'isPipe' | 'statePath'>;
  readonly #ticker: Ticker;
  /** What the key file held when it was last followed or written. */
  #known: Contents | null;
  /** What a restart would find. */
  #onDisk: Start;
  #isOurs: boolean;
  /** `KeySurvey.holdUps` when we first saw the edit that waits for a survey; null if none waits. */
  #holdUpsAtEdit: number | null = null;
  /** Work for the next tick, because no listener hears a warning at startup. */
  readonly #later: (() => void)[] = [];
  /** The callers that wait for the end of the reads and writes. */
  readonly #waiting: ((error: GossipError | null) => void)[] = [];
  #hasWritten = false;
  #isUnsaved = false;
  #isBusy = false;
  #isRunning = false;

  constructor(context: Context, parts: Parts, path: string, saved: SavedKeys) {
    this.#context = context;
    this.#parts = parts;
    this.#path = path;
    this.#opened = saved;
    this.#known = saved.file;
    this.#onDisk = saved.start;
    this.#isOurs = saved.isOurs;
    for (const warning of [saved.warning, this.#describeUnusedKeys()])
      if (warning !== undefined) this.#later.push(() => this.#warn(warning));
    this.#ticker = new Ticker(context.ports, {
      intervalMs: () => POLL_MS,
      onTick: () => {
        for (const work of this.#later.splice(0)) work();
        this.#sync();
      },
    });
  }

  /** Fingerprints of the keys in a typed list. If all are revoked, or there is none, those that a restart would have. */
  get listed(): readonly string[] {
    const { isHandWritten, list } = this.#onDisk;
    const isValid = namesOf(list).some((name) => !isRevoked(this.#parts.store.keys, name));
    return namesOf(isHandWritten && isValid ? list : this.#atRestart());
  }

  start(): void {
    this.#isRunning = true;
    this.#ticker.start();
    const { saved } = this.#onDisk;
    const { keys } = this.#parts.store;
    if (saved === null) return this.saveAge();
    if (saved.configured.join() !== keys.lastList.join()) this.save();
  }

  /**
   * Stops polling, and reads the file a last time, because an edit since the last poll may have erased what we saved.
   *
   * @param done - called when any pending write finishes, or after a second
   */
  stop(done: () => void): void {
    if (!this.#isRunning) return done();
    this.#isRunning = false;
    this.#ticker.stop();
    const limit = this.#context.ports.clock.schedule(LAST_WRITE_MS, done);
    this.#waiting.push(() => {
      limit.cancel();
      done();
    });
    this.#sync();
  }

  /**
   * Saves the current keys. A failed write raises a warning and is retried.
   *
   * @param done - gets the error if the write fails, even if the folder is meant to be read-only
   */
  save(done?: (error: GossipError | null) => void): void {
    if (done !== undefined) this.#waiting.push(done);
    this.#isUnsaved = true;
    this.#sync();
  }

  /** Calls back once the running reads and writes have ended, or after a second, so that a sick disk holds nobody up. */
  afterWrites(done: () => void): void {
    if (!this.#isBusy) return done();
    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      limit.cancel();
      done();
    };
    const limit = this.#context.ports.clock.schedule(LAST_WRITE_MS, end);
    this.#waiting.push(end);
  }

  /** Saves the age of the key, so that it outlasts a restart of all members. Only a schedule begins a state for that. */
  saveAge(): void {
    const hasSchedule = this.#context.config.encryption.rotateEveryMs !== false;
    if (hasSchedule || this.#isOurs || this.#onDisk.saved !== null) this.save();
  }

  #warn(text: string): void {
    const shownPath = shownKeyPath(this.#path);
    this.#context.warn.keyFile(shownPath, text.replaceAll(this.#path, shownPath));
  }

  /** Describes the keys that the operator has given to this start in vain. */
  #describeUnusedKeys(): string | undefined {
    const { keys } = this.#parts.store;
    const { isHandWritten, list } = this.#onDisk;
    const [first] = namesOf(list);
    if (first !== undefined && first !== keys.lastList[0])
      return `the new first key, ${first}, is not used, because the member's saved state says that it is revoked: choose a fresh key`;
    const configured = this.#context.config.encryption.keys.map(ringKeyOf);
    const unused = namesOf(
      without(configured, [...usableKeys(keys), ...(isHandWritten ? list : [])]),
    ).filter((name) => isHandWritten || !isRevoked(keys, name));
    if (unused.length === 0) return undefined;
    return `the key ${unused.join(' and ')} in encryption.keys is not used, because the ${isHandWritten ? 'hand-written ' : ''}key file ${this.#path} wins: change the key in that file`;
  }

  /** Reads the key file, follows an edit, and writes what is unsaved. */
  #sync(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    if (this.#opened.isPipe) return this.#write();
    const onRead = (failure: GossipError | null, text: string | null): void => {
      const error = failure && withoutKeyPath(failure, this.#path);
      if (error !== null) this.#warn(error.message);
      else if (text === null)
        this.#isUnsaved ||= this.#isOurs && this.#isRunning && this.#known !== null;
      else if (text !== this.#known?.text) this.#follow(text);
      // A file that cannot be read may hold an edit.
      if (error !== null && this.#isOurs) this.#rest(error);
      else this.#write();
    };
    this.#context.ports.files.read(this.#path, onRead, ownFileRules(this.#context));
  }

  #follow(text: string): void {
    let read: StoredKeys;
    try {
      read = parse(this.#path, text, this.#context);
    } catch (error) {
      this.#leaveToOperator();
      return this.#context.warn.keyFileInvalid(shownKeyPath(this.#path), error as Error);
    }
    const [{ ring, isUrgent, state }, known] = [read, this.#known?.keys];
    if (isPlainList(read)) {
      this.#leaveToOperator();
      if (this.#mustWait(ring)) return;
      this.#onDisk = { ...this.#onDisk, list: ring, isHandWritten: true };
      this.#known = { text, keys: read };
      return this.#apply({ ring, isUrgent });
    }
    // Either a member that shares the file has saved its state, or the operator has changed some lines of ours.
    const list = this.#context.config.encryption.keys.map(ringKeyOf);
    this.#onDisk = { list, saved: read, isHandWritten: false };
    this.#known = { text, keys: read };
    this.#isOurs = true;
    const lead = compareRotations(state, this.#parts.store.keys.state);
    this.#isUnsaved ||= lead < 0;
    if (lead === 0 && known !== undefined && compareRotations(state, known.state) === 0)
      this.#apply({ ring, isUrgent, previous: namesOf(known.ring) });
  }

  /** The operator's text has erased our state, which goes beside the file from now on. */
  #leaveToOperator(): void {
    if (!this.#isOurs) return;
    this.#isOurs = false;
    this.#isUnsaved = true;
    this.#onDisk = { ...this.#onDisk, saved: null };
  }

  /**
   * A list that brings back a key which has just left the file is a correction if another member still has that key, and
   * an outdated text otherwise. So it waits until a survey has found such a member, or has revoked the key.
   */
  #mustWait(ring: readonly RingKey[]): boolean {
    const { survey, store } = this.#parts;
    const isBack = namesOf(ring).some((name) => store.keys.dropped.includes(name));
    const mustWait = isBack && survey.holdUps === (this.#holdUpsAtEdit ??= survey.holdUps);
    if (!mustWait) this.#holdUpsAtEdit = null;
    return mustWait;
  }

  #apply(edit: Edit): void {
    const { store } = this.#parts;
    const brought = without(edit.ring.slice(1), usableKeys(store.keys));
    const { lastList } = store.keys;
    const { keys, refusedKey } = store.apply({ type: 'file', ...edit });
    if (refusedKey !== undefined) {
      this.#isUnsaved ||= this.#isOurs;
      const reason = `its first key, ${refusedKey.fingerprint}, is revoked, so correct whatever wrote the file`;
      return this.#context.warn.keyFileInvalid(shownKeyPath(this.#path), fault(this.#path, reason));
    }
    const revoked = namesOf(brought).filter((it) => isRevoked(keys, it) && !lastList.includes(it));
    if (revoked.length > 0) {
      this.#warn(
        `the key file ${this.#path} lists the revoked key ${revoked.join(' and ')}, which stays revoked: correct whatever wrote the file`,
      );
    }
    // Sparing these keys would be unsafe, because a key that is new to us may be an old one that has leaked.
    const doomed = namesOf(brought).filter((name) => !isRevoked(keys, name));
    const { isByFile, isRevoking } = keys.state;
    if (!store.isRotating || !isRevoking || !isByFile || doomed.length === 0) return;
    this.#warn(
      `the key file ${this.#path} adds the key ${doomed.join(' and ')} during a change of its first key, which revokes all others: remove it, and add a fresh key when the change is done, as docs/run/keys.md describes`,
    );
  }

  #write(): void {
    if (!this.#isUnsaved) return this.#rest(null);
    const { config, delegates, ports, warn } = this.#context;
    const { stored } = this.#parts.store;
    const text = keyFileText(stored, new TextDecoder().decode(config.label));
    const path = this.#isOurs ? this.#path : this.#opened.statePath;
    const shownPath = shownKeyPath(path ?? this.#path);
    const onWritten = (error: GossipError | null): void => {
      const trouble = error !== null && !this.#isEnoughToRestart(error) ? error : null;
      delegates.onKeyFileWritten?.(shownPath, trouble?.message ?? null);
      if (trouble !== null) warn.keyFileNotWritten(shownPath, trouble);
      if (error !== null) {
        this.#isUnsaved ||= trouble !== null || (path !== null && !this.#isReadOnly(error));
        return this.#rest(error);
      }
      if (!this.#hasWritten)
        this.#later.push(() => checkVolume(this.#context, 'key', path as string, shownPath));
      this.#hasWritten = true;
      this.#onDisk = { ...this.#onDisk, saved: stored };
      if (this.#isOurs) this.#known = { text, keys: stored };
      this.#isBusy = false;
      if (this.#isUnsaved) this.#sync();
      else this.#rest(null);
    };
    this.#isUnsaved = false;
    if (path !== null)
      return ports.files.write(path, text, (error) =>
        onWritten(error && withoutKeyPath(error, path)),
      );
    const kind = this.#opened.isPipe ? 'a pipe' : 'mounted without its folder';
    onWritten(fault(this.#path, `it is ${kind}, which counts as read-only`));
  }

  #rest(error: GossipError | null): void {
    this.#isBusy = false;
    for (const done of this.#waiting.splice(0)) done(error);
  }

  /** The keys that a restart would have, the one that encrypts first. */
  #atRestart(): readonly RingKey[] {
    return usableKeys(onStart(this.#onDisk, NO_MOMENT));
  }

  /**
   * Whether a restart would still work after a failed write. It would if it began with the current key. If the folder
   * is meant to be read-only, as a mounted secret is, any key with which the member can fetch the current one is enough.
   */
  #isEnoughToRestart(error: GossipError): boolean {
    const { keys } = this.#parts.store;
    if (this.#known === null) return false;
    const atRestart = this.#atRestart();
    if (isSameKey(targetKey(keys) ?? primaryKey(keys), atRestart[0])) return true;
    return this.#isReadOnly(error) && atRestart.some((key) => includesKey(usableKeys(keys), key));
  }

  /**
   * Whether a failed write shows that the folder is meant to be read-only. Permissions show that, unless a member has
   * written there before, or has just done so: a rename follows the write of a temporary file in that folder.
   */
  #isReadOnly({ message }: GossipError): boolean {
    const hasWritten = this.#onDisk.saved !== null || /, rename '/.test(message);
    return /EROFS|read-only/.test(message) || (/EACCES|EPERM/.test(message) && !hasWritten);
  }
}

function parse(path: string, text: string, { config }: Owner): StoredKeys {
  const label = new TextDecoder().decode(config.label);
  try {
    return parseKeyFile(text, { label, lengths: wireKeyLengths(config.wire) });
  } catch (cause) {
    throw fault(path, cause);
  }
}

function fault(given: string, cause: unknown): GossipError {
  const path = shownKeyPath(given);
  return new GossipError('ERR_FILE', `the key file ${path}: ${messageOf(cause)}`, { path });
}

const POLL_MS = 2000;
/** How long a pending write may delay closing. */
const LAST_WRITE_MS = 1000;
