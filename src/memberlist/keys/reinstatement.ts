import type { RingKey } from '../../codec/index.ts';
import type { Timer } from '../../runtime/index.ts';
import type { KeyMessage } from '../key-state/key-message.ts';
import { primaryKey, without } from '../key-state/state.ts';
import type { Uses } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import { isMember } from '../members/member.ts';
import type { KeyTransport } from './key-transport.ts';
import { newToken } from './key-requests.ts';
import type { KeyStore } from './key-store.ts';

type Context = Uses<'ports' | 'table'> & {
  readonly rejoin: { readonly lost: { readonly size: number } };
};

/** One attempt to ask all live members which revoked keys their key files list. */
interface Poll {
  /** The keys that every answer so far has listed. */
  keys: readonly RingKey[];
  /** The member to which each request went, by the request's token. */
  readonly asked: Map<number, MemberRecord>;
  readonly answered: Set<MemberRecord>;
  rounds: number;
}

/**
 * Lifts the revocation of a key once the key files of all live members have listed it again (`key-table.ts`).
 *
 * A member asks the others once, when its own file gains the key, so the member whose file is edited last finds that
 * all agree. It lifts nothing while it remembers a failed member. That member may only be cut off, and its file may be
 * the only current one, while all the others have received an outdated text.
 */
export class Reinstatement {
  readonly #context: Context;
  readonly #store: KeyStore;
  readonly #transport: KeyTransport;
  /** The revoked keys that our key file listed at the last call of `review()`, which compares them to find new ones. */
  #relisted: readonly RingKey[] = [];
  #poll: Poll | null = null;
  #timer: Timer | null = null;

  constructor(context: Context, store: KeyStore, transport: KeyTransport) {
    this.#context = context;
    this.#store = store;
    this.#transport = transport;
  }

  /** Call it after each change of the keys. */
  review(): void {
    const { relisted } = this.#store.keys;
    const hasGained = without(relisted, this.#relisted).length > 0;
    this.#relisted = relisted;
    if (!hasGained) return;
    this.stop();
    const poll: Poll = { keys: relisted, asked: new Map(), answered: new Set(), rounds: 0 };
    this.#poll = poll;
    this.#timer = this.#context.ports.clock.schedule(0, () => this.#round(poll));
  }

  stop(): void {
    this.#timer?.cancel();
    this.#poll = null;
  }

  /** Handles a key message, which may be the answer to one of our requests. */
  heard({ inventory, kind, token }: KeyMessage): void {
    const poll = this.#poll;
    const member = poll?.asked.get(token);
    if (poll === null || member === undefined || kind !== 'answer') return;
    poll.answered.add(member);
    poll.keys = poll.keys.filter(({ fingerprint }) => inventory.added.includes(fingerprint));
    if (poll.keys.length === 0) this.stop();
  }

  #round(poll: Poll): void {
    const { ports, rejoin, table } = this.#context;
    const open = table
      .all()
      .filter((each) => isMember(each) && !each.isLocal && !poll.answered.has(each));
    if (open.length === 0 || poll.rounds === MAX_ROUNDS) {
      this.stop();
      if (open.length === 0 && rejoin.lost.size === 0)
        this.#store.apply({ type: 'reinstate', keys: poll.keys });
      return;
    }
    const key = primaryKey(this.#store.keys);
    for (const record of open.slice(0, MAX_BATCH)) {
      const token = newToken(ports.entropy, poll.asked);
      poll.asked.set(token, record);
      this.#transport.send(record.address, { key }, 'ask', token);
    }
    poll.rounds += 1;
    this.#timer = ports.clock.schedule(ROUND_MS, () => this.#round(poll));
  }
}

const ROUND_MS = 250;
/** The poll gives up after half a minute. */
const MAX_ROUNDS = 120;
const MAX_BATCH = 64;
