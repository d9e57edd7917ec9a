import type { GossipError } from '../../runtime/index.ts';

/** A seed that answered, but would not let this node in. */
export interface SeedRefusal {
  /** The seed as it was given. */
  readonly seed: string;
  /** Why, such as a different key or label. */
  readonly message: string;
}

/**
 * Records the seeds that refuse this node, as long as it has never known another member. If its seeds are down, a node
 * may be the first of a new cluster. But if they refuse it, the cluster already exists, and the node must not act as if
 * it had that cluster's tables.
 */
export class Refusals {
  #latest: readonly SeedRefusal[] = [];
  #hasMet = false;

  /** The refusals in the latest round of join attempts. Empty once this node has known another member. */
  get latest(): readonly SeedRefusal[] {
    return this.#hasMet ? [] : this.#latest;
  }

  metMember(): void {
    this.#hasMet = true;
  }

  /**
   * Replaces the refusals with those among the failures of one round.
   *
   * @param isPartial - whether the round skipped some addresses. If it then finds no refusal, the earlier ones are kept
   */
  roundEnded(
    failures: readonly { readonly target: string; readonly error: GossipError }[],
    isPartial: boolean,
  ): void {
    const refusals = failures
      .filter(({ error }) => isRefusal(error))
      .map(({ target, error }) => ({ seed: target, message: error.message }));
    if (refusals.length > 0 || !isPartial) this.#latest = refusals;
  }
}

/** Whether a peer turned a request down. The memberlist wire names a wrong key only in its text. */
export function isRefusal({ code, fields }: GossipError): boolean {
  // A closed port has the reason `refused` too, but no peer is there.
  if (code === 'ERR_DIAL_FAILED') return false;
  return [code, fields['remoteText'], fields['reason']].some((cause) => CAUSES.has(cause));
}

const CAUSES = new Set<unknown>([
  'ERR_KEY_MISMATCH',
  'ERR_LABEL_MISMATCH',
  'ERR_NOT_SEALED',
  'ERR_SEALED',
  'refused',
]);

/**
 * Whether a failed request shows that the member is not there. A proxy in front of an ended process accepts the
 * connection and closes it without a byte, and so does a member that has taken over the address.
 */
export function isClosedPort({ code, fields }: GossipError): boolean {
  if (code === 'ERR_DIAL_FAILED') return fields['reason'] === 'refused';
  return fields['isEmpty'] === true && fields['reason'] !== 'idle';
}
