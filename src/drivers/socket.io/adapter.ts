import type { BroadcastOptions } from 'socket.io-adapter';
import { Adapter, MessageType } from 'socket.io-adapter';

import type { Clock } from '../../runtime/index.ts';
import { ConfigError, inContext, withoutProperties } from '../../runtime/index.ts';
import type { Content, Frames, Message, Packet, Selection } from './message.ts';
import { isSendable } from './message.ts';
import type { Parser } from './parser.ts';
import { CustomParser } from './parser.ts';
import { Rooms } from './rooms.ts';
import type { NamespaceListener, Servers } from './servers.ts';
import type { Socket } from './sockets.ts';
import { detailsOf, sendablePartOf } from './sockets.ts';

/*
 * The base class is socket.io's built-in adapter. Each call first queues a message for the other servers and then
 * runs the base class, both synchronously. In that order, whatever local listeners do in response reaches the
 * other servers after its cause. A value that cannot be encoded throws before anybody has received it.
 */

/** The parts of a socket.io `Namespace` that the adapter uses. */
export interface Namespace {
  readonly name: string;
  readonly server: {
    readonly opts: { readonly connectionStateRecovery?: unknown; readonly parser?: Parser };
  };
  _onServerSideEmit(packet: readonly unknown[]): void;
}

type DataOf<Type> = Extract<Content, { readonly type: Type }>['data'];
type Acknowledge = (error: Error | null, values: readonly unknown[]) => void;

/** The adapter for one namespace of a socket.io server. */
export class NamespaceAdapter extends Adapter implements NamespaceListener {
  readonly server: object;
  readonly #namespace: Namespace;
  readonly #servers: Servers;
  readonly #parser: CustomParser | undefined;
  /** Only with `route: 'watchers'`. */
  readonly #routing: Rooms | undefined;

  /** @throws ConfigError `ERR_CONFIG_INVALID`; any error from {@link Servers.open} */
  constructor(namespace: Namespace, servers: Servers, clock: Clock) {
    super(namespace);
    const { name, server } = namespace;
    const { connectionStateRecovery: value, parser } = server.opts;
    if (value !== undefined && value !== false) {
      const rule = 'left out, as networkdb/socket.io does not support it';
      throw new ConfigError([{ path: 'connectionStateRecovery', value, rule }]);
    }
    this.server = server;
    this.#namespace = namespace;
    this.#servers = servers;
    this.#parser = parser ? new CustomParser(parser, name) : undefined;
    this.#routing = servers.route === 'watchers' ? new Rooms(name, clock, this.sids) : undefined;
    this.on('delete-room', (room: string) => {
      const topic = this.#routing?.topicOf(room);
      if (topic !== undefined) servers.unlist(topic);
    });
    servers.open(name, this);
  }

  /** With `route: 'watchers'`, resolves when the other servers know of the rooms. */
  override addAll(id: string, rooms: Set<string>): Promise<void> | void {
    const routing = this.#routing;
    const known =
      routing && this.#servers.list([...rooms].flatMap((room) => routing.topicOf(room, id) ?? []));
    void super.addAll(id, rooms);
    return known;
  }

  /** Resolves when the requests of `disconnect` handlers have their answers, so the node may close then. */
  override close(): Promise<void> {
    return this.#servers.close(this.#namespace.name, this);
  }

