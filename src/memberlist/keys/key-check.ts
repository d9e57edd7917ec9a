import type { ErrorMessage, PushPullMessage } from '../../codec/index.ts';
import { toHex } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import type { MemberFacts } from '../members/member.ts';
import type { HeldKeys } from '../key-state/held-keys.ts';
import { namesOf } from '../key-state/held-keys.ts';
import { listsKeys } from '../older/index.ts';

type Context = Uses<'config' | 'endpoints' | 'keyring'>;

/**
 * Turns away a peer that could not read our packets.
 *
 * A stream is answered under the key of its request, so a push/pull succeeds with any key that we decrypt. The
 * request therefore lists its sender's keys. A peer that is refused asks for the current key, and tries again if it got it.
 */
export class KeyCheck {
  readonly #context: Context;
  readonly #held: HeldKeys;
  /** By key, the last member that used it to acknowledge a probe under `primary`. So it has both keys. */
  readonly #users = new Map<string, { readonly facts: MemberFacts; readonly primary: string }>();

  constructor(context: Context, held: HeldKeys) {
    this.#context = context;
    this.#held = held;
  }

  /** Adds our keys to a request. */
  offer(request: PushPullMessage): PushPullMessage {
    const names = namesOf(this.#context.keyring.openers()).slice(0, MAX_OFFERED);
    const bytes = (names.join('').match(/../g) ?? []).map((pair) => Number.parseInt(pair, 16));
    return names.length === 0 ? request : { ...request, keys: Uint8Array.from(bytes) };
  }

  /** Notes the key of an acknowledgement. */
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
      // A command or an earlier release. If it comes with a key from before a rotation, it has yet to fetch the current one.
      // Where members list no keys either, it may be one that has returned to a key which its operator is changing.
      const inUse = listsKeys(config) ? keyring.entries() : keyring.openers();
      const isBehind = this.#held.isSendable(primary) && !namesOf(inUse).includes(seal);
      return isBehind ? refusal(primary.fingerprint) : null;
    }
    const offered: readonly string[] =
      toHex(keys.subarray(0, 4 * MAX_OFFERED)).match(/.{8}/g) ?? [];
    const needed = [primary.fingerprint, ...(join ? this.#usedByOthers() : [])];
    const lacking = needed.find((name) => !offered.includes(name));
    return lacking === undefined ? null : refusal(lacking);
  }

  /** The operator's keys that other members encrypt with, while the operator makes another one the first. */
  #usedByOthers(): readonly string[] {
    const { endpoints, keyring } = this.#context;
    const unsent = this.#held.own.filter((key) => !this.#held.isSendable(key));
    return namesOf(unsent).filter((name) => {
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
