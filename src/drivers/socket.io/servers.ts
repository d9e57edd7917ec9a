import { MessageType } from 'socket.io-adapter';

import type { Channel, ChannelWatch, Network, Table } from '../../networkdb/index.ts';
import { bytes, utf8 } from '../../networkdb/index.ts';
import type { LogFields } from '../../runtime/index.ts';
import {
  closedError,
  GossipError,
  inContext,
  PendingSet,
  readThrown,
  StateError,
} from '../../runtime/index.ts';
import type { Failure, Message } from './message.ts';
import { messages } from './message.ts';
import type { Acknowledger, Answers } from './requests.ts';
import { Requests } from './requests.ts';

/*
 * Each open socket.io server has a table entry. Entries disappear with their member, so cluster
 * membership tracks the servers and no extra heartbeat or timeout is needed.
 *
 *   table ───▶ others ─────────▶ requests
 *   channel ─┬▶ answers ───────▶ requests
 *            └▶ all the rest ──▶ the adapter of each namespace
 *
 * Both are watched while a namespace is open or a request waits, so a `disconnect` handler can still ask after its
 * namespace has closed. A server replies explicitly when it lacks a requested namespace.
 */

type Answer = Message & { readonly data: { readonly requestId: string } };

/** Receives the messages for one namespace. */
export interface NamespaceListener {
  /** The server that owns the namespace. */
  readonly server: object;
  hear(from: string, message: Message): void;
}

