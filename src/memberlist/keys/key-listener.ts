import type { RingKey } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import { includesKey, isSameKey } from '../key-state/held-keys.ts';
import type { Envelope, KeyPost } from './key-post.ts';
import type { KeyRequests } from './key-requests.ts';
import type { KeyMessage } from '../key-state/key-state.ts';
import {
  compareKeyStates,
  FIRST_REQUEST_TOKEN,
  isUnderWay,
  lineageName,
} from '../key-state/key-state.ts';
import type { Retirement } from './retirement.ts';
import type { RotationDriver } from './rotation-driver.ts';
import type { SharedKeys } from './shared-keys.ts';

type Context = Uses<'keyring' | 'table'>;

interface Parts {
  readonly shared: SharedKeys;
  readonly driver: RotationDriver;
  readonly requests: KeyRequests;
  readonly retirement: Retirement;
  readonly post: KeyPost;
}

/**
 * Decides what a key message may do, by the key that sealed it:
 *
 *   sealed with    gets an answer    changes our keys
 *   current key    yes               if its state is newer
 *   former key     yes               only as the answer to our own request, from a side that prevails
 *   spare key      no                only as the answer to our own request
 *
 * While an operator's key is awaited, it alone changes our keys, and former keys get no answer.
 */
export class KeyListener {
  readonly #context: Context;
  readonly #parts: Parts;

  constructor(context: Context, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
  }

  hear(message: KeyMessage, envelope: Envelope, from: Address): void {
    const { driver, post, requests, retirement, shared } = this.#parts;
    const { kind, token } = message;
    const { key } = envelope;
    if (kind === 'answer' && token >= FIRST_REQUEST_TOKEN) {
      retirement.heard(message, key);
      if (requests.answered(token, envelope.version)) this.#onAnswer(message, key);
      return;
    }
    const isCurrent = this.#isCurrent(message, key);
    if (!isCurrent && (shared.awaited !== null || !includesKey(shared.held.admitting, key))) return;
    if (kind === 'ask') {
      const isApart = !this.#uses(message) && this.#heeds(message, key);
      if (isApart && shared.yieldsTo(message)) requests.ask(from);
      if (this.#isAtLastStep(message, key)) shared.hurry();
    } else {
      if (isCurrent && this.#heeds(message, key)) this.#follow(message, key);
      else if (isSameKey(key, shared.awaited ?? undefined)) shared.outbid(message.state);
      const isSameState = compareKeyStates(message.state, shared.state) === 0;
      if (isSameState && kind === 'answer') driver.confirmed(token);
      if (isSameState && kind === 'step' && this.#heeds(message, key)) driver.sawDriver();
    }
    if (kind === 'ask' || kind === 'step') post.send(from, envelope, 'answer', token);
  }

  /** Whether a key decrypts our traffic, or is the operator's key to which the members are going back. */
  #isCurrent({ state }: KeyMessage, key: RingKey): boolean {
    const { awaited, held, ring } = this.#parts.shared;
    if (awaited !== null) return includesKey(ring, key);
    const isReturn = state.isByFile && isUnderWay(state) && isSameKey(key, held.own[0]);
    return isReturn || includesKey(this.#context.keyring.openers(), key);
  }

  /**
   * Whether a member has started without the old key while our key file's second step waits for somebody. It could
   * not read us, and shows that the operator has gone on to the last step.
   */
  #isAtLastStep({ inventory }: KeyMessage, key: RingKey): boolean {
    const { awaited, held } = this.#parts.shared;
    const { primary } = this.#context.keyring;
    if (awaited === null || !isSameKey(key, awaited) || !includesKey(held.own, key)) return false;
    return !held.isSendable(primary) && inventory?.own.includes(primary.fingerprint) === false;
  }

  /** Handles a message of a member with which we share a current key. */
  #follow(message: KeyMessage, key: RingKey): void {
    const { driver, shared } = this.#parts;
    const ours = this.#context.keyring.primary.fingerprint;
    const readsUs =
      message.primary.fingerprint === ours || message.inventory?.own.includes(ours) === true;
    const isNewer = compareKeyStates(message.state, shared.state) > 0;
    // A `tell` must not undo an operator's choice among the configured keys.
    const mayAdopt = isNewer && (message.kind !== 'tell' || readsUs);
    if (mayAdopt && shared.adopt(message, key)) driver.overtaken();
    else shared.merge(message);
  }

  #onAnswer(message: KeyMessage, key: RingKey): void {
    const { driver, requests, shared } = this.#parts;
    if (includesKey(shared.held.spare, key)) shared.returnToFile();
    if (!this.#heeds(message, key)) return;
    if (this.#yields(message, key) && shared.adopt(message, key)) driver.overtaken();
    const isChosen =
      message.primary.fingerprint === key.fingerprint && includesKey(shared.held.own, key);
    if (isChosen && compareKeyStates(message.state, shared.state) === 0) shared.decryptWith(key);
    const ours = shared.ring[0]?.fingerprint;
    if (message.primary.fingerprint !== ours && message.other?.fingerprint !== ours) return;
    shared.merge(message);
    requests.end(message.token, true);
  }

  #yields(message: KeyMessage, key: RingKey): boolean {
    const { shared } = this.#parts;
    if (shared.yieldsTo(message) || includesKey(shared.held.spare, key)) return true;
    if (compareKeyStates(message.state, shared.state) !== 0) return false;
    // The sides have seen the same rotations, and the other uses the rotated key or another that we were given.
    const lacksRotated =
      message.primary.bytes !== null && !shared.held.isSendable(this.#context.keyring.primary);
    return lacksRotated || this.#context.table.memberCount() <= 1;
  }

  /** Whether the sender encrypts with a key of our keyring. */
  #uses({ primary }: KeyMessage): boolean {
    return this.#parts.shared.ring.some(({ fingerprint }) => fingerprint === primary.fingerprint);
  }

  /**
   * While a key is awaited, only messages under it are heeded: those of a member that is moving to it as well or has
   * done so, and, if it was chosen by hand, the steps of a rotation that revokes nothing.
   */
  #heeds({ kind, lineage, primary, state, token }: KeyMessage, key: RingKey): boolean {
    const { awaited, isRotating, state: ours } = this.#parts.shared;
    if (awaited === null) return true;
    if (!isSameKey(awaited, key)) return false;
    const { fingerprint } = awaited;
    if (primary.fingerprint === fingerprint) return true;
    if (isRotating && state.newKey === ours.newKey && isUnderWay(state)) return true;
    if (isRotating && ours.isByFile) return lineage?.includes(lineageName(fingerprint)) === true;
    return kind !== 'tell' && token < FIRST_REQUEST_TOKEN && !state.isRevoking;
  }
}
