import type { ErrorMessage, PushPullMessage } from '../../codec/index.ts';
import { toHex } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import type { MemberFacts } from '../members/member.ts';
import { isSendable, namesOf, operatorKeys, without } from '../key-state/state.ts';
import { listsKeys } from '../older/index.ts';
import type { KeyStore } from './key-store.ts';

type Context = Uses<'config' | 'endpoints' | 'keyring'>;

/**
 * Turns away a peer that could not read our packets.
 *
 * A stream is answered under the key of its request, so a push/pull succeeds with any key that we decrypt. The
 * request therefore lists its sender's keys. A peer that is refused asks for the current key, and tries again if it got it.
 */
export class KeyCheck {
  readonly #context: Context;
  readonly #store: KeyStore;
  /** By fingerprint, the last member that answered our probe with that key. It read `primary`, so it has both keys. */
  readonly #users = new Map<string, { readonly facts: MemberFacts; readonly primary: string }>();

  constructor(context: Context, store: KeyStore) {
    this.#context = context;
    this.#store = store;
  }

  /** Adds our keys to a request. */
  offer(request: PushPullMessage): PushPullMessage {
    const names = namesOf(this.#context.keyring.openers()).slice(0, MAX_OFFERED);
    const bytes = (names.join('').match(/../g) ?? []).map((pair) => Number.parseInt(pair, 16));
    return names.length === 0 ? request : { ...request, keys: Uint8Array.from(bytes) };
  }

  /** Notes which key a member used to answer our ping, if it is not our primary key. */
  acknowledged(from: Address, key: string): void {
    const { endpoints, keyring } = this.#context;
    const { fingerprint: primary } = keyring.primary;
    const facts = key === primary ? undefined : endpoints.find(from)?.facts;
    if (facts === undefined) return;
    for (const [name, user] of this.#users) if (user.primary !== primary) this.#users.delete(name);
    this.#users.set(key, { facts, primary });
  }

  /** @param seal - the key of the request @returns the refusal, or null if the sender can read us */
  refusalOf({ join, keys }: PushPullMessage, seal: string | null): ErrorMessage | null {
    const { config, keyring } = this.#context;
    if (seal === null || !config.encryption.verifyOutgoing) return null;
    const { primary } = keyring;
    if (keys === undefined) {
      // Commands and earlier releases list no keys. If the request is sealed with a key from before a rotation, its
      // sender has yet to fetch the rotated key. On a wire where no member lists its keys, the sender may also be a
      // member that has gone back to one of the operator's keys, so every key that decrypts is accepted there.
      const inUse = listsKeys(config) ? keyring.entries() : keyring.openers();
      const isBehind = isSendable(this.#store.keys, primary) && !namesOf(inUse).includes(seal);
      return isBehind ? refusal(primary.fingerprint) : null;
    }
    const offered: readonly string[] =
      toHex(keys.subarray(0, 4 * MAX_OFFERED)).match(/.{8}/g) ?? [];
    const needed = [primary.fingerprint, ...(join ? this.#usedByOthers() : [])];
    const lacking = needed.find((name) => !offered.includes(name));
    return lacking === undefined ? null : refusal(lacking);
  }

  /**
   * The operator's keys with which other live members encrypt. They differ from ours while the operator makes a new key
   * primary on one member after another.
   */
  #usedByOthers(): readonly string[] {
    const { endpoints, keyring } = this.#context;
    const { keys } = this.#store;
    return namesOf(without(operatorKeys(keys), keys.sendable)).filter((name) => {
      const user = this.#users.get(name);
      if (user?.primary !== keyring.primary.fingerprint) return false;
      const { address } = user.facts;
      const record = endpoints.find(address);
      return (
        record?.facts === user.facts &&
        record.state === 'alive' &&
        endpoints.lastKey(address) === name
      );
    });
  }
}

/** Returns the key that a peer's refusal names, or null if it names none. */
export function lackingKey(text: string): string | null {
  return /^lacks ([0-9a-f]{8})$/.exec(text)?.[1] ?? null;
}

function refusal(fingerprint: string): ErrorMessage {
  return { type: 'error', reason: 'key', text: `lacks ${fingerprint}` };
}

const MAX_OFFERED = 64;
