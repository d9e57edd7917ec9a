import type { ErrorMessage, PushPullMessage } from '../../codec/index.ts';
import { fromDigits, toHex } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import type { MemberFacts, Uses } from '../../memberlist/index.ts';
import { isSendable, namesOf, operatorKeys, without } from '../key-state/state.ts';
import { listsKeys } from '../../memberlist/index.ts';
import type { KeyStore } from './key-store.ts';

type Context = Uses<'config' | 'endpoints' | 'keyring'>;

/**
 * Turns away a peer that could not read our packets.
 *
 * A stream is answered with the key that encrypted its request, so a push/pull succeeds with any key that we can
 * decrypt. That does not show that the peer has our primary key, which encrypts our packets. The request therefore
 * lists its sender's keys. A peer that is refused asks for the current key, and tries again once it has it.
 */
export class KeyCheck {
  readonly #context: Context;
  readonly #store: KeyStore;
  /**
   * For each key other than our primary one, by fingerprint: the last member that answered our probe with that key.
   * `primary` is the key that we encrypted with at the time. The member could read the probe, so it has both keys.
   */
  readonly #users = new Map<string, { readonly facts: MemberFacts; readonly primary: string }>();

  constructor(context: Context, store: KeyStore) {
    this.#context = context;
    this.#store = store;
  }

  /** Adds the fingerprints of the keys that we can decrypt with to a push/pull request. */
  offer(request: PushPullMessage): PushPullMessage {
    const names = namesOf(this.#context.keyring.openers()).slice(0, MAX_OFFERED);
    const keys = fromDigits(names.join(''), 'hex');
    return keys?.length ? { ...request, keys } : request;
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

  /**
   * Checks whether the sender of a push/pull request has the keys that it needs to read our packets.
   *
   * @param seal - the fingerprint of the key that encrypted the request
   *
   * @returns the refusal, or null if the sender can read us
   */
  refusalOf({ join, keys }: PushPullMessage, seal: string | null): ErrorMessage | null {
    const { config, keyring } = this.#context;
    if (seal === null || !config.encryption.verifyOutgoing) return null;
    const { primary } = keyring;
    if (keys === undefined) {
      // The command-line tool lists no keys. If the request is encrypted with a key from before a
      // rotation, its sender has yet to fetch the rotated key, so we refuse it. On the memberlist wire no member lists
      // its keys, and the sender may also be a member that has gone back to one of the operator's keys. So there we
      // accept every key that decrypts.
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

function refusal(fingerprint: string): ErrorMessage {
  return { type: 'error', reason: 'key', text: `lacks ${fingerprint}` };
}

const MAX_OFFERED = 64;