  override serverCount(): Promise<number> {
    return Promise.resolve(1 + this.#servers.others().size);
  }

  override broadcast(packet: Packet, options: BroadcastOptions): void {
    if (!isLocal(options)) this.#publish(this.#broadcastOf(packet, options), options);
    super.broadcast(packet, options);
  }

  override broadcastWithAck(
    packet: Packet,
    options: BroadcastOptions,
    count: (clients: number) => void,
    acknowledge: (value: unknown) => void,
  ): void {
    if (isLocal(options)) {
      // socket.io waits for a count from every server.
      for (let left = this.#servers.others().size; left > 0; left -= 1) count(0);
    } else {
      void this.#servers.ask(
        (requestId) => this.#broadcastOf(packet, options, requestId),
        options.flags?.timeout ?? 0,
        {
          count: inContext(count),
          acknowledge: inContext((value, frames) =>
            acknowledge((this.#decode(frames) ?? [value])[0]),
          ),
        },
      );
    }
    super.broadcastWithAck(packet, options, count, acknowledge);
  }

  override addSockets(options: BroadcastOptions, rooms: string[]): void {
    const data = { opts: selectionOf(options), rooms };
    if (!isLocal(options)) {
      this.#publish({ type: MessageType.SOCKETS_JOIN, data });
      this.#routing?.joining(rooms);
    }
    super.addSockets(options, rooms);
  }

  override delSockets(options: BroadcastOptions, rooms: string[]): void {
    const data = { opts: selectionOf(options), rooms };
    if (!isLocal(options)) this.#publish({ type: MessageType.SOCKETS_LEAVE, data });
    super.delSockets(options, rooms);
  }

  override disconnectSockets(options: BroadcastOptions, close: boolean): void {
    const data = { opts: selectionOf(options), close };
    if (!isLocal(options)) this.#publish({ type: MessageType.DISCONNECT_SOCKETS, data });
    super.disconnectSockets(options, close);
  }

  override async fetchSockets(options: BroadcastOptions): Promise<unknown[]> {
    const local: Promise<unknown[]> = super.fetchSockets(options);
    if (isLocal(options)) return local;
    const { name: nsp } = this.#namespace;
    const opts = selectionOf(options);
    const { values, error } = await this.#servers.ask(
      (requestId) => ({ nsp, type: MessageType.FETCH_SOCKETS, data: { opts, requestId } }),
      options.flags?.timeout ?? TIMEOUT_MS,
    );
    if (error !== null) throw error;
    return [...(await local), ...values];
  }

  override serverSideEmit(args: unknown[]): void {
    const type = MessageType.SERVER_SIDE_EMIT;
    const last = args.at(-1);
    if (typeof last !== 'function') return this.#publish({ type, data: { packet: args } });
    const { name: nsp } = this.#namespace;
    const packet = args.slice(0, -1);
    void this.#servers
      .ask((requestId) => ({ nsp, type, data: { packet, requestId } }), TIMEOUT_MS)
      .then(({ error, values }) => (last as Acknowledge)(error, values))
      .catch((error: unknown) => this.#servers.warnOfListener(error, { nsp }));
  }

  hear(from: string, { type, data }: Message): void {
    if (type === MessageType.BROADCAST) this.#deliver(from, data);
    else if (type === MessageType.SOCKETS_JOIN) super.addSockets(optionsOf(data), data.rooms);
    else if (type === MessageType.SOCKETS_LEAVE) super.delSockets(optionsOf(data), data.rooms);
    else if (type === MessageType.DISCONNECT_SOCKETS) {
      super.disconnectSockets(optionsOf(data), data.close);
    } else if (type === MessageType.FETCH_SOCKETS) void this.#listSockets(from, data);
    else if (type === MessageType.SERVER_SIDE_EMIT) this.#emitToServer(from, data);
  }

  /** @param options - of a broadcast. Only those are routed: a command must also reach a socket that has just joined */
  #publish({ type, data }: Content, options?: BroadcastOptions): void {
    const topics = options && this.#routing?.topicsFor(options.rooms);
    this.#servers.publish({ nsp: this.#namespace.name, type, data } as Message, topics);
  }

  #broadcastOf(packet: Packet, options: BroadcastOptions, requestId?: string): Message {
    const frames = this.#parser?.encode(packet);
    // Servers with another parser read the plain packet.
    const plain = frames === undefined || isSendable(packet) ? packet : undefined;
    const data = { opts: selectionOf(options), packet: plain, frames, requestId };
    return { nsp: this.#namespace.name, type: MessageType.BROADCAST, data };
  }

  #decode(frames: Frames | undefined): readonly unknown[] | undefined {
    return frames && this.#parser?.decode(frames);
  }

  /** How many sockets here a broadcast reaches at most. */
  #sizeOf({ rooms }: Selection): number {
    if (rooms.length === 0) return this.sids.size;
    return rooms.reduce((sum, room) => sum + (this.rooms.get(room)?.size ?? 0), 0);
  }

