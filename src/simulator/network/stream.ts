import type {
  Address,
  GossipError,
  StreamConnection,
  StreamHandlers,
  StreamLimits,
  Timer,
} from '../../runtime/index.ts';
import { streamTooLong } from '../../runtime/index.ts';
import type { Fabric } from './fabric.ts';
import type { Transmission } from './retransmission.ts';
import { handshakeTimeoutMs, Retransmitter } from './retransmission.ts';
import { closedStream, failedDial, refusedDial } from './stream-errors.ts';

/*
 * One end of a stream in memory. Each end sends segments to the other in order:
 *
 *   dialler                                    acceptor
 *     SYN --------------------------------------> onStream
 *     onOpen <------------------------- open
 *     data, end ------------------------> onData, onEnd
 *     onData, onEnd <-------------- data, end
 *
 * Invariant: segments arrive exactly once and in order. A lost packet delays them until it is
 * resent, and a cut link until it heals or one end gives up. An end closes cleanly once both `end`
 * segments have arrived. Any other close resets the peer one latency later and loses the data in flight.
 */

/** `write` returns false once this many bytes are buffered. So a link carries about this much per latency, less than real TCP. */
const HIGH_WATER_BYTES = 64 * 1024;
/** A read of a socket gives at most this much. */
const MAX_SEGMENT_BYTES = 64 * 1024;
/** On a slow uplink, bytes arrive bit by bit. */
const MAX_SEGMENT_MS = 250;
const MIN_SEGMENT_BYTES = 1_400;
/** Retry interval for a segment on a cut link. */
const RETRY_MS = 200;

/** What a stream needs of the transport it belongs to. */
export interface StreamOwner {
  readonly host: string;
  readonly limits: StreamLimits;
  /** Called when the limit on inbound streams no longer applies to the stream. */
  keptOpen(stream: MemoryStream): void;
  /** Called after the stream has closed and its handler has been notified. */
  forget(stream: MemoryStream): void;
}

/** The listener at a dialled address. */
export interface StreamAcceptor {
  acceptStream(dialler: MemoryStream): void;
}

type Segment =
  | { readonly kind: 'open' }
  | { readonly kind: 'data'; readonly bytes: Uint8Array }
  | { readonly kind: 'end' };

type Phase = 'connecting' | 'open' | 'closed';

/** A dialled or accepted stream. */
export class MemoryStream implements StreamConnection {
  readonly remote: Address;
  hasReadAll = false;
  readonly #fabric: Fabric;
  readonly #owner: StreamOwner;
  readonly #retransmitter: Retransmitter;
  #handlers: StreamHandlers;
  #peer: MemoryStream | null = null;
  #phase: Phase = 'connecting';
  #isSilent = false;
  #isDropped = false;

  #beforeOpen: Segment[] = [];
  #underWay: (Transmission & { readonly segment: Segment })[] = [];
  #lastArrivalAt = 0;
  #waitingBytes = 0;
  #receivedBytes = 0;
  #owesDrain = false;
  #hasEnded = false;
  #isKeptOpen = false;
  #hasEndArrived = false;
  #hasPeerEnded = false;

  #arrivalTimer: Timer | null = null;
  #limitTimer: Timer | null = null;
  #lastActivityAt = 0;

  private constructor(
    fabric: Fabric,
    owner: StreamOwner,
    remote: Address,
    handlers: StreamHandlers,
  ) {
    this.#fabric = fabric;
    this.#owner = owner;
    this.remote = Object.freeze({ host: remote.host, port: remote.port });
    this.#handlers = handlers;
    const path = { from: owner.host, to: remote.host };
    this.#retransmitter = new Retransmitter(fabric, path, () => this.#awaitArrival());
  }

