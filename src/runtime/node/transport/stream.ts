import { Socket } from 'node:net';

import type { GossipError } from '../../errors.ts';
import { messageOf } from '../../host/thrown.ts';
import {
  dialFailed,
  dialRefused,
  dialReset,
  noDescriptors,
  streamClosed,
  streamTooLong,
} from '../../network/transport.ts';
import { lacksDescriptors, systemCode } from './sockets.ts';
import { borrow, giveBack } from './spare-buffer.ts';
import type {
  Address,
  StreamConnection,
  StreamHandlers,
  StreamLimits,
} from '../../network/transport.ts';
import type { Timer } from '../../time/clock.ts';
import { realImmediate, realTimeout, soon } from '../timers.ts';
import { untraced } from '../untraced.ts';

/*
 * Implements `StreamConnection` over one TCP connection.
 *
 * Invariant: once `#failure` is set, or the socket has closed, the only call that still goes to the
 * handler is `onClose`, once. The first failure is the one reported.
 *
 * Dropping a connection resets it, so that the peer cannot mistake a truncated stream for a complete one.
 * The exception is a stream that we have already ended, because libuv cannot reset during a shutdown.
 */

/** `write` returns false at this queue size. Node's own high-water mark varies between versions. */
const HIGH_WATER_BYTES = 64 * 1024;
/** Node asks the system for this much at a time, so a shorter read has emptied the socket. */
const READ_BYTES = 64 * 1024;
/** A quiet stream that stays open is probed this often, so that a firewall keeps it, or its loss is noticed. */
const KEEPALIVE_MS = 20_000;
/** Those probes are the dialler's job, and pass a firewall both ways. The other end probes only to find that it has gone. */
const ACCEPTED_KEEPALIVE_MS = 90_000;
const MAX_TIMEOUT_MS = 0x7fff_ffff;

/** The part of the transport that a stream uses. */
export interface StreamOwner {
  readonly limits: StreamLimits;
  /** Runs a handler. If it throws, counts the error and returns false. */
  guard(run: () => void): boolean;
  /** Called when the limit on inbound streams no longer applies to the stream. */
  keptOpen(stream: NodeStream): void;
  /** Called after the stream has closed and its handler has been notified. */
  forget(stream: NodeStream): void;
}

/** A dialled or accepted stream. */
export class NodeStream implements StreamConnection {
  readonly remote: Address;
  hasReadAll = false;
  readonly #owner: StreamOwner;
  readonly #socket: Socket;
  #handlers: StreamHandlers;
  #dialTimer: Timer | undefined;
  #failure: GossipError | null = null;
  #isOpen = false;
  #hasPeerEnded = false;
  #needsDrain = false;
  #isKeptOpen = false;
  #receivedBytes = 0;

  private constructor(
    owner: StreamOwner,
    socket: Socket,
    remote: Address,
    handlers: StreamHandlers,
  ) {
    this.#owner = owner;
    this.#socket = socket;
    this.#handlers = handlers;
    this.remote = remote;
  }

  /** Starts to connect. */
  static dial(owner: StreamOwner, to: Address, handlers: StreamHandlers): NodeStream {
    const remote = Object.freeze({ host: to.host, port: to.port });
    const socket = new Socket({ allowHalfOpen: true });
    const stream = new NodeStream(owner, socket, remote, handlers);
    stream.#listen();
    stream.#connect();
    return stream;
  }

  /** Creates a stream that fails immediately, for when the transport cannot dial. */
  static failed(
    owner: StreamOwner,
    to: Address,
    handlers: StreamHandlers,
    why: GossipError,
  ): NodeStream {
    const remote = Object.freeze({ host: to.host, port: to.port });
    const stream = new NodeStream(owner, new Socket(), remote, handlers);
    stream.#listen();
    stream.#fail(dialFailed(remote, why.message, why));
    return stream;
  }

  /** Wraps an accepted socket. Call {@link NodeStream.setHandlers} next to attach the handlers. */
  static accept(owner: StreamOwner, socket: Socket, remote: Address): NodeStream {
    const stream = new NodeStream(owner, socket, remote, NO_HANDLERS);
    stream.#isOpen = true;
    return stream;
  }

  /** Gives an accepted stream its handler and starts to read. */
  setHandlers(handlers: StreamHandlers): void {
    this.#handlers = handlers;
    this.#listen();
    this.#watchIdle();
  }

