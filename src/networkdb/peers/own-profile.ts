import type { MemberProfile } from '../../codec/index.ts';
import { encodeCapabilities, encodeProfile } from '../../codec/index.ts';
import type { Transport } from '../../runtime/index.ts';
import { LOCAL_FEATURES } from './capabilities.ts';

/** What this node says about itself: its hostname, its tags and whether it drains. */
export class OwnProfile {
  #profile: MemberProfile;
  readonly #goLevel: number | null;
  readonly #startedAt: number | undefined;

  /** @param goLevel - the Go NetworkDB level to announce, or null if no Go node reads it */
  constructor(profile: MemberProfile, goLevel: number | null, startedAt?: number) {
    this.#startedAt = startedAt;
    this.#profile = profile;
    this.#goLevel = goLevel;
  }

  /** The node's metadata. */
  metadata(): Uint8Array {
    return encodeCapabilities(
      LOCAL_FEATURES,
      encodeProfile(this.#profile, this.#startedAt),
      this.#goLevel,
    );
  }

  /** Changes the profile. @param announce - tells the cluster; if it throws, nothing has changed */
  change(changes: Partial<MemberProfile>, announce: () => void): void {
    const before = this.#profile;
    this.#profile = { ...before, ...changes };
    try {
      announce();
    } catch (error) {
      this.#profile = before;
      throw error;
    }
  }
}

/** The default hostname. Only the first 64 printable ASCII characters count, so it always fits. */
export function machineName(transport: Transport): string {
  return (transport.hostname?.() ?? '').replace(/[^ -~]/g, '?').slice(0, 64);
}
