import type { Readable } from 'node:stream';

import type { ServiceBroker } from 'moleculer';
import { Errors, Transporters } from 'moleculer';
import type { Channel, Network } from 'networkdb';
import { bytes } from 'networkdb';

/** The types of Moleculer 0.14 omit the discoverer, and a transporter's field `broker`. */
type Broker = ServiceBroker & { registry: { discoverer: { sendLocalNodeInfo(): unknown } } };

/** They also omit most of what `broker.transit` keeps by the ID of each open call. */
interface Transit {
  pendingRequests: Map<
    string,
    { nodeID: string; action: { name: string }; stream: unknown; reject(error: Error): void }
  >;
  pendingReqStreams: Map<string, { sender: string; stream: Readable }>;
  pendingResStreams: Map<string, Readable>;
  removePendingRequestByNodeID(nodeID: string): void;
}

/** `pipe()` does not listen for the errors of its source, and an error without a listener ends the process. */
const ignore = (): void => undefined;

/** A transporter for Moleculer, in place of `'Redis'`. */
export class NetworkTransporter extends Transporters.Base {
  readonly #network: Network;
  readonly #channel: Channel<Uint8Array>;
  #close: (() => void) | undefined;

  constructor(network: Network) {
    super();
    this.#network = network;
    this.#channel = network.channel('moleculer', bytes, { route: 'watchers', onSlow: 'drop' });
  }

  get #broker(): Broker {
    return Reflect.get(this, 'broker') as Broker;
  }

  override async connect(): Promise<void> {
    // Moleculer would announce its services a second after start(), when a deploy may have stopped their old broker.
    const { localBus, registry } = this.#broker;
    localBus.once('$broker.started', () => void registry.discoverer.sendLocalNodeInfo());
    await this.onConnected();
  }

  override disconnect(): Promise<void> {
    this.#close?.();
    return Promise.resolve();
  }

  /** One subscription reads all topics, so that a node's goodbye cannot overtake its last reply. */
  override async makeSubscriptions(wanted: { cmd: string; nodeID?: string }[]): Promise<void> {
    const { node } = this.#network;
    const commands = new Map(
      wanted.map(({ cmd, nodeID }) => [this.getTopicName(cmd, nodeID), cmd]),
    );
    /** By the ID of a broker: the member on which it runs. */
    const members = new Map<string, string>();
    const forget = (gone: { node: { id: string } }) => {
      members.delete(gone.node.id);
      this.#failCalls(gone.node.id);
    };
    this.#broker.localBus.on('$node.disconnected', forget);
    const subscription = this.#channel.subscribe(
      ({ from, topics: [topic = '', sender = ''], message }) => {
        const command = commands.get(topic) ?? '';
        if (command === 'INFO') members.set(sender, from);
        return this.receive(command, Buffer.from(message));
      },
      { topics: [...commands.keys()], local: true },
    );
    const stopRepairs = node.onMessagesLost(({ from, to, reason }) => {
      if (reason === 'unread') return; // only send() causes that, so it concerns another channel
      // A call whose request or reply was lost would wait for ever.
      const other = to === node.name ? from : to;
      for (const [id, member] of members) if (member === other) this.#failCalls(id);
      if (to !== node.name) return;
      // A lost packet may have announced a service, so the broker asks all nodes again, as after a reconnect.
      this.onConnected(true).catch((error: unknown) =>
        node.logger.warn({ error }, 'Moleculer could not ask for services again'),
      );
    });
    this.#close = () => {
      subscription.close();
      stopRepairs();
      this.#broker.localBus.off('$node.disconnected', forget);
    };
    await subscription.ready;
  }

  override send(topic: string, data: Buffer): Promise<void> {
    return this.#channel.publish(data, { topics: [topic, this.#broker.nodeID] });
  }

  /** Fails the open calls and streams between this broker and another. */
  #failCalls(nodeID: string): void {
    const transit = this.#broker.transit as unknown as Transit;
    for (const { sender, stream } of transit.pendingReqStreams.values())
      if (sender === nodeID) stream.on('error', ignore);
    for (const [id, call] of transit.pendingRequests) {
      if (call.nodeID !== nodeID) continue;
      const error = new Errors.RequestRejectedError({ action: call.action.name, nodeID });
      // A retry would send the rest of an upload as if it were the whole.
      if (call.stream === true) call.reject(Object.assign(error, { retryable: false }));
      transit.pendingResStreams.get(id)?.on('error', ignore).destroy(error);
    }
    transit.removePendingRequestByNodeID(nodeID);
  }
}