  write(bytes: Uint8Array): boolean {
    if (this.#isOver || this.#socket.writableEnded) return false;
    if (bytes.length > 0) this.#socket.write(bytes);
    const queuedBytes = this.#socket.writableLength;
    if (queuedBytes === 0) giveBack(bytes);
    if (queuedBytes < HIGH_WATER_BYTES) return true;
    this.#needsDrain = true;
    return false;
  }

  bufferFor(sizeBytes: number): Uint8Array | null {
    return borrow(sizeBytes);
  }

  end(): void {
    if (!this.#isOver) this.#socket.end();
  }

  keepOpen(): void {
    this.#isKeptOpen = true;
    this.#owner.keptOpen(this);
    this.#socket.setTimeout(0);
    const wasDialled = this.#dialTimer !== undefined;
    this.#socket.setKeepAlive(true, wasDialled ? KEEPALIVE_MS : ACCEPTED_KEEPALIVE_MS);
  }

  destroy(): void {
    if (!this.#isOver && !this.#hasEndedInOrder) this.#fail(streamClosed(this.remote, 'destroyed'));
  }

  get #isOver(): boolean {
    return this.#failure !== null || this.#socket.destroyed;
  }

  get #hasEndedInOrder(): boolean {
    return this.#hasPeerEnded && this.#socket.writableFinished;
  }

  #connect(): void {
    const { dialTimeoutMs } = this.#owner.limits;
    const { host, port } = this.remote;
    this.#socket.setNoDelay(true);
    this.#dialTimer = realTimeout(Math.min(dialTimeoutMs, MAX_TIMEOUT_MS), () =>
      this.#timeOut(dialFailed(this.remote, `no answer within ${dialTimeoutMs} ms`)),
    );
    try {
      untraced(() => this.#socket.connect({ host, port, lookup: refuseName }));
    } catch (cause) {
      this.#fail(dialFailed(this.remote, messageOf(cause), cause));
    }
  }

  #listen(): void {
    this.#socket.on('connect', () => this.#opened());
    this.#socket.on('data', (chunk: Buffer) => this.#received(chunk));
    this.#socket.on('end', () => this.#peerEnded());
    this.#socket.on('drain', () => this.#drained());
    this.#socket.on('timeout', () => this.#timeOut(streamClosed(this.remote, 'idle')));
    this.#socket.on('error', (cause) => this.#onError(cause));
    this.#socket.on('close', () => this.#closed());
  }

  #watchIdle(): void {
    this.#socket.setTimeout(Math.min(this.#owner.limits.streamIdleMs, MAX_TIMEOUT_MS));
  }

  /**
   * Fails the stream unless the peer's answer is waiting. After a stall, Node runs the overdue timers before it reads
   * from sockets. The answer starts the idle timer again.
   */
  #timeOut(failure: GossipError): void {
    const [wasOpen, receivedBytes] = [this.#isOpen, this.#receivedBytes];
    realImmediate(() => {
      const isSilent = this.#isOpen === wasOpen && this.#receivedBytes === receivedBytes;
      if (isSilent && !this.#isOver) this.#fail(failure);
    });
  }

  #opened(): void {
    this.#dialTimer?.cancel();
    this.#isOpen = true;
    this.#watchIdle();
    this.#notify(() => this.#handlers.onOpen?.());
  }

  #received(chunk: Buffer): void {
    if (this.#failure !== null) return;
    const limitBytes = this.#owner.limits.maxStreamBytes;
    this.#receivedBytes += chunk.length;
    if (this.#receivedBytes > limitBytes && !this.#isKeptOpen) {
      this.#fail(streamTooLong(this.remote, { sizeBytes: this.#receivedBytes, limitBytes }));
      return;
    }
    this.hasReadAll = chunk.length < READ_BYTES;
    // Each read has its own memory, so the handler may keep the view. Use a plain array, because
    // a Buffer's `slice` does not copy.
    const bytes = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
    this.#notify(() => this.#handlers.onData(bytes));
  }

  #peerEnded(): void {
    this.#hasPeerEnded = true;
    this.#notify(() => this.#handlers.onEnd?.());
  }

  #drained(): void {
    if (!this.#needsDrain) return;
    this.#needsDrain = false;
    this.#notify(() => this.#handlers.onDrain?.());
  }

  #onError(cause: Error): void {
    if (this.#isOpen) this.#fail(streamClosed(this.remote, 'reset', cause));
    else if (lacksDescriptors(cause)) this.#fail(noDescriptors(this.remote, cause));
    else if (systemCode(cause) === 'ECONNREFUSED') this.#fail(dialRefused(this.remote, cause));
    else if (systemCode(cause) === 'ECONNRESET') this.#fail(dialReset(this.remote, cause));
    else this.#fail(dialFailed(this.remote, cause.message, cause));
  }

  #notify(call: () => void): void {
    if (this.#failure !== null) return;
    if (!this.#owner.guard(call)) this.#fail(streamClosed(this.remote, 'handler'));
  }

  #fail(failure: GossipError): void {
    this.#failure ??= failure;
    this.#dialTimer?.cancel();
    if (this.#socket.destroyed) return;
    if (this.#isOpen && !this.#socket.writableEnded) this.#socket.resetAndDestroy();
    else this.#socket.destroy();
  }

  #closed(): void {
    this.#dialTimer?.cancel();
    const orderly = this.#hasEndedInOrder ? null : streamClosed(this.remote, 'reset');
    const outcome = this.#failure ?? orderly;
    this.#owner.guard(() => this.#handlers.onClose(outcome));
    this.#owner.forget(this);
  }
}

/** A placeholder until an accepted stream gets its handlers. */
const NO_HANDLERS: StreamHandlers = { onData: () => undefined, onClose: () => undefined };

/** Only IP addresses can be dialled. Names must go through the resolver first. */
function refuseName(name: string, _options: unknown, answer: (error: Error, address: '') => void) {
  soon(() => answer(new Error(`${JSON.stringify(name)} is not an IP address`), ''));
}
