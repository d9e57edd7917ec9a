import type { MemberProfile } from '../../codec/index.ts';
import { encodeCapabilities, encodeProfile } from '../../codec/index.ts';
import type { Transport } from '../../runtime/index.ts';

/** What a node says about itself that never changes. */
interface Constants {
  /** The bits that say which protocol features the node supports, and which machine it is on. */
  readonly features: number;
  /** The Go NetworkDB level to announce, or null if no Go node reads it. */
  readonly goLevel: number | null;
  readonly startedAt: number | undefined;
  readonly hasFile: boolean;
}

/** What this node says about itself: its hostname, its tags and whether it drains. */
export class OwnProfile {
  #profile: MemberProfile;
  readonly #constants: Constants;

  constructor(profile: MemberProfile, constants: Constants) {
    this.#profile = profile;
    this.#constants = constants;
  }

  get current(): MemberProfile {
    return this.#profile;
  }

  /** Encodes the profile and the constants as the metadata that the membership layer gossips. */
  metadata(): Uint8Array {
    const { features, goLevel, hasFile, startedAt } = this.#constants;
    return encodeCapabilities(features, encodeProfile(this.#profile, startedAt, hasFile), goLevel);
  }

  /** Changes the profile. @param announce - tells the cluster. If it throws, the change is undone */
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

/**
 * The default hostname: the machine's name, with `?` for each character that is not printable ASCII. It is cut to 64
 * characters, so that it always fits in the metadata.
 */
export function machineName(transport: Transport): string {
  return (transport.hostname?.() ?? '').replace(/[^ -~]/g, '?').slice(0, 64);
}
