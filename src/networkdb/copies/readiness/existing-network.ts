import { equalBytes } from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import { lastingChecksum } from '../lasting.ts';

/*
 * Behind a firewall that refuses its connections, a new member sees the same as at a first start, however long it waits.
 * So the operator says which of the two it is, with the option `existingNetworks`. A member starts such a network
 * only from a whole copy: a ready member's tables, its own tables file (`tables/file/waiting-marks.ts`), or a hand-over.
 *
 * `LocalCopy` knows of the first two. A hand-over needs its own record, because the recipient gets the entries
 * from a member that is no longer ready, or no longer there, when the recipient decides.
 */

type Context = Uses<'store'>;

const MAX_MEMBERS = 4_096;
const MAX_CHECKSUM_BYTES = 8;

/** The wait of a member without a copy. @param seedProblem - what is wrong with the seeds, if anything */
export function noCopyWait(
  seedProblem: string | undefined,
  isCalledExisting: boolean,
): { text: string; wayOut: string } {
  const seeds = seedProblem === undefined ? '' : `, and ${seedProblem}`;
  const [why, anew] = isCalledExisting
    ? [
        'it joined with { existing: true }, but no member',
        'if the network has no entries, or you have no backup, let one member join without that option',
      ]
    : [
        'existingNetworks says that this network exists, but no ready member',
        'at a first start, or if you have no backup, start one member without NETWORKDB_EXISTING_NETWORKS or that option',
      ];
  const wayOut = `if members still run, let it reach them; if every copy is lost, networkdb import of your backup ends this wait; ${anew}`;
  return { text: `${why} has sent it the tables${seeds}`, wayOut };
}

/** The wait of a member whose copy is known to be old, with `silentSeeds: 'wait'`. */
export function oldCopyWait(isCalledExisting: boolean): { text: string; wayOut: string } {
  const option = isCalledExisting ? '{ existing: true }' : 'existingNetworks';
  return {
    text: `it has only the tables file of a member that stopped before others, and ${option} with silentSeeds 'wait' demands a current copy`,
    wayOut: `start the member that stopped last; if its file is lost, let one member join without one of those options`,
  };
}

/** Tells whether a joining member has received a network's lasting entries in a hand-over. */
export class ReceivedHandOvers {
  readonly #state: Context;
  readonly #network: string;
  /** The members that have been ready during this join. */
  readonly #holders = new Set<string>();
  /** The checksums of the entries that such members have begun to hand over. */
  readonly #handOvers = new Map<string, Uint8Array>();

  constructor(state: Context, network: string) {
    this.#state = state;
    this.#network = network;
  }

  /** Call this whenever other members may have become ready. */
  noteReady(members: readonly string[]): void {
    for (const member of members) if (this.#holders.size < MAX_MEMBERS) this.#holders.add(member);
  }

  /** Notes that a member which is leaving has begun to hand its lasting entries to this node. */
  heardFromSender(member: string, checksum: Uint8Array): void {
    if (this.#handOvers.size >= MAX_MEMBERS || checksum.length > MAX_CHECKSUM_BYTES) return;
    // A joining member's entries are no copy.
    if (this.#holders.has(member)) this.#handOvers.set(member, Uint8Array.from(checksum));
    else this.#handOvers.delete(member);
  }

  /** Whether this node has exactly the entries that a ready member has handed over. */
  get isComplete(): boolean {
    if (this.#handOvers.size === 0) return false;
    const own = lastingChecksum(this.#state, this.#network);
    return [...this.#handOvers.values()].some((checksum) => equalBytes(checksum, own));
  }
}
