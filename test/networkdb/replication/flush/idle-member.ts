import type { TableEngine } from '../../../../src/networkdb/index.ts';
import { encodeCapabilities } from '../../../../src/networkdb/index.ts';
import { LOCAL_FEATURES } from '../../../../src/networkdb/replica/peers/kinds.ts';
import { VirtualClock } from '../../../../src/simulator/index.ts';
import { idleEngine } from '../../../../testkit/peers/fake-membership.ts';

/** A member of the network `prod` that runs no periodic task. Its peers exist only as the names that a test adds. */
export class IdleMember {
  readonly clock: VirtualClock = new VirtualClock();
  readonly engine: TableEngine = idleEngine(this.clock);
  #port = 0;

  constructor() {
    this.engine.state.replica.onHolder = null;
    this.join('prod');
  }

  /** Puts this member on a network, at Lamport time 1. */
  join(network: string): void {
    const { attachments, replica } = this.engine.state;
    const sync = {
      isSynced: true,
      hasFetched: true,
      hasMetPeers: true,
      copy: { name: 'ready', since: 0, origin: {} } as const,
      joinTime: 1,
    };
    attachments.setOwn({ network, time: 1, isLeaving: false, expiresAt: 0, ...sync });
    replica.joinNetwork(network);
  }

  /** Marks this member's attachment as left, which drops what its components keep for the join. */
  leave(network: string): void {
    const { attachments } = this.engine.state;
    attachments.stampOwn(attachments.requireJoined(network), 2, true);
  }

  /** Lets a peer join a network at Lamport time 1. By default it has not said yet that it is ready. */
  add(name: string, { network = 'prod', features = LOCAL_FEATURES, isJoining = true } = {}): void {
    const { nodes, replica } = this.engine.state;
    const address = { host: '10.1.0.1', port: (this.#port += 1) };
    const metadata = encodeCapabilities(features, new Uint8Array(0));
    const record = nodes.get(name);
    if (record === undefined) replica.admit({ name, address, metadata });
    else if (record.state !== 'active') replica.activate(record);
    replica.attach(name, network, 1, { isJoining });
  }

  /** Lets a peer fail, or leave the cluster. */
  remove(name: string, how: 'fail' | 'depart'): void {
    const { nodes, replica } = this.engine.state;
    replica[how](nodes.get(name)!);
  }
}
