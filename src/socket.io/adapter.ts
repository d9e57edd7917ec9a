import type {
  BroadcastFlags,
  BroadcastOptions,
  ClusterMessage,
  ClusterResponse,
  Offset,
  ServerId,
} from 'socket.io-adapter';
import { ClusterAdapter, MessageType } from 'socket.io-adapter';

import type { Network } from '../networkdb/index.ts';
import { closedError, ConfigError } from '../runtime/index.ts';
import type { Message } from './message.ts';
import type { Answers } from './requests.ts';
import { Requests } from './requests.ts';
import type { NamespaceListener, Servers } from './servers.ts';

/*
 * The base class forwards local operations to the other servers and applies theirs. We handle requests
 * ourselves, because it would wait for a departed server until the timeout.
 */

/** The parts of a socket.io `Namespace` that the adapter uses. */
export interface Namespace {
  readonly name: string;
  readonly server: { readonly opts: { readonly connectionStateRecovery?: unknown } };
}

type WithoutSender<M> = M extends Message ? Omit<M, 'uid' | 'nsp'> : never;
type Content = WithoutSender<Message>;
type Acknowledge = (error: Error | null, values: readonly unknown[]) => void;

/** The adapter for one namespace of a socket.io server. */
export class NamespaceAdapter extends ClusterAdapter implements NamespaceListener {
  readonly server: object;
  /** The name of the node, by which the others know this server. */
  declare protected readonly uid: ServerId;
  readonly #name: string;
  readonly #servers: Servers;
  readonly #requests: Requests;

  /** @throws ConfigError `ERR_CONFIG_INVALID`; any error from {@link Servers.open} */
  constructor(namespace: Namespace, network: Network, servers: Servers) {
    super(namespace);
    const { name, server } = namespace;
    const { connectionStateRecovery: value } = server.opts;
    if (value !== undefined && value !== false) {
      const rule = 'left out, as networkdb/socket.io does not support it';
      throw new ConfigError([{ path: 'connectionStateRecovery', value, rule }]);
    }
    const processId = this.uid;
    this.uid = network.node.name;
    this.server = server;
    this.#name = name;
    this.#servers = servers;
    this.#requests = new Requests(network.node, processId);
    servers.open(name, this, processId);
  }

  override close(): void {
    this.#servers.close(this.#name, this);
    this.end(closedError());
  }

  override async serverCount(): Promise<number> {
    return Promise.resolve(1 + this.#servers.others.size);
  }

  override async fetchSockets(options: BroadcastOptions): Promise<unknown[]> {
    const { flags } = options;
    const local: unknown[] = await super.fetchSockets({
      ...options,
      flags: { ...flags, local: true },
    });
    if (flags?.local === true) return local;
    const { values, error } = await this.#ask(flags?.timeout, (requestId) => {
      const opts = encodeOptions(options);
      return { type: MessageType.FETCH_SOCKETS, data: { opts, requestId } };
    });
    if (error !== null) throw error;
    return [...local, ...values];
  }

  override async serverSideEmit(packet: unknown[]): Promise<void> {
    const type = MessageType.SERVER_SIDE_EMIT;
    const last = packet.at(-1);
    if (typeof last !== 'function') {
      await this.#tell({ type, data: { packet } });
      return;
    }
    const { values, error } = await this.#ask(undefined, (requestId) => {
      return { type, data: { packet: packet.slice(0, -1), requestId } };
    });
    (last as Acknowledge)(error, values);
  }

  override broadcastWithAck(
    packet: unknown,
    options: BroadcastOptions,
    hearCount: (clientCount: number) => void,
    acknowledge: (value: unknown) => void,
  ): void {
    const { flags } = options;
    if (flags?.local !== true) {
      const requestId = this.#requests.follow(this.#servers.others, flags?.timeout ?? 0, {
        hear: ([clientCount = 0]) => {
          hearCount(clientCount as number);
        },
        acknowledge,
      });
      const data = { packet, requestId, opts: encodeOptions(options) };
      this.publish({ type: MessageType.BROADCAST, data });
    }
    const local = { ...options, flags: { ...flags, local: true } };
    super.broadcastWithAck(packet, local, hearCount, acknowledge);
  }

  hear(message: Message): void {
    const { uid: server } = message;
    switch (message.type) {
      case MessageType.FETCH_SOCKETS_RESPONSE:
        this.#requests.answered(server, message.data.requestId, message.data.sockets);
        return;
      case MessageType.SERVER_SIDE_EMIT_RESPONSE:
        this.#requests.answered(server, message.data.requestId, [message.data.packet]);
        return;
      case MessageType.BROADCAST_CLIENT_COUNT:
        this.#requests.answered(server, message.data.requestId, [message.data.clientCount]);
        return;
      case MessageType.BROADCAST_ACK:
        this.#requests.acknowledged(server, message.data.requestId, message.data.packet);
        return;
      case MessageType.ADAPTER_CLOSE:
        this.#requests.without(server, message.data.requestId);
        return;
      case MessageType.BROADCAST:
      case MessageType.SOCKETS_JOIN:
      case MessageType.SOCKETS_LEAVE:
      case MessageType.DISCONNECT_SOCKETS:
      case MessageType.FETCH_SOCKETS:
      case MessageType.SERVER_SIDE_EMIT:
        this.onMessage(message);
    }
  }

  gone(server: string): void {
    this.#requests.without(server);
  }

  end(error: Error): void {
    this.#requests.end(error);
  }

  /** Resolves without waiting for peers, because the base class delivers to local clients only afterwards. */
  protected override async doPublish(message: ClusterMessage): Promise<Offset> {
    // A message that is not JSON-serializable also fails for local clients, and socket.io reports that.
    this.#servers.publish(message as Message).catch(() => undefined);
    return Promise.resolve('');
  }

  protected override async doPublishResponse(
    server: ServerId,
    response: ClusterResponse,
  ): Promise<void> {
    await this.#servers.send(server, response);
  }

  /** Sends a request to all other servers. @returns their combined answers */
  async #ask(
    timeoutMs: number | undefined,
    requestOf: (requestId: string) => Content,
  ): Promise<Answers> {
    return this.#requests.collect(this.#servers.others, timeoutMs ?? TIMEOUT_MS, async (id) =>
      this.#tell(requestOf(id)),
    );
  }

  async #tell(content: Content): Promise<void> {
    return this.#servers.publish({ ...content, uid: this.uid, nsp: this.#name });
  }
}

/** Converts sets to arrays for JSON. */
function encodeOptions({ rooms, except = new Set(), flags = {} }: BroadcastOptions): {
  rooms: string[];
  except: string[];
  flags: BroadcastFlags;
} {
  return { rooms: [...rooms], except: [...except], flags };
}

/** Default request timeout, the same as in other adapters. */
const TIMEOUT_MS = 5_000;
