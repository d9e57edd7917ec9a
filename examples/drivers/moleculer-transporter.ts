import type { Readable } from 'node:stream';
import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises';

import type { ServiceBroker } from 'moleculer';
import { Errors, Transporters } from 'moleculer';
import type { Channel, Network } from 'networkdb';
import { bytes, GossipError } from 'networkdb';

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

/** What Moleculer tells `send()` of a packet. A stream's chunks and its end have a `seq` above 0. */
interface Meta {
  packet?: { type: string; payload: { seq?: number } };
}

/** A frozen member delays a broker's start this long at most. Its heartbeats make it known later. */
const READY_MS = 1_000;

/** `pipe()` does not listen for the errors of its source, and an error without a listener ends the process. */
const ignore = (): void => undefined;

/** A transporter for Moleculer, in place of `'Redis'`. */
export class NetworkTransporter extends Transporters.Base {
  readonly #network: Network;
  readonly #channel: Channel<Uint8Array>;
  /** The same channel, but its `publish()` waits for a receiver that has fallen behind. */
  readonly #streams: Channel<Uint8Array>;
  /** By topic: the last of the chunks that wait. */
  readonly #lastChunks = new Map<string, Promise<void>>();
  #close: (() => void) | undefined;

  constructor(network: Network) {
    super();
    this.#network = network;
    this.#channel = network.channel('moleculer', bytes, { route: 'watchers', onSlow: 'drop' });
    this.#streams = network.channel('moleculer', bytes, { route: 'watchers' });
  }

  get #broker(): Broker {
    return Reflect.get(this, 'broker') as Broker;
  }

  override async connect(): Promise<void> {
    // Moleculer would announce its services a second after start(), when a deploy may have stopped their old broker.
    // Calls would then fail with `ServiceNotAvailableError`.
    const { localBus, registry } = this.#broker;
    localBus.once('$broker.started', () => void registry.discoverer.sendLocalNodeInfo());
    await this.onConnected();
  }

  override disconnect(): Promise<void> {
    this.#close?.();
    return Promise.resolve();
  }

  /** One subscription reads all topics. */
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
    await Promise.race([subscription.ready, delay(READY_MS, null, { ref: false })]);
  }

  /** The types of Moleculer 0.15 require these three. It calls them only in other kinds of transporter. */
  override subscribe = (): Promise<void> => Promise.resolve();
  override subscribeBalancedRequest = this.subscribe;
  override subscribeBalancedEvent = this.subscribe;

  /** Moleculer pauses a stream's source until this resolves. No other packet waits for its receiver. */
  override send(topic: string, data: Buffer, { packet }: Meta = {}): Promise<void> {
    const topics = [topic, this.#broker.nodeID];
    const isChunk = (packet?.type === 'REQ' || packet?.type === 'RES') && packet.payload.seq;
    if (!isChunk) return this.#channel.publish(data, { topics });
    // Moleculer sends all parts of a large buffer at once. They take turns, or they would overflow the queue together.
    const send = () => this.#sendChunk(data, topics);
    const sent = this.#lastChunks.get(topic)?.then(send, send) ?? send();
    this.#lastChunks.set(topic, sent);
    return sent.finally(
      () => this.#lastChunks.get(topic) === sent && this.#lastChunks.delete(topic),
    );
  }

  async #sendChunk(data: Buffer, topics: string[]): Promise<void> {
    try {
      await this.#streams.publish(data, { topics });
    } catch (error) {
      // The report of this loss fails the call. After a rejection, Moleculer would leave the source paused and open.
      if (!(error instanceof GossipError) || error.code !== 'ERR_SESSION_LOST') throw error;
    }
    // Once the receiver has gone, nothing waits, and a fast source would block the event loop.
    await nextTurn();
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
