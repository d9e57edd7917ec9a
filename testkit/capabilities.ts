import { readFeatures } from '../src/codec/index.ts';

/** Decoded node metadata. */
export interface Capabilities {
  /** Feature bits, a uint32; 0 for none. */
  readonly features: number;
  /** The Go NetworkDB level that the node implements, 0 to 255, or 0 if it announces none. */
  readonly goLevel: number;
  /** The user's bytes, or the whole metadata if the node does not run this library. */
  readonly user: Uint8Array;
  /** Whether the node runs this library. */
  readonly isOurs: boolean;
}

/** Splits any metadata into its parts. The library itself reads only the feature bits. */
export function decodeCapabilities(metadata: Uint8Array): Capabilities {
  const read = readFeatures(metadata);
  const goLevel = read?.startsAt === 0 ? 0 : (metadata[0] ?? 0);
  const user = new Uint8Array(metadata.subarray(read?.endsAt));
  return { features: read?.features ?? 0, goLevel, user, isOurs: read !== null };
}
