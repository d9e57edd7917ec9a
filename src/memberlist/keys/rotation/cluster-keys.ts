import type { Keyring } from '../../../codec/index.ts';
import type { Address, Timer } from '../../../runtime/index.ts';
import { Ticker } from '../../../runtime/index.ts';
import type { MemberContext } from '../../member-context.ts';
import { EndpointIndex } from '../../members/endpoint-index.ts';
import type { KeyLog } from '../key-log.ts';
import type { OrderedRotation, RotationEnd } from './driver.ts';
import { RotationDriver } from './driver.ts';
import type { SavedKeys } from './key-file.ts';
import { KeyFile, keySetOf } from './key-file.ts';
import { compareKeyStates } from './key-state.ts';
import type { KeyAnswer } from './key-questions.ts';
import { FIRST_QUESTION, KeyQuestions } from './key-questions.ts';
import type { NewRotation } from './shared-keys.ts';
import { SharedKeys } from './shared-keys.ts';

/**
 * Keeps keys in sync across the cluster. This is the entry point to the rotation code.
 *
 * ```
 *   datagram ─▶ shared-keys ◀─ driver      sends each step to every member
 *                    ▲  └────▶ key-file    stores the keys across restarts
 *                    └──────── questions   fetches the keys after a missed rotation
 * ```
 */
export class ClusterKeys {
  readonly shared: SharedKeys;
  readonly #core: MemberContext;
  readonly #driver: RotationDriver;
  readonly #questions: KeyQuestions;
  readonly #file: KeyFile | null;
  readonly #schedule: Ticker | null;
  readonly #endpoints: EndpointIndex;
  /** Hosts whose traffic we could not decrypt, each with the timer for its warning. */
  readonly #doubts = new Map<string, Timer>();

  constructor(
    core: MemberContext,
    keyring: Keyring,
    keyLog: KeyLog | null,
    saved: SavedKeys | null,
  ) {
    this.#core = core;
    const { keyFile: path, rotateEveryMs } = core.config.encryption;
    const now = core.ports.clock.wallTime?.();
    const known =
      saved === null || saved.content.state === null ? null : keySetOf(saved.content, now);
    this.shared = new SharedKeys(core, keyring, keyLog, known);
    this.#driver = new RotationDriver(core, this.shared);
    this.#questions = new KeyQuestions(core, this.shared);
    this.#endpoints = new EndpointIndex(core.table);
    this.#file =
      path === null
        ? null
        : new KeyFile(core, { keys: this.shared, driver: this.#driver, path }, saved);
    this.#schedule =
      rotateEveryMs === false
        ? null
        : new Ticker(core.ports, {
            intervalMs: () => Math.min(MAX_LOOK_MS, rotateEveryMs / 20),
            onTick: () => {
              this.#rotateIfDue(rotateEveryMs);
            },
          });
    this.shared.onChange = () => {
      this.#driver.changed();
      this.#file?.save();
    };
  }

  start(): void {
    this.#file?.start();
    this.#schedule?.start();
    // Resume a rotation that a restart interrupted.
    if (this.shared.isRotating) this.#driver.changed();
  }

  /** Cancels all timers. @param done - called once the last change is saved to the key file */
  stop(done: () => void): void {
    this.#driver.stop();
    this.#questions.stop();
    this.#schedule?.stop();
    for (const doubt of this.#doubts.values()) doubt.cancel();
    this.#doubts.clear();
    if (this.#file === null) done();
    else this.#file.stop(done);
  }

  /** Handles a key datagram. */
  receive(datagram: Uint8Array, from: Address): void {
    const opened = this.shared.open(datagram);
    if (opened === null) return this.#core.counters.add('keys.dropped');
    const { told, key } = opened;
    this.#doubts.get(from.host)?.cancel();
    this.#doubts.delete(from.host);
    if (this.shared.follow(told)) this.#driver.overtaken();
    if (told.wantsAnswer) {
      const answer = this.shared.seal(key, { token: told.token, wantsAnswer: false });
      this.#core.ports.transport.sendPacket(from, answer);
    }
    if (!told.wantsAnswer && told.token >= FIRST_QUESTION) this.#questions.answered(told.token);
    else if (compareKeyStates(told.state, this.shared.state) === 0) this.#driver.heard(told);
  }

  /** Requests a peer's keys. @returns a function that cancels the request without calling `done` */
  ask(to: Address, done: KeyAnswer): () => void {
    return this.#questions.ask(to, done);
  }

  /** Rotates the key of the whole cluster. */
  rotate(rotation: NewRotation, done: RotationEnd): OrderedRotation {
    return this.#driver.order(rotation, done);
  }

  /**
   * Handles traffic that none of our keys decrypts. If a member sent it, we may have missed a rotation. After a
   * rotation, it may be a new member with an old key. In both cases, we warn only if no key exchange follows soon.
   *
   * @param tell - raises the warning
   */
  foreign(from: Address, tell: () => void): void {
    const isMember = this.#endpoints.find(from) !== undefined;
    if (isMember) this.#questions.ask(from, ignore);
    else if (this.shared.state.rotation === 0) return tell();
    if (this.#doubts.has(from.host) || this.#doubts.size >= MAX_DOUBTS) return;
    const doubt = this.#core.ports.clock.schedule(DOUBT_MS, () => {
      this.#doubts.delete(from.host);
      tell();
    });
    this.#doubts.set(from.host, doubt);
  }

  #rotateIfDue(everyMs: number): void {
    const { ageMs, isRotating } = this.shared;
    if (isRotating || ageMs < everyMs) return;
    const key = new Uint8Array(this.shared.ring[0]?.bytes.length ?? 0);
    this.#core.ports.entropy.fill(key);
    const rotation = { isGiven: false, isRevoking: false, isByFile: false, isAutomatic: true };
    this.#driver.order({ key, ...rotation }, (error) => {
      const { events, reminders } = this.#core;
      if (error === null || !reminders.isDue('rotation')) return;
      events.warn('WARN_KEY_ROTATION', error.message, { ...error.fields });
    });
  }
}

function ignore(): void {
  // Nothing to do: if the reply updated our keys, later packets will decrypt.
}

/** Delay before warning about an unknown key. A key request takes up to 1.6 s. */
const DOUBT_MS = 3000;
/** Maximum number of hosts with a pending warning. */
const MAX_DOUBTS = 64;
/** Maximum interval between checks of the key's age. */
const MAX_LOOK_MS = 60_000;
