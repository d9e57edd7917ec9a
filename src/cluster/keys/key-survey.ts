import type { RingKey } from '../../codec/index.ts';
import type { Timer } from '../../runtime/index.ts';
import { randomFraction } from '../../runtime/index.ts';
import type { MemberRecord, Uses } from '../../memberlist/index.ts';
import { admittingKeys, isSameKey, isSendable, operatorKeys } from '../key-state/state.ts';
import type { MajorityContext } from './majority.ts';
import type { KeyTransport } from './key-transport.ts';
import { newToken } from './tokens.ts';
import type { KeyMessage } from '../key-state/key-message.ts';
import { holdsUpRetirement, retirementKey } from '../key-state/on-rotation.ts';
import type { RotationCoordinator } from './rotation-coordinator.ts';
import type { KeyStore } from './key-store.ts';

export type SurveyContext = Uses<'ports' | 'table'> & MajorityContext;

interface Parts {
  readonly store: KeyStore;
  readonly coordinator: RotationCoordinator;
  readonly transport: KeyTransport;
}

/** One survey of the members, to find any on which the operator has not yet removed the old key. */
interface Search {
  readonly key: RingKey;
  readonly asked: Map<number, MemberRecord>;
  /** How many more times each member is asked. */
  readonly triesLeft: Map<MemberRecord, number>;
  /** The members that have answered; null once one has said that it sees no majority. */
  answered: Set<MemberRecord> | null;
  rounds: number;
}

/**
 * Asks the members which keys their operator has given them, before a change that concerns them all (`key-table.ts`):
 *
 *   a key has left our key file                    It is revoked once a majority answers, and no member has it.
 *   a removed key could have fetched rotated ones  A retirement gives those up once no member has it, because such a member
 *                                                  would hand the next rotated key to the removed key's holders as well.
 *
 * The member encrypts its questions with the operator's first key. So a process that has only the removed key cannot
 * answer, and cannot hold anything up.
 */
export class KeySurvey {
  /** Counts the answers of members whose keys differ from ours. */
  holdUps = 0;
  readonly #context: SurveyContext;
  readonly #parts: Parts;
  #timer: Timer | null = null;
  #search: Search | null = null;
  /**
   * The member on which the last survey found that the operator's step was still missing. It is asked first, so while
   * it lags, each survey costs only one datagram.
   */
  #behind: MemberRecord | null = null;

  constructor(context: SurveyContext, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** Call it at the start, and after each change of the keys. */
  review(): void {
    if (this.#timer === null && this.#target() !== null) this.#pause();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#search = null;
  }

  awaits(token: number): boolean {
    return this.#search?.asked.has(token) === true;
  }

  /** Handles the answer to a request. */
  heard({ inventory, isOutnumbered, token }: KeyMessage, seal: RingKey): void {
    const search = this.#search;
    const member = search?.asked.get(token);
    if (search === null || member === undefined || !isSameKey(seal, search.key)) return;
    search.triesLeft.set(member, 0);
    search.answered = isOutnumbered === true ? null : (search.answered?.add(member) ?? null);
    if (!holdsUpRetirement(this.#parts.store.keys, inventory.operatorKeys)) return;
    this.#behind = member;
    this.holdUps += 1;
    this.#pause();
  }

  /** The key under which we ask, or null if there is nothing to find out. */
  #target(): RingKey | null {
    const { keys } = this.#parts.store;
    const isOpen = keys.dropped.length > 0;
    return retirementKey(keys) ?? (isOpen ? operatorKeys(keys)[0] : null) ?? null;
  }

  #pause(): void {
    const { clock, random } = this.#context.ports;
    this.stop();
    this.#timer = clock.schedule(PAUSE_MS * (1 + randomFraction(random)), () => this.#round());
  }

  #round(): void {
    const { ports, table } = this.#context;
    const key = this.#target();
    if (key === null) return this.stop();
    if (this.#search !== null && !isSameKey(key, this.#search.key)) return this.#pause();
    const search: Search = (this.#search ??= {
      key,
      asked: new Map(),
      triesLeft: new Map(),
      answered: new Set(),
      rounds: 0,
    });
    const left = (record: MemberRecord): number => search.triesLeft.get(record) ?? TRIES;
    const open = table.peers().filter((each) => left(each) > 0);
    // Even with nobody to ask, wait a few rounds: a member that has just started may not know its peers yet.
    if (open.length === 0 && search.rounds >= TRIES) return this.#conclude(search);
    open.sort(
      (a, b) => left(b) - left(a) || Number(b === this.#behind) - Number(a === this.#behind),
    );
    for (const record of open.slice(0, Math.min(MAX_BATCH, 4 ** search.rounds))) {
      const token = newToken(ports.entropy, search.asked);
      search.asked.set(token, record);
      search.triesLeft.set(record, left(record) - 1);
      this.#parts.transport.send(record.address, { key }, 'ask', token);
    }
    search.rounds += 1;
    this.#timer = ports.clock.schedule(ROUND_MS, () => this.#round());
  }

  #conclude({ answered, key: { fingerprint } }: Search): void {
    const { coordinator, store } = this.#parts;
    const { absent } = this.#context;
    const count = (answered?.size ?? -1) + 1;
    if (absent.isMajority(count)) store.apply({ type: 'revokeDropped' });
    // A retirement revokes the keys of `rotateKey({ key })`.
    else if (admittingKeys(store.keys).some((key) => isSendable(store.keys, key)))
      return this.#pause();
    if (retirementKey(store.keys) === undefined) return this.#pause();
    const fields = { key: fingerprint, exposedTo: store.keys.exposedTo };
    this.#context.ports.logger.info(
      fields,
      'retiring the keys that a removed key could have fetched',
    );
    this.stop();
    store.apply({ type: 'retire' });
    coordinator.takeOver();
  }
}

/** Minimum time between searches. The maximum is twice that. */
const PAUSE_MS = 750;
const ROUND_MS = 200;
/** How often each member is asked. One that never answers probably lacks the key, so the survey does not wait for it. */
const TRIES = 8;
const MAX_BATCH = 64;
