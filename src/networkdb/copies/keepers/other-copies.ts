import type { NetworkEvent } from '../../../codec/index.ts';
import { equalBytes } from '../../../codec/index.ts';
import { isKeeper, keeperOrigin } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import type { Replication } from '../../replication/index.ts';
import { isInformed } from '../hand-over/informed.ts';
import { lastingChecksum, lastingGroups } from '../lasting.ts';

/*
 * A keeper that stops warns if no other holder confirms its entries. That would be a false alarm if they are in the
 * tables file of a holder that has stopped first, or with a member that is only slow to answer.
 */

type Parts = Pick<Replication, 'router' | 'state'>;

interface Evidence {
  /** The ready holders that had confirmed this node's writes when it left the network. */
  readonly informed: readonly string[];
  /** The checksum that the entries had then, and the one with which they were last found in another's file. */
  readonly leftAs: Uint8Array | null;
  savedAs: Uint8Array | null;
}

/** What this node's keepers know of other copies of their entries, without asking. */
export class OtherCopies {
  readonly #parts: Parts;
  readonly #evidence = new WeakMap<OwnAttachment, Evidence>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Call this while this node is still a member. @returns a function to call with the keeper that it becomes */
  beforeLeave(network: string): (keeper: OwnAttachment) => void {
    const { router, state } = this.#parts;
    const informed = otherHolders(state, network).filter(
      (it) => isCurrent(state, it) && isInformed(state, router, network, it),
    );
    const leftAs = lastingChecksum(state, network);
    return (keeper) => this.#evidence.set(keeper, { informed, leftAs, savedAs: null });
  }

  /** Call this when a member has left a network, as a keeper or not. */
  heardOfLeave({ keptChecksum, network, node }: NetworkEvent): void {
    if (keptChecksum !== undefined) this.#savedBy(network, node, keptChecksum);
  }

  /** Call this when a member that has a tables file is leaving the cluster. */
  stoppedWithFile(member: string): void {
    const { attachments } = this.#parts.state;
    for (const network of attachments.keptNetworks)
      if (attachments.isReady(network, member)) this.#savedBy(network, member, null);
  }

  /** Whether another node's tables file has a keeper's entries. */
  isSaved({ copy, network }: OwnAttachment): boolean {
    const { state } = this.#parts;
    const { attachments } = state;
    const saves = (holder: string): boolean =>
      attachments.isReady(network, holder) && attachments.peer(holder, network)?.file === 'own';
    if (keeperOrigin(copy)?.kind === 'asked' && otherHolders(state, network).some(saves))
      return true;
    return this.#isStill(network, this.#of(network)?.savedAs);
  }

  /** The holders that seemed to have all entries when this node left the network, if those have not changed since. */
  likelyHolders(network: string): readonly string[] {
    const { informed = [], leftAs } = this.#of(network) ?? {};
    const { attachments } = this.#parts.state;
    return this.#isStill(network, leftAs)
      ? informed.filter(
          (it) => attachments.isReady(network, it) && attachments.isMember(network, it),
        )
      : [];
  }

  #savedBy(network: string, member: string, checksum: Uint8Array | null): void {
    const { state } = this.#parts;
    const own = state.attachments.held(network);
    if (own === undefined || !isKeeper(own.copy) || state.options.file !== null) return;
    const evidence = this.#evidence.getOrInsert(own, { informed: [], leftAs: null, savedAs: null });
    const isOfBoth = lastingGroups(state, network).every(
      ({ owner }) => owner === member || owner === state.localName,
    );
    if (
      own.copy.origin.kind === 'asked' ||
      (isOfBoth && evidence.informed.includes(member)) ||
      this.#isStill(network, checksum)
    )
      evidence.savedAs = lastingChecksum(state, network);
  }

  #of(network: string): Evidence | undefined {
    const own = this.#parts.state.attachments.held(network);
    return own && this.#evidence.get(own);
  }

  #isStill(network: string, checksum: Uint8Array | null = null): boolean {
    return checksum !== null && equalBytes(checksum, lastingChecksum(this.#parts.state, network));
  }
}