  /** Starts connecting. `find` looks up the listener when the request arrives. */
  static dial(
    fabric: Fabric,
    owner: StreamOwner,
    to: Address,
    handlers: StreamHandlers,
    find: () => StreamAcceptor | undefined,
  ): MemoryStream {
    const stream = new MemoryStream(fabric, owner, to, handlers);
    const { dialTimeoutMs } = owner.limits;
    stream.#limitTimer = fabric.clock.schedule(dialTimeoutMs, () => {
      stream.#fail(failedDial(stream.remote, `no answer within ${dialTimeoutMs} ms`));
    });
    fabric.clock.schedule(stream.#delayTo(0), () => stream.#sendSyn(find, 0));
    return stream;
  }

  /** A stream that fails at once, since the transport cannot dial there. */
  static failed(
    fabric: Fabric,
    owner: StreamOwner,
    to: Address,
    handlers: StreamHandlers,
    why: string,
  ): MemoryStream {
    const stream = new MemoryStream(fabric, owner, to, handlers);
    stream.#fail(failedDial(stream.remote, why));
    return stream;
  }

  /** The acceptor's end of a dialled stream; the handler follows with {@link MemoryStream.setHandlers}. */
  static accept(fabric: Fabric, owner: StreamOwner, dialler: MemoryStream): MemoryStream {
    const remote = { host: dialler.#owner.host, port: fabric.nextStreamPort() };
    const stream = new MemoryStream(fabric, owner, remote, NOOP_HANDLERS);
    stream.#peer = dialler;
    dialler.#peer = stream;
    stream.#send({ kind: 'open' });
    stream.#opened();
    fabric.observeStream?.(remote, dialler.remote);
    return stream;
  }

  /** Gives an accepted stream its handler. */
  setHandlers(handlers: StreamHandlers): void {
    this.#handlers = handlers;
  }

  /** Tells a dialler that it was accepted and dropped, as a full listener does. */
  turnAway(): void {
    this.#fabric.clock.schedule(this.#delayFrom(), () => {
      if (this.#phase !== 'connecting' || this.#isCutFromPeer()) return;
      this.#receive({ kind: 'open' });
      this.#fail(closedStream(this.remote, 'reset'));
    });
  }

  write(bytes: Uint8Array): boolean {
    if (this.#phase === 'closed' || this.#hasEnded) return false;
    this.#waitingBytes += bytes.length;
    this.#lastActivityAt = this.#fabric.clock.now();
    const carried = this.#fabric.bytesWithin(this.#owner.host, MAX_SEGMENT_MS);
    const segmentBytes = Math.min(MAX_SEGMENT_BYTES, Math.max(MIN_SEGMENT_BYTES, carried));
    for (let at = 0; at < bytes.length; at += segmentBytes) {
      this.#queue({ kind: 'data', bytes: bytes.slice(at, at + segmentBytes) });
    }
    if (this.#waitingBytes < HIGH_WATER_BYTES) return true;
    this.#owesDrain = true;
    return false;
  }

  end(): void {
    if (this.#phase === 'closed' || this.#hasEnded) return;
    this.#hasEnded = true;
    this.#queue({ kind: 'end' });
  }

  keepOpen(): void {
    this.#isKeptOpen = true;
    this.#owner.keptOpen(this);
    this.#limitTimer?.cancel();
    if (!this.#fabric.refusesLinks) return;
    this.#fabric.counters.add('streams.linksRefused');
    this.#fail(closedStream(this.remote, 'reset'));
  }

  destroy(): void {
    this.#isDropped = true;
    this.#fail(closedStream(this.remote, 'destroyed'));
  }

  /** Breaks the stream for both ends, as a proxy between them does. */
  reset(): void {
    this.#fail(closedStream(this.remote, 'reset'));
  }

  /** Whether its owner has destroyed it. */
  get isDropped(): boolean {
    return this.#isDropped;
  }

  /** Closes the stream for a crashed process: resets the peer without calling the handler. */
  abandon(): void {
    this.#isSilent = true;
    this.#fail(closedStream(this.remote, 'destroyed'));
  }

  /** @param timeouts - how many earlier attempts were lost */
  #sendSyn(find: () => StreamAcceptor | undefined, timeouts: number): void {
    if (this.#phase !== 'connecting') return;
    if (this.#isCutToPeer()) {
      this.#fabric.clock.schedule(RETRY_MS, () => this.#sendSyn(find, timeouts));
      return;
    }
    if (this.#fabric.lostStreamPackets(this.#owner.host, this.remote.host, 1) > 0) {
      const timeoutMs = handshakeTimeoutMs(timeouts);
      this.#fabric.holds(timeoutMs);
      this.#fabric.clock.schedule(timeoutMs, () => this.#sendSyn(find, timeouts + 1));
      return;
    }
    const verdict = this.#fabric.dropDial?.(this.#owner.host, this.remote);
    if (verdict === true) return;
    const acceptor = verdict === 'refuse' ? undefined : find();
    if (acceptor !== undefined) {
      acceptor.acceptStream(this);
      return;
    }
    this.#fabric.clock.schedule(this.#delayFrom(), () => {
      if (!this.#isCutFromPeer()) this.#fail(refusedDial(this.remote));
    });
  }

  #queue(segment: Segment): void {
    if (this.#phase === 'connecting') this.#beforeOpen.push(segment);
    else this.#send(segment);
  }

  #send(segment: Segment): void {
    const sizeBytes = segment.kind === 'data' ? segment.bytes.length : 0;
    const sentAt = this.#fabric.clock.now();
    const arrivesAt = Math.max(this.#lastArrivalAt, sentAt + this.#delayTo(sizeBytes));
    this.#lastArrivalAt = arrivesAt;
    const isHandshake = segment.kind === 'open';
    const transmission = { segment, sentAt, arrivesAt, isHandshake, missingPackets: 0 };
    this.#underWay.push(transmission);
    this.#retransmitter.send(transmission, sizeBytes);
    this.#awaitArrival();
  }

  /** Starts the timer of the first segment, unless it runs already or the segment lacks a packet. */
  #awaitArrival(): void {
    const first = this.#underWay[0];
    if (this.#arrivalTimer !== null || first === undefined || first.missingPackets > 0) return;
    const delayMs = Math.max(0, first.arrivesAt - this.#fabric.clock.now());
    this.#arrivalTimer = this.#fabric.clock.schedule(delayMs, () => this.#arrive());
  }

  #arrive(): void {
    if (this.#isCutToPeer()) {
      this.#arrivalTimer = this.#fabric.clock.schedule(RETRY_MS, () => this.#arrive());
      return;
    }
    this.#arrivalTimer = null;
    const segment = this.#underWay.shift()?.segment;
    const peer = this.#peer;
    if (segment === undefined || peer === null) return;
    this.#awaitArrival();
    peer.#receive(segment);
    this.#acknowledge(segment);
  }

  /** The peer has the segment; its handler may have dropped the stream on either side. */
  #acknowledge(segment: Segment): void {
    if (this.#isOver()) return;
    this.#lastActivityAt = this.#fabric.clock.now();
    if (segment.kind === 'end') {
      this.#hasEndArrived = true;
      this.#closeIfEnded();
    }
    if (segment.kind !== 'data') return;
    this.#waitingBytes -= segment.bytes.length;
    if (!this.#owesDrain || this.#waitingBytes > 0) return;
    this.#owesDrain = false;
    this.#handlers.onDrain?.();
  }

  #receive(segment: Segment): void {
    if (this.#isOver()) return;
    this.#lastActivityAt = this.#fabric.clock.now();
    switch (segment.kind) {
      case 'open': {
        this.#opened();
        const queued = this.#beforeOpen;
        this.#beforeOpen = [];
        for (const each of queued) this.#send(each);
        this.#handlers.onOpen?.();
        return;
      }
      case 'data':
        this.#receiveData(segment.bytes);
        return;
      case 'end':
        this.#hasPeerEnded = true;
        this.#handlers.onEnd?.();
        this.#closeIfEnded();
    }
  }

  #receiveData(bytes: Uint8Array): void {
    const limitBytes = this.#owner.limits.maxStreamBytes;
    this.#receivedBytes += bytes.length;
    if (this.#receivedBytes > limitBytes && !this.#isKeptOpen) {
      this.#fail(streamTooLong(this.remote, { sizeBytes: this.#receivedBytes, limitBytes }));
      return;
    }
    this.#fabric.counters.add('streams.bytes', bytes.length);
    this.#fabric.counters.add('streams.segments');
    const next = this.#peer === null ? undefined : this.#peer.#underWay[0];
    this.hasReadAll =
      next === undefined || next.missingPackets > 0 || next.arrivesAt > this.#fabric.clock.now();
    this.#handlers.onData(bytes);
    // A paused process gets these bytes later, when more may lie behind them.
    this.hasReadAll = false;
  }

  #opened(): void {
    this.#phase = 'open';
    this.#fabric.counters.add('streams.opened');
    this.#lastActivityAt = this.#fabric.clock.now();
    this.#limitTimer?.cancel();
    this.#watchIdle();
  }

  /** Uses one timer and re-arms it only when it fires, so traffic creates no timers. */
  #watchIdle(): void {
    if (this.#isKeptOpen) return;
    const dueAt = this.#lastActivityAt + this.#owner.limits.streamIdleMs;
    const leftMs = dueAt - this.#fabric.clock.now();
    if (leftMs <= 0) this.#fail(closedStream(this.remote, 'idle'));
    else this.#limitTimer = this.#fabric.clock.schedule(leftMs, () => this.#watchIdle());
  }

  #closeIfEnded(): void {
    if (this.#phase === 'open' && this.#hasEndArrived && this.#hasPeerEnded) this.#close(null);
  }

  #fail(error: GossipError): void {
    if (this.#phase === 'closed') return;
    this.#resetPeer();
    this.#close(error);
  }

  #resetPeer(): void {
    const peer = this.#peer;
    if (peer === null || peer.#isOver()) return;
    this.#fabric.clock.schedule(this.#delayTo(0), () => {
      if (!this.#isCutToPeer()) peer.#wasReset();
    });
  }

  #wasReset(): void {
    this.#close(closedStream(this.remote, 'reset'));
  }

  #close(error: GossipError | null): void {
    if (this.#phase === 'closed') return;
    this.#phase = 'closed';
    this.#arrivalTimer?.cancel();
    this.#limitTimer?.cancel();
    this.#retransmitter.stop();
    this.#underWay = [];
    this.#beforeOpen = [];
    this.#fabric.clock.schedule(0, () => {
      if (!this.#isSilent) this.#handlers.onClose(error);
      this.#owner.forget(this);
    });
  }

  /** Check this after each handler call, because a handler may close the stream. */
  #isOver(): boolean {
    return this.#phase === 'closed';
  }

  #delayTo(sizeBytes: number): number {
    return this.#fabric.streamDelay(this.#owner.host, this.remote.host, sizeBytes);
  }

  #delayFrom(): number {
    return this.#fabric.streamDelay(this.remote.host, this.#owner.host, 0);
  }

  #isCutToPeer(): boolean {
    return this.#fabric.links.isCut(this.#owner.host, this.remote.host, 'streams');
  }

  #isCutFromPeer(): boolean {
    return this.#fabric.links.isCut(this.remote.host, this.#owner.host, 'streams');
  }
}

/** No-op handlers, used until an accepted stream has its own and after the transport closes. */
export const NOOP_HANDLERS: StreamHandlers = { onData: () => undefined, onClose: () => undefined };
