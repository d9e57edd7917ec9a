/* The sizes above which replication takes another path. Ordinary seeds stay below nearly all of them. */

/** How large a run is. */
export interface Size {
  readonly members: number;
  /** The entries that the table begins with. */
  readonly entries: number;
  readonly valueBytes: number;
  /** How many writes a member makes at once, while another cannot receive them. */
  readonly burst: number;
}

type Measure = Exclude<keyof Size, 'members'> | 'peers' | 'tableBytes';

/** A test compares `above` with the constant of that name in `src/networkdb/`. */
type Threshold = readonly [measure: Measure, above: number, constant: string, beyond: string];

export const THRESHOLDS: readonly Threshold[] = [
  ['peers', 3, 'FIRST_ASKED', 'a stop asks only some members to take its entries'],
  ['peers', 8, 'SYNCS_AT_ONCE', "a joiner's syncs wait for each other"],
  ['peers', 32, 'MAX_ONE_GROUP', 'writes travel through forwarders, and a flush polls first'],
  ['peers', 64, 'MAX_IN_ONE_CHECKSUM', "a network's member list has several checksums"],
  ['peers', 128, 'MAX_NOTIFIED', 'some members hear of a join only by gossip'],
  ['peers', 128, 'MAX_PROMISES', 'a flush has to ask a joiner whether it is ready'],
  ['entries', 64, 'FEW_ENTRIES', 'a reconciliation compares ranges before it lists entries'],
  [
    'entries',
    1_024,
    'MAX_LASTING_IN_EVERY_ANSWER',
    'some syncs carry only the writes of their sender',
  ],
  ['entries', 4_096, 'MAX_UNSHARDED', 'the hash index is sharded'],
  ['valueBytes', 2_048, 'MAX_INLINE_BYTES', 'a write fits no packet, and is decoded in slices'],
  ['valueBytes', 32_768, 'PIECE_BYTES', 'a link sends a write in pieces'],
  ['tableBytes', 16_384, 'MIN_DELTA_SYNC_BYTES', 'a sync compares ranges before it sends entries'],
  ['tableBytes', 32_768, 'FIRST_CHUNK_BYTES', 'a sync has several chunks'],
  ['tableBytes', 1_048_576, 'SMALL_BYTES', 'a start does not rewrite the tables file'],
  ['tableBytes', 4_194_304, 'MAX_CHUNK_BYTES', 'the table exceeds the largest chunk'],
  ['burst', 250, 'MAX_GOSSIPED_INSTEAD', "a silent link's writes are not gossiped at once"],
  ['burst', 256, 'MAX_KEPT_WRITES', 'a flush reconciles instead of sending writes again'],
  ['burst', 16_384, 'KEPT_COMPLETE_WRITES', 'a link stops carrying a second copy of each write'],
  ['burst', 32_768, 'MAX_KEYS', 'a link does not remember all unanswered keys'],
];

/** The constants that a run exceeds, even while one of its members is away. */
export function exceededBy(size: Size): string[] {
  const all = { ...size, peers: size.members - 2, tableBytes: size.entries * size.valueBytes };
  return THRESHOLDS.flatMap(([measure, above, constant]) => (all[measure] > above ? constant : []));
}