/** Tracks and connects the socket.io servers that share a name on a network. */
export class Servers {
  readonly route: 'all' | 'watchers';
  readonly #network: Network;
  readonly #name: string;
  readonly #inbound: Channel<Message>;
  /** The same channel for bytes: the adapter encodes, so that a bad value throws to its caller. */
  readonly #outbound: Channel<Uint8Array>;
  /** For requests, which must also reach a server whose watch is not known here yet. */
  readonly #toAll: Channel<Uint8Array>;
  readonly #table: Table<string>;
  /** Lets peers distinguish a restarted process from its predecessor. */
  readonly #processId: string;
  readonly #requests: Requests;
  /** The requests that `close()` waits for. */
  readonly #awaited = new PendingSet<Promise<Answers>>();
  readonly #others = new Set<string>();
  readonly #namespaces = new Map<string, NamespaceListener>();
  /** The rooms here, if the route is `'watchers'`. */
  readonly #topics = new Set<string>();
  /** The watch may be started by any request, whose context the server's listeners must not see. */
  readonly #hearInContext = inContext((from: string, message: Message) =>
    this.#hear(from, message),
  );
  #watches: AbortController | null = null;
  #heard: ChannelWatch<Message> | null = null;
  #servedSockets = 0;

  /** @throws StateError `ERR_NAME_INVALID`, `ERR_ARGUMENT_INVALID` */
  constructor(network: Network, name: string, route: 'all' | 'watchers') {
    const { node } = network;
    this.route = route;
    this.#network = network;
    this.#name = name;
    this.#inbound = network.channel(name, messages);
    this.#outbound = network.channel(name, bytes, { route });
    this.#toAll = network.channel(name);
    this.#table = network.table(name, utf8());
    this.#processId = [0, 1].map(() => node.random.uint32().toString(36)).join('');
    this.#requests = new Requests(node, this.#processId);
  }

  get isOpen(): boolean {
    return this.#namespaces.size > 0;
  }

  /** Names of the members that have the other servers. */
  others(): ReadonlySet<string> {
    return this.#watches === null ? new Set(this.#listed()) : this.#others;
  }

  /**
   * Registers a namespace.
   *
   * @throws StateError `ERR_ARGUMENT_INVALID` for a second server; `ERR_NETWORK_NOT_JOINED`, `ERR_LEFT`, `ERR_CLOSED`
   */
  open(namespace: string, listener: NamespaceListener): void {
    const [first] = this.#namespaces.values();
    if (first !== undefined && first.server !== listener.server) {
      const text = `this node already has a socket.io server named '${this.#name}'; give this one a different name`;
      throw new StateError('ERR_ARGUMENT_INVALID', text, { name: this.#name });
    }
    if (first === undefined) {
      this.#table.set(this.#network.node.name, this.#processId);
      this.#watch();
    }
    this.#namespaces.set(namespace, listener);
  }

  /** Unregisters a namespace. @returns resolves when the requests made so far have ended */
  async close(namespace: string, listener: NamespaceListener): Promise<void> {
    if (this.#namespaces.get(namespace) !== listener) return;
    this.#namespaces.delete(namespace);
    if (this.#namespaces.size > 0) return;
    try {
      this.#table.delete(this.#network.node.name);
    } catch {
      // The node has left or closed, so the entry is already gone.
    }
    this.#restIfIdle();
    await Promise.all(this.#awaited);
  }

  /** Reads the messages for these topics too. @returns resolves when the other servers know; never rejects */
  async list(topics: readonly string[]): Promise<void> {
    let known = this.#heard?.ready;
    for (const topic of topics) {
      this.#topics.add(topic);
      known = this.#heard?.addTopic(topic);
    }
    // A node that closes has nobody to tell.
    await known?.catch(() => undefined);
  }

  unlist(topic: string): void {
    if (this.#topics.delete(topic)) this.#heard?.deleteTopic(topic);
  }

  /** Queues a message for the servers that list one of the topics, or for all. @throws what `JSON.stringify` throws */
  publish(message: Message, topics?: readonly string[]): void {
    this.#outbound
      .publish(messages.encode(message), { topics })
      .catch((error: unknown) => this.#unsent(error));
  }

  /**
   * Sends a request to all other servers. A node that has left or closed has none.
   *
   * @returns their combined answers; never rejects
   * @throws what `JSON.stringify` throws
   */
  ask(
    requestOf: (requestId: string) => Message,
    timeoutMs: number,
    acknowledger?: Acknowledger,
  ): Promise<Answers> {
    const id = this.#requests.nextId();
    const encoded = messages.encode(requestOf(id));
    try {
      this.#watch();
    } catch {
      return Promise.resolve({ values: [], error: null });
    }
    const { answers, end } = this.#requests.open(id, this.#others, timeoutMs, acknowledger);
    this.#toAll.publish(encoded).catch((error: unknown) => {
      if (this.#unsent(error)) end(error);
      else if (hasCode(error, ALONE)) end(null);
    });
    if (acknowledger === undefined) this.#awaited.add(answers);
    void answers.then(() => {
      this.#awaited.delete(answers);
      this.#restIfIdle();
    });
    return answers;
  }

  /**
   * Answers a request. If the answer cannot be sent, the other server hears why. Never throws.
   *
   * @param reduced - makes a second answer if the first cannot be encoded
   */
  answer(server: string, message: Answer, reduced?: () => Answer): void {
    const fail = (code: Failure['code'], error: unknown): void => {
      if (message.type === MessageType.ADAPTER_CLOSE) return;
      const { nsp, data } = message;
      const failure = { code, message: textOf(error) };
      const type = MessageType.ADAPTER_CLOSE;
      this.answer(server, { nsp, type, data: { requestId: data.requestId, failure } });
    };
    let encoded: Uint8Array;
    try {
      encoded = encodeEither(message, reduced);
    } catch (error) {
      this.warn(`an answer to ${server} cannot be encoded`, { server }, error);
      return fail('ERR_TABLE_CODEC', error);
    }
    this.#outbound.send(server, encoded).catch((error: unknown) => {
      if (this.#unsent(error)) fail('ERR_MESSAGE_TOO_LARGE', error);
    });
  }

  /**
   * Counts the sockets that another server's broadcast reaches, and yields to the event loop after many. The clock cannot
   * measure that work, because socket.io writes most of a burst only afterwards.
   */
  countSockets(count: number): void {
    if ((this.#servedSockets += count) < SOCKETS_PER_STEP) return;
    this.#servedSockets = 0;
    this.#heard?.endStep();
  }

  /** Raises `WARN_LIMIT`. */
  warn(text: string, fields: LogFields, error?: unknown): void {
    const cause = error === undefined ? '' : `: ${textOf(error)}`;
    this.#network.node.warnOfLimit(`socket.io: ${text}${cause}`, fields);
  }

  #listed(): string[] {
    const { node } = this.#network;
    if (!node.isOpen) return [];
    return Array.from(this.#table.entries(), ({ key }) => key).filter((key) => key !== node.name);
  }

  #watch(): void {
    if (this.#watches !== null) return;
    const watches = new AbortController();
    const { signal } = watches;
    this.#read(signal);
    this.#watches = watches;
    for (const server of this.#listed()) this.#others.add(server);
    void this.#follow(signal);
  }

  #restIfIdle(): void {
    if (this.#namespaces.size === 0 && this.#requests.size === 0) this.#rest();
  }

  #rest(): void {
    this.#watches?.abort();
    this.#watches = null;
    this.#heard = null;
    this.#others.clear();
  }

  #read(signal: AbortSignal): void {
    const topics = this.route === 'watchers' ? [...this.#topics] : undefined;
    this.#heard = this.#inbound.watch({ signal, topics });
    void this.#listen(this.#heard, signal);
  }

  async #listen(heard: ChannelWatch<Message>, signal: AbortSignal): Promise<void> {
    try {
      for await (const { from, message } of heard) this.#hearInContext(from, message);
    } catch (error) {
      // The process stalled long enough to miss messages. Resume with the next ones.
      if (signal.aborted || !hasCode(error, ['ERR_WATCH_OVERFLOW'])) return;
      this.#read(signal);
    }
  }

  #hear(from: string, message: Message): void {
    const { nsp, data } = message;
    try {
      if (this.#requests.hear(from, message)) return;
      const namespace = this.#namespaces.get(nsp);
      if (namespace !== undefined) return namespace.hear(from, message);
      if (!('requestId' in data) || typeof data.requestId !== 'string') return;
      const { requestId } = data;
      this.answer(from, { nsp, type: MessageType.ADAPTER_CLOSE, data: { requestId } });
    } catch (error) {
      // Otherwise one server's message could end all the others.
      this.warnOfListener(error, { nsp, from });
    }
  }

  /** Reports what a listener or callback of the application threw. */
  warnOfListener(error: unknown, fields: Readonly<Record<string, string>>): void {
    const text = `socket.io: a listener threw: ${textOf(error)}`;
    this.#network.node.warnOfUsage(text, { ...fields, error });
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { name } = this.#network.node;
    try {
      for await (const change of this.#table.watch({ signal, overflow: 'resync' })) {
        if (change.kind === 'resync') this.#checkAll();
        else if (change.key !== name) {
          if (change.kind !== 'create') this.#gone(change.key);
          if (change.kind !== 'delete') this.#others.add(change.key);
        }
      }
    } catch {
      // The server closed, or the simulated process crashed.
    }
    if (signal.aborted) return;
    // The node was closed first: this server is alone.
    this.#rest();
    this.#requests.end(closedError());
  }

  #checkAll(): void {
    for (const server of [...this.#others]) if (!this.#table.has(server)) this.#gone(server);
  }

  #gone(server: string): void {
    this.#others.delete(server);
    this.#requests.without(server);
  }

  /**
   * Warns of a message that exceeded a limit. Other errors need no warning: `messagesLost` reports losses, and a
   * closed node has no peers.
   */
  #unsent(error: unknown): error is GossipError {
    if (!hasCode(error, LIMITS)) return false;
    this.warn(error.message, error.fields);
    return true;
  }
}

function encodeEither(message: Message, reduced: (() => Message) | undefined): Uint8Array {
  try {
    return messages.encode(message);
  } catch (error) {
    if (reduced === undefined) throw error;
    return messages.encode(reduced());
  }
}

function hasCode(error: unknown, codes: readonly string[]): error is GossipError {
  return error instanceof GossipError && codes.includes(error.code);
}

function textOf(error: unknown): string {
  return readThrown(error).message.slice(0, MAX_CAUSE_LENGTH);
}

const LIMITS = ['ERR_MESSAGE_TOO_LARGE', 'ERR_CHANNEL_LIMIT'];
const ALONE = ['ERR_LEFT', 'ERR_CLOSED', 'ERR_NETWORK_NOT_JOINED'];
const SOCKETS_PER_STEP = 1_024;
const MAX_CAUSE_LENGTH = 200;
