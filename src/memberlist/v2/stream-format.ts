import type { StreamMessage } from '../../codec/index.ts';
import type { Address, GossipError } from '../../runtime/index.ts';
import type { Release2Peers } from './release-2-peers.ts';
import { asksForNoise, mayComeFromRelease2 } from './release-2-peers.ts';

/** Chooses the format of each attempt of one exchange. `release-2-peers.ts` has the reasons. */
export class StreamFormat {
  /** `probe` sends the probe in the old format, in place of the request. */
  current: 'noise' | 'probe' | 'v2';
  readonly #peers: Release2Peers;
  readonly #to: Address;
  #mayProbe: boolean;
  #mayUpgrade: boolean;

  /** @param holdsEntries - then a member that has announced a later release never gets the old format */
  constructor(peers: Release2Peers, to: Address, holdsEntries: boolean) {
    const release = peers.releaseAt(to);
    this.#peers = peers;
    this.#to = to;
    this.current = release === '2.0' ? 'v2' : 'noise';
    this.#mayUpgrade = release === '2.0';
    // A rollback can put 2.0 at a listed address. Pings and push/pulls must pass then, because they bring that news.
    this.#mayProbe = release === 'unknown' || (release === 'later' && !holdsEntries);
  }

  /** Takes the outcome of an attempt. @returns whether to make another, in the format that is now current */
  next(error: GossipError | null, reply: StreamMessage | null): boolean {
    if (error === null) {
      if (this.current !== 'probe' || reply?.type !== 'ack') return false;
      this.#peers.proved(this.#to);
      this.current = 'v2';
      return true;
    }
    if (this.current === 'noise') {
      if (!this.#mayProbe || !mayComeFromRelease2(error)) return false;
      this.#mayProbe = false;
      this.current = 'probe';
      return true;
    }
    if (!asksForNoise(error)) return false;
    this.#peers.disproved(this.#to);
    if (!this.#mayUpgrade) return false;
    this.#mayUpgrade = false;
    this.current = 'noise';
    return true;
  }
}
