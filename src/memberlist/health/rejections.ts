import type { GossipError } from '../../runtime/index.ts';

/** A seed that answered, but would not let this node in. */
export interface SeedRefusal {
  /** The seed as it was given. */
  readonly seed: string;
  /** Why, such as a different key or label. */
  readonly message: string;
}

/**
 * Records the seeds that reject this node, as long as it has never known another member. If its seeds are down, a node
 * may be the first of a new cluster. But if they reject it, the cluster already exists, and the node must not act as if
 * it had that cluster's tables.
 */
export class Rejections {
  #latest: readonly SeedRefusal[] = [];
  #hasMet = false;

  /** The rejections in the latest round of join attempts. Empty once this node has known another member. */
  get latest(): readonly SeedRefusal[] {
    return this.#hasMet ? [] : this.#latest;
  }

  metMember(): void {
    this.#hasMet = true;
  }

  /**
   * Replaces the rejections with those among the failures of one round.
   *
   * @param isPartial - whether the round skipped some addresses. If it then finds no rejection, the earlier ones are kept
   */
  roundEnded(
    failures: readonly { readonly target: string; readonly error: GossipError }[],
    isPartial: boolean,
  ): void {
    const rejections = failures
      .filter(({ error }) => isRejection(error))
      .map(({ target, error }) => ({ seed: target, message: error.message }));
    if (rejections.length > 0 || !isPartial) this.#latest = rejections;
  }
}

/** Whether a peer turned a request down. The memberlist wire names a wrong key only in its text. */
export function isRejection({ code, fields }: GossipError): boolean {
  // A closed port has the reason `refused` too, but no peer is there.
  if (code === 'ERR_DIAL_FAILED') return false;
  return [code, fields['remoteText'], fields['reason']].some((cause) => CAUSES.has(cause));
}

const CAUSES = new Set<unknown>([
  'ERR_KEY_MISMATCH',
  'ERR_LABEL_MISMATCH',
  'ERR_MEMBER_TOO_OLD',
  'ERR_NOT_SEALED',
  'ERR_SEALED',
  'refused',
]);
