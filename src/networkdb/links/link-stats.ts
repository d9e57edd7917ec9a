import { LANE } from '../../codec/index.ts';
import { BATCH_TABLE } from '../store/batches.ts';
import type { Link } from './link.ts';

/** What waits on one lane of a link. A lane is one of the ordered queues that share the connection to a member. */
export interface LaneStats {
  /** What the lane carries. `notices` are about channels, and `confirmations` are for `flush()`. */
  readonly kind: 'channel' | 'notices' | 'calls' | 'replies' | 'writes' | 'confirmations';
  /** The network that the lane belongs to. */
  readonly network: string;
  /** The channel, service or table, or empty. */
  readonly name: string;
  /** Items that are unsent or unacknowledged. What was sent together counts as one. */
  readonly queued: number;
  /** The memory that the queued items take. */
  readonly queuedBytes: number;
  /** The age of the oldest queued item. An acknowledgement usually takes up to 200 ms, and a second for writes. */
  readonly waitedMs: number;
  /** Whether the member has paused the lane, because it reads too slowly. */
  readonly isHeld: boolean;
}

/** The link to one member. */
export interface LinkStats {
  /** Whether it has a connection now, which has not fallen silent. */
  readonly isOpen: boolean;
  /** The lanes on which something waits. */
  readonly lanes: readonly LaneStats[];
}

const KINDS = new Map<number, string>(Object.entries(LANE).map(([name, kind]) => [kind, name]));

/** Reads the figures of one link. */
export function statsOfLink({ connections, outgoing }: Link, now: number): LinkStats {
  const oldest = outgoing.oldestByLane();
  const lanes = [...outgoing.lanes.values()].map((lane): LaneStats => {
    const backlog = lane.source?.backlog();
    const since = backlog !== undefined && backlog.items > 0 ? backlog.since : now;
    return {
      kind: KINDS.get(lane.id.kind) as LaneStats['kind'],
      network: lane.id.network,
      name: lane.id.name.replace(BATCH_TABLE, '(batches)'),
      queued: lane.count + (backlog?.items ?? 0),
      queuedBytes: lane.costBytes + (backlog?.bytes ?? 0),
      waitedMs: Math.round(now - Math.min(since, oldest.get(lane) ?? now)),
      isHeld: outgoing.isPaused(lane),
    };
  });
  return { isOpen: connections.isWorking, lanes: lanes.filter(({ queued }) => queued > 0) };
}
