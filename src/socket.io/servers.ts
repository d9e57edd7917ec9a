import { MessageType } from 'socket.io-adapter';

import type { Channel, ChannelMessage, Network, Table, Watch } from '../networkdb/index.ts';
import { utf8 } from '../networkdb/index.ts';
import { closedError, GossipError, StateError } from '../runtime/index.ts';
import type { Message } from './message.ts';
import { messages } from './message.ts';

/*
 * Each open socket.io server has a table entry. Entries disappear with their member, so cluster
 * membership tracks the servers and no extra heartbeat or timeout is needed.
 *
 *   table ───▶ others, gone ──┐
 *   channel ─▶ messages ──────┴─▶ the adapter of each namespace
 *
 * A server replies explicitly when it lacks a requested namespace, so namespaces need not be tracked.
 */

type Heard = ChannelMessage<Message>;

/** Receives the events of one namespace. */
export interface NamespaceListener {
  /** The server that owns the namespace. */
  readonly server: object;
  /** Handles a message from another server. */
  hear(message: Message): void;
  /** Another server is gone. */
  gone(server: string): void;
  /** No more messages will arrive. */
  end(error: Error): void;
}

/** Tracks and connects the socket.io servers that share a name on a network. */
export class Servers {
  readonly #network: Network;
  readonly #name: string;
  readonly #channel: Channel<Message>;
  readonly #table: Table<string>;
  readonly #others = new Set<string>();
  readonly #namespaces = new Map<string, NamespaceListener>();
  #end = new AbortController();

  /** @throws StateError `ERR_NAME_INVALID` */
  constructor(network: Network, name: string) {
    this.#network = network;
    this.#name = name;
    this.#channel = network.channel(name, messages);
    this.#table = network.table(name, utf8());
  }

  /** Names of the members that have the other servers. */
  get others(): ReadonlySet<string> {
    return this.#others;
  }

  /**
   * Registers a namespace.
   *
   * @param processId - lets peers distinguish a restarted process from its predecessor
   * @throws StateError `ERR_ARGUMENT_INVALID` for a second server; `ERR_NETWORK_NOT_JOINED`, `ERR_LEFT`, `ERR_CLOSED`
   */
  open(namespace: string, listener: NamespaceListener, processId: string): void {
    const [first] = this.#namespaces.values();
    if (first !== undefined && first.server !== listener.server) {
      const text = `this node already has a socket.io server named '${this.#name}'; give this one a different name`;
      throw new StateError('ERR_ARGUMENT_INVALID', text, { name: this.#name });
    }
    if (first === undefined) this.#start(processId);
    this.#namespaces.set(namespace, listener);
  }

  /** Unregisters a namespace. */
  close(namespace: string, listener: NamespaceListener): void {
    if (this.#namespaces.get(namespace) !== listener) return;
    this.#namespaces.delete(namespace);
    if (this.#namespaces.size > 0) return;
    this.#end.abort();
    this.#others.clear();
    try {
      this.#table.delete(this.#network.node.name);
    } catch {
      // The node has left or closed, so the entry is already gone.
    }
  }

  /**
   * Sends a message to all other servers.
   *
   * @returns resolves once the message is sent; awaiting it is optional
   * @throws StateError `ERR_TABLE_CODEC` if the message is not JSON-serializable
   */
  async publish(message: Message): Promise<void> {
    await this.#sent(this.#channel.publish(message));
  }

  /** Sends a message to one server. */
  async send(server: string, message: Message): Promise<void> {
    await this.#sent(this.#channel.send(server, message));
  }

  #start(processId: string): void {
    this.#end = new AbortController();
    const { signal } = this.#end;
    const heard = this.#channel.watch({ signal });
    this.#table.set(this.#network.node.name, processId);
    for (const { key } of this.#table.entries()) {
      if (key !== this.#network.node.name) this.#others.add(key);
    }
    void this.#listen(heard, signal);
    void this.#follow(signal);
  }

  async #listen(heard: Watch<Heard>, signal: AbortSignal): Promise<void> {
    try {
      for await (const { from, message } of heard) {
        void this.#hear({ ...message, uid: from });
      }
    } catch (error) {
      // The process stalled long enough to miss messages. Resume with the next ones.
      const hasMissed = error instanceof GossipError && error.code === 'ERR_WATCH_OVERFLOW';
      if (hasMissed && !signal.aborted) void this.#listen(this.#channel.watch({ signal }), signal);
    }
  }

  /** An error from a user's listener becomes an unhandled rejection and does not stop the receive loop. */
  async #hear(message: Message): Promise<void> {
    const namespace = this.#namespaces.get(message.nsp);
    if (namespace !== undefined) {
      namespace.hear(message);
      return;
    }
    const { uid, nsp, data } = message;
    if (!REQUESTS.includes(message.type) || !('requestId' in data)) return;
    const { requestId } = data as { readonly requestId: string };
    await this.send(uid, { type: MessageType.ADAPTER_CLOSE, uid, nsp, data: { requestId } });
  }

  async #follow(signal: AbortSignal): Promise<void> {
    try {
      for await (const change of this.#table.watch({ signal, overflow: 'resync' })) {
        if (change.kind === 'resync') this.#checkAll();
        else {
          if (change.kind !== 'create') this.#gone(change.key);
          if (change.kind !== 'delete') this.#others.add(change.key);
        }
      }
    } catch {
      // The server closed, or the simulated process crashed.
    }
    if (signal.aborted) return;
    // The node was closed first: this server is alone.
    this.#others.clear();
    for (const namespace of [...this.#namespaces.values()]) namespace.end(closedError());
  }

  #checkAll(): void {
    for (const server of [...this.#others]) if (!this.#table.has(server)) this.#gone(server);
  }

  #gone(server: string): void {
    this.#others.delete(server);
    for (const namespace of [...this.#namespaces.values()]) namespace.gone(server);
  }

  /** Ignores delivery errors: `messagesLost` reports lost sessions, and a closed node has no peers. */
  async #sent(sending: Promise<void>): Promise<void> {
    try {
      await sending;
    } catch (error) {
      if (!(error instanceof GossipError) || error.code === 'ERR_TABLE_CODEC') throw error;
      if (!LIMITS.includes(error.code)) return;
      this.#network.node.warnOfLimit(`socket.io: ${error.message}`, error.fields);
    }
  }
}

/** Message types that a server answers even if it lacks the namespace. */
const REQUESTS: readonly MessageType[] = [
  MessageType.BROADCAST,
  MessageType.FETCH_SOCKETS,
  MessageType.SERVER_SIDE_EMIT,
];
const LIMITS: readonly string[] = ['ERR_MESSAGE_TOO_LARGE', 'ERR_CHANNEL_LIMIT'];
