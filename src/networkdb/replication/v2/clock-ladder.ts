import {
  encodeCompoundMessage,
  encodeTableEventMessage,
  NO_HISTORY,
} from '../../../codec/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isCurrent, runsRelease3 } from '../../replica/peers/kinds.ts';
import type { NodeRecord } from '../../replica/peers/nodes.ts';
import { recipientOf } from '../../replica/peers/sharing.ts';
import { MAX_LAMPORT_JUMP } from '../../store/clocks.ts';
import { keyspaceOf } from '../../store/keyspaces.ts';

/*
 * A member of 2.0 that has had its first sync refuses a table time that is over 2^40 ahead of its clock, and so any in
 * microseconds. It meets such times in a rollback, or if a member of 3.0 has become ready apart from the cluster.
 *
 * But it moves its clock past each time that it accepts, also that of a write to a network which it is not on. So this
 * node sends it a ladder: a few hundred such writes, 2^40 apart, that lead up to this node's clock.
 *
 * A member gets a ladder when it appears, and before a bulk sync. Repairs are bulk syncs too, so they make up for a
 * ladder that was lost.
 */

type Context = Uses<'clock' | 'life' | 'localName' | 'membership' | 'nodes' | 'tableClock'>;

interface Climb {
  readonly startedAt: number;
  /** What waits for the member to climb. Null once it has had the time. */
  waiting: (() => void)[] | null;
}

/** No program is expected on this network. One that is on it gets a tombstone. */
const NETWORK = 'networkdb:clock';

/** A member reads a ladder in a few turns of its event loop, and does not say when it has. */
const CLIMB_MS = 50;

/** A member gets no second ladder for this long, unless it has been away. */
const REPEAT_MS = 10_000;

/** Raises the table clocks of members of 2.0 to this node's. */
export class ClockLadders {
  readonly #state: Context;
  readonly #climbs = new WeakMap<NodeRecord, Climb>();

  constructor(state: Context) {
    this.#state = state;
  }

  nodeJoined(peer: string): void {
    const record = this.#state.nodes.get(peer);
    if (record !== undefined) this.#climbs.delete(record);
    this.before(peer, () => undefined);
  }

  /** Calls `send` once the peer should accept this node's times. For any but a member of 2.0, that is at once. */
  before(peer: string, send: () => void): void {
    const state = this.#state;
    const record = state.nodes.get(peer);
    const isOfRelease2 = isCurrent(state, peer) && !runsRelease3(state, peer);
    if (record === undefined || !isOfRelease2 || !state.tableClock.countsMicroseconds)
      return send();
    const known = this.#climbs.get(record);
    const isRecent = known !== undefined && state.clock.now() - known.startedAt < REPEAT_MS;
    const { waiting } = isRecent ? known : this.#start(record);
    if (waiting === null) send();
    else waiting.push(send);
  }

  #start(record: NodeRecord): Climb {
    const { clock, life, membership } = this.#state;
    const waiting: (() => void)[] = [];
    const climb: Climb = { startedAt: clock.now(), waiting };
    this.#climbs.set(record, climb);
    membership.sendStream(recipientOf(this.#state, record.name), this.#ladder(), (error) => {
      if (error !== null && this.#climbs.get(record) === climb) this.#climbs.delete(record);
      const end = (): void => {
        climb.waiting = null;
        for (const send of waiting) send();
      };
      if (error === null && !life.isClosed) life.after(CLIMB_MS, end);
      else end();
    });
    return climb;
  }

  #ladder(): Uint8Array {
    const { localName, tableClock } = this.#state;
    const rungs = Array.from({ length: Math.ceil(tableClock.time / MAX_LAMPORT_JUMP) }, (_, at) =>
      encodeTableEventMessage({
        kind: 'delete',
        time: Math.min((at + 1) * MAX_LAMPORT_JUMP, tableClock.time),
        owner: localName,
        keyspace: keyspaceOf(NETWORK, 'owner'),
        table: '-',
        key: '-',
        value: '',
        residualReapSeconds: 0,
        history: NO_HISTORY,
        serial: 0,
      }),
    );
    return encodeCompoundMessage(rungs);
  }
}