  /** Passes another server's broadcast to the clients here. */
  #deliver(from: string, data: DataOf<MessageType.BROADCAST>): void {
    const { name: nsp } = this.#namespace;
    const { requestId } = data;
    const count = (clientCount: number): void => {
      if (requestId === undefined) return;
      const type = MessageType.BROADCAST_CLIENT_COUNT;
      this.#servers.answer(from, { nsp, type, data: { requestId, clientCount } });
    };
    this.#servers.countSockets(this.#sizeOf(data.opts));
    try {
      const values = this.#decode(data.frames) ?? data.packet?.data;
      if (values === undefined) throw new TypeError('the servers have different parsers');
      const packet = { type: data.packet?.type ?? EVENT, data: values };
      if (requestId === undefined) return super.broadcast(packet, optionsOf(data));
      super.broadcastWithAck(packet, optionsOf(data), count, (value) => {
        const type = MessageType.BROADCAST_ACK;
        this.#servers.answer(from, { nsp, type, data: { requestId, ...this.#ackOf(value) } });
      });
    } catch (error) {
      // The application's parser and its listeners of `onAnyOutgoing()` run here.
      const fields = { nsp, from, error: withoutProperties(error) };
      this.#servers.warn(`a broadcast from ${from} was not delivered`, fields, error);
      count(0);
    }
  }

  /** A client chooses this value, so one that cannot be sent must not fail the other clients' answers. */
  #ackOf(value: unknown): { packet: unknown; frames?: Frames | undefined } {
    const packet = isSendable(value) ? value : null;
    try {
      const frames = this.#parser?.encode({ type: ACK, id: 0, data: [value] });
      if (frames !== undefined || packet === value) return { packet, frames };
    } catch {
      if (packet === value) return { packet };
    }
    const { name: nsp } = this.#namespace;
    this.#servers.warn("a client's acknowledgement cannot be encoded, and became null", { nsp });
    return { packet };
  }

  async #listSockets(from: string, data: DataOf<MessageType.FETCH_SOCKETS>): Promise<void> {
    const { name: nsp } = this.#namespace;
    const found = (await super.fetchSockets(optionsOf(data))) as Socket[];
    const answerOf = (sockets: readonly Socket[]): Message & { data: { requestId: string } } => {
      const type = MessageType.FETCH_SOCKETS_RESPONSE;
      return { nsp, type, data: { requestId: data.requestId, sockets } };
    };
    const details = found.map(detailsOf);
    this.#servers.answer(from, answerOf(details), () => {
      const leftOut = new Set<string>();
      const parts = details.map((socket) => sendablePartOf(socket, leftOut));
      const fields = [...leftOut].slice(0, MAX_NAMED);
      const text = `fetchSockets() leaves out what cannot be encoded: ${fields.join(', ')}`;
      this.#servers.warn(text, { nsp, fields });
      return answerOf(parts);
    });
  }

  #emitToServer(from: string, { packet, requestId }: DataOf<MessageType.SERVER_SIDE_EMIT>): void {
    if (requestId === undefined) return this.#namespace._onServerSideEmit(packet);
    const { name: nsp } = this.#namespace;
    let isAnswered = false;
    const reply = (value: unknown): void => {
      if (isAnswered) return;
      isAnswered = true;
      const type = MessageType.SERVER_SIDE_EMIT_RESPONSE;
      this.#servers.answer(from, { nsp, type, data: { requestId, packet: value } });
    };
    this.#namespace._onServerSideEmit([...packet, reply]);
  }
}

function isLocal({ flags }: BroadcastOptions): boolean {
  return flags?.local === true;
}

function selectionOf({ rooms, except = new Set(), flags = {} }: BroadcastOptions): Selection {
  return { rooms: [...rooms], except: [...except], flags };
}

function optionsOf({ opts }: { readonly opts: Selection }): BroadcastOptions {
  return { rooms: new Set(opts.rooms), except: new Set(opts.except), flags: opts.flags ?? {} };
}

/** Default request timeout, the same as in other adapters. */
const TIMEOUT_MS = 5_000;
/** Packet types of socket.io's protocol. */
const EVENT = 2;
const ACK = 3;
const MAX_NAMED = 8;
