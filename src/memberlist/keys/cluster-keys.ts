import type { Refusal } from '../../codec/index.ts';
import type { Address, Timer } from '../../runtime/index.ts';
import { Ticker } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import { keyLog } from './key-log.ts';
import { RotationDriver } from './rotation-driver.ts';
import type { SavedKeys } from './key-file.ts';
import { KeyFile } from './key-file.ts';
import { compareKeyStates } from './key-state.ts';
import { FIRST_REQUEST_TOKEN, KeyRequests } from './key-requests.ts';
import { SharedKeys } from './shared-keys.ts';

/** The context of a component that needs the cluster's keys. */
export interface KeysContext extends MemberContext {
  readonly clusterKeys: ClusterKeys;
}

/**
 * Keeps keys in sync across the cluster. This is the entry point to the rotation code.
 *
 * ```
 *   datagram ─▶ shared-keys ◀─ driver      sends each step to every member
 *                    ▲  └────▶ key-file    stores the keys across restarts
 *                    └──────── requests    fetches the keys after a missed rotation
 * ```
 */
export class ClusterKeys {
  readonly shared: SharedKeys;
  readonly driver: RotationDriver;
  readonly requests: KeyRequests;
  readonly #context: MemberContext;
  readonly #file: KeyFile | null;
  readonly #logKeys: (() => void) | null;
  readonly #schedule: Ticker | null = null;
  /** Hosts whose traffic we could not decrypt, each with the timer for its warning. */
  readonly #pendingWarnings = new Map<string, Timer>();

  constructor(context: MemberContext, saved: SavedKeys | null) {
    this.#context = context;
    const { keyFile, keyLogFile, rotateEveryMs } = context.config.encryption;
    this.#logKeys = keyLogFile === null ? null : keyLog(context, keyLogFile);
    this.shared = new SharedKeys(context, saved?.keys ?? null, () => {
      this.#logKeys?.();
      this.driver.changed();
      this.#file?.save();
    });
    this.driver = new RotationDriver(context, this.shared);
    this.requests = new KeyRequests(context, this.shared);
    this.#file = keyFile === null ? null : new KeyFile(context, this, keyFile, saved);
    if (rotateEveryMs === false) return;
    this.#schedule = new Ticker(context.ports, {
      intervalMs: () => Math.min(MAX_CHECK_MS, rotateEveryMs / 20),
      onTick: () => this.#rotateIfDue(rotateEveryMs),
    });
  }

  start(): void {
    this.#file?.start();
    this.#schedule?.start();
    // Resume a rotation that a restart interrupted.
    if (this.shared.isRotating) this.driver.changed();
    this.#logKeys?.();
  }

  /** Cancels all timers. @param done - called once the last change is saved to the key file */
  stop(done: () => void): void {
    this.driver.stop();
    this.requests.stop();
    this.#schedule?.stop();
    for (const timer of this.#pendingWarnings.values()) timer.cancel();
    if (this.#file === null) done();
    else this.#file.stop(done);
  }

  /** Handles a key datagram. */
  receive(datagram: Uint8Array, from: Address): void {
    const opened = this.shared.open(datagram);
    if (opened === null) return this.#context.counters.add('keys.dropped');
    const { message, key } = opened;
    this.#pendingWarnings.get(from.host)?.cancel();
    this.#pendingWarnings.delete(from.host);
    if (this.shared.follow(message)) this.driver.overtaken();
    const { state, token, wantsAnswer } = message;
    if (wantsAnswer) this.shared.send(from, key, token, 'answer');
    if (!wantsAnswer && token >= FIRST_REQUEST_TOKEN) this.requests.end(token, true);
    else if (compareKeyStates(state, this.shared.state) === 0) this.driver.onSameState(message);
  }

  /**
   * Reports refused traffic. If none of our keys decrypts it and a member sent it, we may have missed a rotation.
   * After a rotation, it may be a new member with an old key. In both cases, we warn only if no key exchange follows.
   */
  refused(what: 'packets' | 'streams', from: Address, refusal: Refusal): void {
    const warn = (): void => {
      if (this.#context.warn.foreignTraffic(what, from, refusal)) return;
      this.#context.ports.logger.warn(
        { what, code: refusal.code, ...from },
        'invalid traffic was refused',
      );
    };
    if (refusal.code !== 'ERR_KEY_MISMATCH') return warn();
    const isMember = this.#context.endpoints.find(from) !== undefined;
    if (isMember) this.requests.ask(from);
    else if (this.shared.state.rotation === 0) return warn();
    if (this.#pendingWarnings.has(from.host) || this.#pendingWarnings.size >= MAX_PENDING_WARNINGS)
      return;
    const timer = this.#context.ports.clock.schedule(WARNING_DELAY_MS, () => {
      this.#pendingWarnings.delete(from.host);
      warn();
    });
    this.#pendingWarnings.set(from.host, timer);
  }

  #rotateIfDue(everyMs: number): void {
    const { ageMs, isRotating } = this.shared;
    if (isRotating || ageMs < everyMs) return;
    const key = this.shared.randomKey();
    this.driver.order({ key, source: 'schedule', isRevoking: false }, (error) => {
      if (error !== null) this.#context.warn.rotationFailed(error);
    });
  }
}

/** Delay before warning about an unknown key. A key request takes up to 1.6 s. */
const WARNING_DELAY_MS = 3000;
/** Maximum number of hosts with a pending warning. */
const MAX_PENDING_WARNINGS = 64;
/** Maximum interval between checks of the key's age. */
const MAX_CHECK_MS = 60_000;
