import { asKeyspace, encodeTableEventMessage } from '../../../../../src/codec/index.ts';
import type { TablesOptions } from '../../../../../src/networkdb/index.ts';
import type { Write } from '../../../../../src/networkdb/replica/write.ts';
import type { Outbox } from '../../../../../src/networkdb/replication/spread/outboxes/outbox.ts';
import { Outboxes } from '../../../../../src/networkdb/replication/spread/outboxes/outboxes.ts';
import type {
  DeliveryMode,
  TableLane,
} from '../../../../../src/networkdb/replication/spread/outboxes/table-lane.ts';
import { PLAIN } from '../../../../../testkit/plain-write.ts';
import { BareNode } from '../../bare-node.ts';
import { ScriptedLinks } from './scripted-links.ts';

/** How a test's write differs from the usual one. */
interface Sending extends Partial<Pick<Write, 'table' | 'number' | 'isLastLeg'>> {
  readonly to?: string;
  readonly mode?: DeliveryMode;
  readonly network?: string;
  readonly valueBytes?: number;
}

/** A node with only the link transport, and the members `a` and `b`. */
export class BareOutboxes extends BareNode {
  readonly links: ScriptedLinks = new ScriptedLinks(this.state);
  readonly outboxes: Outboxes;
  /** The keys that were rerouted, by reason. */
  readonly silent: string[] = [];
  readonly lost: string[] = [];
  readonly refused: string[] = [];

  constructor(options: Partial<TablesOptions> = {}) {
    super(options);
    this.add(['a', 'b']);
    this.outboxes = new Outboxes(this.state, this.links.asLinks, {
      silent: (_member, _mode, locations) => this.silent.push(...locations.map(({ key }) => key)),
      lost: (_member, locations) => this.lost.push(...locations.map(({ key }) => key)),
      refused: (_member, _mode, writes) => this.refused.push(...writes.map(({ key }) => key)),
    });
  }

  /** The outbox for `a`. */
  get outbox(): Outbox {
    return this.outboxes.of('prod', 'a');
  }

  /** Its first lane. */
  get lane(): TableLane {
    return [...this.outbox.lanes.values()][0] as TableLane;
  }

  /** Queues a write, by default a small one for `a` to keep. */
  send(key: string, sending: Sending = {}): void {
    const { to = 'a', mode = 'store', network = 'prod', valueBytes = 1, ...fields } = sending;
    const location = { keyspace: asKeyspace(network), table: fields.table ?? 't', key };
    const event = { kind: 'create', time: 1, owner: 'self', residualReapSeconds: 0 } as const;
    const message = encodeTableEventMessage({
      ...PLAIN,
      ...location,
      ...event,
      value: new Uint8Array(valueBytes),
    }).slice();
    this.outboxes.send(to, { ...location, ...fields, message, at: this.clock.now() }, mode);
  }

  /** Sends a barrier behind the writes in the first lane. @returns a list that gets `ack` or `none` */
  sendBarrier(): string[] {
    const outcomes: string[] = [];
    this.outbox.sendBarrier(this.lane, (ack) => outcomes.push(ack === null ? 'none' : 'ack'));
    return outcomes;
  }
}
