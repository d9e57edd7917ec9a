import type { RingKey } from '../../codec/index.ts';
import { equalBytes } from '../../codec/index.ts';
import type { Uses } from '../member-context.ts';
import type { HeldKeys } from '../key-state/held-keys.ts';
import { includesKey, isSameKey, namesOf } from '../key-state/held-keys.ts';
import type { KeyState, KeyView } from '../key-state/key-state.ts';
import { isRetiring, isUnderWay } from '../key-state/key-state.ts';
import { sendsOnlyRotatedKeys } from '../older/index.ts';

type Context = Uses<'keyring' | 'table'>;

/** What this member takes from another member's keys. */
export class Adoption {
  readonly #context: Context;
  readonly #held: HeldKeys;

  constructor(context: Context, held: HeldKeys) {
    this.#context = context;
    this.#held = held;
  }

  /**
   * Returns our keyring in another member's state, or null if we cannot enter that state. A message may make us
   * rely on a key that it does not contain only if that key sealed it, which shows that the sender has it.
   */
  ringAfter(theirs: KeyView, seal: RingKey, ours: KeyState): readonly RingKey[] | null {
    const { other, primary: named, state } = theirs;
    const held = this.#held;
    const { ring } = held;
    if (state.isByFile && isUnderWay(state)) {
      if (seal.fingerprint !== state.newKey) return null;
      // A member that starts now needs the key that the others are leaving, too.
      const leaving = state.step === 'used' ? other : named;
      const sent = leaving === null || leaving.bytes === null ? undefined : held.receive(leaving);
      const hasRotated = held.isSendable(ring[0] as RingKey);
      const old = sent === undefined ? ring : hasRotated ? [...ring, sent] : [sent, ...ring];
      return state.step === 'used' ? [seal, ...old] : [...old, seal];
    }
    const keepsOurs = this.#keepsPrimary(theirs);
    const primary = keepsOurs ? ring[0] : held.receive(named);
    if (primary === undefined) return null;
    if (!keepsOurs && named.bytes === null && !isSameKey(primary, seal)) return null;
    const second = other === null || other.bytes === null ? undefined : held.receive(other);
    const [next, sent] = state.step === 'added' ? [second, other] : [primary, named];
    const isSent = next?.fingerprint === state.newKey && sent?.bytes !== null && !state.isByFile;
    if (isSent) held.allowSending(next);
    else if (isUnderWay(state)) return null;
    if (!isUnderWay(ours) && !isUnderWay(state) && isSameKey(primary, ring[0])) return ring;
    if (state.step === 'removed') return [primary];
    // Members may have begun this rotation with different keys.
    if (isUnderWay(ours) && state.step === 'used' && state.newKey === ours.newKey)
      return [primary, ...ring];
    // An operator's keys stay until a rotation ends, unless we have missed the one that removed them.
    const own = includesKey(ring, primary) ? ring.filter((key) => !held.isSendable(key)) : [];
    const old = second ?? (other?.fingerprint === ring[0]?.fingerprint ? ring[0] : undefined);
    return [primary, ...(old === undefined ? [] : [old]), ...own];
  }

  /** Members that encrypt with different keys of their operator's need not agree, as long as each reads the other. */
  #keepsPrimary({ inventory, primary, state }: KeyView): boolean {
    const held = this.#held;
    const { keyring } = this.#context;
    const theirs = keyring.openers().find(({ fingerprint }) => fingerprint === primary.fingerprint);
    const ours = keyring.primary;
    if (theirs === undefined || held.isSendable(theirs) || held.isRevoked(ours.fingerprint))
      return false;
    const isUnused = state.step === 'added' || state.step === 'stopped';
    // The other member has left the rotated key by `keyring.use()`, and we have yet to be told the same.
    if (held.isSendable(ours)) return isUnused && includesKey(held.own.slice(1), theirs);
    return isUnused || inventory?.own.includes(ours.fingerprint) === true;
  }

  /**
   * Whether following another member would take us to one of our operator's keys that is not the first. That may be
   * the old key, and the other a process that is being shut out. A member that has no peers has no choice.
   */
  goesAgainstOperator({ revocations, state }: KeyView, primary: RingKey): boolean {
    const held = this.#held;
    const { keyring, table } = this.#context;
    const next = isRetiring(state) ? held.find(state.newKey) : primary;
    if (next === undefined || isSameKey(next, keyring.primary) || held.isSendable(next))
      return false;
    if (state.isRevoking || held.isRevoked(keyring.primary.fingerprint, revocations)) return false;
    return includesKey(held.own.slice(1), next) && table.memberCount() > 1;
  }

  /** Takes what another member knows about keys: which are revoked, which admit, and which have been sent under which. */
  learn(theirs: KeyView): void {
    const { admitting, inventory, other, primary, revocations } = theirs;
    const held = this.#held;
    held.merge(revocations, admitting);
    // A member that started in the middle of a change cannot tell which of its keys is the new one.
    const isAtOurStep = inventory?.own.toSorted().join() === namesOf(held.own).sort().join();
    if (isAtOurStep && held.added.length === 0) held.noteAdded(inventory.added);
    const shared = held.all.filter((key) =>
      [primary, other, ...admitting].some(
        (sent) => sent?.bytes && equalBytes(sent.bytes, key.bytes),
      ),
    );
    if (sendsOnlyRotatedKeys(theirs)) for (const key of shared) held.allowSending(key);
    if (shared.length > 0) held.expose(inventory?.exposedTo ?? []);
  }
}
