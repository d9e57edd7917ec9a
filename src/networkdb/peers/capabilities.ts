import { writeVarint } from '../../codec/index.ts';

/*
 * A node announces its optional features in its metadata:
 *
 *   [01] | f7 4e 44 | feature bits, varint of at most 5 bytes | the user's own bytes
 *
 * The leading byte is for Go. Its NetworkDB announced nothing up to Docker 29.6, and a one-byte level since.
 * At level 1 the attachment relay queue compares Lamport times, so an older attachment from a bulk sync
 * cannot evict a newer one. Without this byte, Go would read our first byte as level 247. It is sent only
 * on the memberlist wire, and the decoder accepts both forms.
 *
 * Any other metadata is either a Go node's, starting with its level, or purely user data. Such a node
 * has none of our features.
 */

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

const MAGIC = [0xf7, 0x4e, 0x44] as const;
const MAX_VARINT_BYTES = 5;

/** Feature bits. Append only: an assigned bit must keep its meaning. */
export const FEATURE = {
  /** Reads and honours `own_only` of a bulk sync. */
  ownOnlySync: 1,
  /** Holds entries that belong to their network: see `spaces.ts`. */
  lastingEntries: 2,
  /** Takes part when the key of the cluster is rotated. */
  keyRotation: 4,
  /** Accepts channel messages over a persistent stream. */
  channels: 8,
  /** Answers operators' queries. */
  queries: 16,
  /** Compares tables by sums, and fetches what it lacks: see `comparison.ts`. */
  comparison: 32,
  /** Changes entries and forgets members for operators, and reports checksums and events. */
  operations: 2048,
  /** Repeats the number of a bulk sync request in its answer. */
  numberedSync: 128,
  /** Holds entries that expire: see `spaces.ts`. */
  expiringTables: 256,
  /** Accepts links, and uses them for channels and services. */
  links: 64,
} as const;

/** The bits that this version announces. */
export const LOCAL_FEATURES: number = Object.values<number>(FEATURE).reduce(
  (all, bit) => all | bit,
);

/** The Go NetworkDB level that we announce. From this level on, a bulk sync may carry attachments. */
export const LOCAL_GO_LEVEL = 1;

/** Returns the announced feature bits, or null if the metadata does not come from this library. */
export function featuresOf(metadata: Uint8Array): number | null {
  return readFeatures(metadata)?.features ?? null;
}

/** Whether metadata announces a feature, a bit of {@link FEATURE}. */
export function announces(metadata: Uint8Array, feature: number): boolean {
  return ((featuresOf(metadata) ?? 0) & feature) !== 0;
}

/**
 * Encodes node metadata.
 *
 * @param features - bits, a uint32
 * @param user - bytes that belong to the user
 * @param goLevel - the level to prefix for Go nodes, 0 to 255, or null to omit it
 */
export function encodeCapabilities(
  features: number,
  user: Uint8Array,
  goLevel: number | null = null,
): Uint8Array {
  const bits = new Uint8Array(MAX_VARINT_BYTES);
  const varint = bits.subarray(0, writeVarint(bits, 0, features >>> 0));
  return Uint8Array.from([...(goLevel === null ? [] : [goLevel]), ...MAGIC, ...varint, ...user]);
}

/** Decodes any metadata. Never throws. */
export function decodeCapabilities(metadata: Uint8Array): Capabilities {
  const read = readFeatures(metadata);
  const goLevel = read?.startsAt === 0 ? 0 : (metadata[0] ?? 0);
  const user = new Uint8Array(metadata.subarray(read?.endsAt));
  return { features: read?.features ?? 0, goLevel, user, isOurs: read !== null };
}

function readFeatures(
  metadata: Uint8Array,
): { features: number; startsAt: number; endsAt: number } | null {
  const startsAt = [0, 1].find((start) => MAGIC.every((byte, i) => metadata[start + i] === byte));
  if (startsAt === undefined) return null;
  let features = 0;
  for (let i = 0; i < MAX_VARINT_BYTES; i += 1) {
    const at = startsAt + MAGIC.length + i;
    const byte = metadata[at];
    if (byte === undefined) return null;
    features += (byte & 0x7f) * 2 ** (7 * i);
    if (byte < 0x80) return { features: features % 2 ** 32, startsAt, endsAt: at + 1 };
  }
  return null;
}
