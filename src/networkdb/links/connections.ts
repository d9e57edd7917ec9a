import type { LinkGreeting } from '../../codec/index.ts';
import { decodeLinkGreeting, encodeLinkGreeting } from '../../codec/index.ts';
import type { AcceptedStream, LongLivedHandlers, LongLivedStream } from '../../memberlist/index.ts';
import type { GossipError, Timer } from '../../runtime/index.ts';
import { CodecError, formatAddress } from '../../runtime/index.ts';
import type { Uses } from '../replica/context.ts';
import type { Backoff } from './backoff.ts';

/*
 * The TCP connections under one link (`links.ts`). Either end dials when it has something to send and no connection. If
 * both dial at once, both connections stay: each end reads both and writes to its newer one. The ends need not agree on
 * one connection, because the data travels in numbered frames, and the receiver skips those that it already has.
 *
 * The dialler writes first. Until then the acceptor ignores the connection, which may be an abandoned dial.
 *
 * A connection that falls silent is either dead or slow, so this end marks it as silent and dials a second one. After a
 * partition, the new connection opens sooner than TCP would retransmit on the old one. On a slow path, its handshake
 * waits behind the old one's bytes. So the old connection stays until the new one has opened. If the old one makes
 * progress first, the dial is cancelled and nothing is sent twice.
 */

type Context = Uses<'clock' | 'counters' | 'life' | 'membership' | 'random'>;

/** What the connections tell their link. */
export interface ConnectionEvents {
  /**
   * There is a new connection to write to.
   *
   * @param former - the previous greeting of the other end, if that end has since restarted or begun a new link.
   * Otherwise null
   */
  opened(peer: LinkGreeting, former: LinkGreeting | null): void;
  /**
   * A record, which is one encrypted write of the other end, has arrived.
   *
   * @param isCurrent - whether it came on the connection that this end writes to
   */
  record(record: Uint8Array, isCurrent: boolean): void;
  partOfRecord(isCurrent: boolean): void;
  writable(): void;
  /** The member's host has accepted a dial. The member itself has yet to answer. */
  connected(): void;
  dialFailed(): void;
  /** The connection that this end wrote to has closed, and this end did not ask for that. */
  broke(): void;
  /** Whether the link has something to send. */
  isNeeded(): boolean;
}

/** Dials, accepts and replaces the connections of one link. */
export class Connections {
  readonly backoff: Backoff;
  readonly #state: Context;
  readonly #own: LinkGreeting;
  readonly #events: ConnectionEvents;
  readonly #streams: Record<Side, LongLivedStream | null> = { dialled: null, accepted: null };
  /** Accepted streams on which the dialler has not written yet, oldest first. */
  readonly #unproven = new Set<LongLivedStream>();
  #peer: LinkGreeting | null;
  #current: LongLivedStream | null = null;
  #isBackedUp = false;
  #cancelDial: (() => void) | null = null;
  #retry: Timer | null = null;
  #isSilent = false;

  /** @param past - what the previous link to this member has left: the other end's greeting, and the dial backoff */
  constructor(
    state: Context,
    own: LinkGreeting,
    past: { readonly peer: LinkGreeting | null; readonly backoff: Backoff },
    events: ConnectionEvents,
  ) {
    this.#state = state;
    this.#own = own;
    this.#peer = past.peer;
    this.backoff = past.backoff;
    this.#events = events;
  }

  /** The greeting that identifies the other end: its process and its link. Null if no connection has opened yet. */
  get peer(): LinkGreeting | null {
    return this.#peer;
  }

  get isOpen(): boolean {
    return this.#current !== null;
  }

  /** Whether there is a connection, and it has not fallen silent. */
  get isWorking(): boolean {
    return this.#current !== null && !this.#isSilent;
  }

  get isWritable(): boolean {
    return this.#current !== null && !this.#isBackedUp;
  }

  write(record: Uint8Array): void {
    if (this.#current?.write([record]) === false) this.#isBackedUp = true;
  }

  /** Dials after the backoff delay, unless a connection works or a dial is already running or scheduled. */
  connect(): void {
    if (this.isWorking || this.#cancelDial !== null || this.#retry !== null) return;
    const { clock, life, random } = this.#state;
    const waitMs = this.backoff.waitMs(clock.now(), random);
    if (waitMs <= 0) return this.#dial();
    this.#retry = life.after(waitMs, () => {
      this.#retry = null;
      if (!this.isWorking && this.#events.isNeeded()) this.#dial();
    });
  }

  /** If a dial is scheduled, skips the rest of its backoff delay. */
  hurry(): void {
    if (this.#retry === null) return;
    this.#retry.cancel();
    this.#retry = null;
    if (!this.isWorking && this.#events.isNeeded()) this.#dial();
  }

  /** Marks the present connection as silent, and dials another to replace it. */
  markSilent(): void {
    this.#isSilent = this.isOpen;
    this.connect();
  }

  /** Notes that the other end has made progress. @returns whether the connection was marked as silent */
  noteProgress(): boolean {
    this.backoff.reset();
    if (!this.#isSilent) return false;
    this.#isSilent = false;
    this.#stopDialling();
    return true;
  }

  accept(peer: LinkGreeting, stream: LongLivedStream): AcceptedStream {
    const known = this.#peer;
    const [oldest] = this.#unproven.add(stream);
    if (this.#unproven.size > MAX_UNPROVEN && oldest !== undefined) {
      this.#unproven.delete(oldest);
      oldest.close();
    }
    const handlers = this.#handlersOf(stream);
    const onRecord = (record: Uint8Array): void => {
      if (this.#unproven.delete(stream) && !this.#adopt('accepted', stream, peer, known)) return;
      handlers.onRecord(record);
    };
    return { node: peer.from, answer: this.#greeting(), handlers: { ...handlers, onRecord } };
  }

  /**
   * Closes the connections in use. Leaves alone a running dial, and accepted connections that have had no write yet.
   */
  disconnect(): void {
    for (const side of SIDES) {
      this.#streams[side]?.close();
      this.#streams[side] = null;
    }
    this.#current = null;
    this.#isSilent = false;
  }

  /** Closes all connections, including accepted ones that are not in use yet, and cancels any dial. */
  stop(): void {
    this.disconnect();
    this.#stopDialling();
    for (const stream of this.#unproven) stream.close();
    this.#unproven.clear();
  }

  #stopDialling(): void {
    this.#cancelDial?.();
    this.#retry?.cancel();
    this.#cancelDial = this.#retry = null;
  }

  #greeting(): Uint8Array {
    const address = this.#state.membership.identity.address();
    return encodeLinkGreeting({ ...this.#own, address: formatAddress(address) });
  }

  #dial(): void {
    const { clock, counters, membership } = this.#state;
    const { from, to } = this.#own;
    const known = this.#peer;
    this.backoff.dialled(clock.now());
    const onFailed = (error?: GossipError): void => {
      this.#cancelDial = null;
      if (this.isWorking) return;
      // A member that is at its limit of inbound streams accepts a connection and closes it at once. That is usually
      // brief, so the first such dials are retried without reporting the member as unreachable.
      const mayBeBusy = error?.code === 'ERR_STREAM_CLOSED' && this.backoff.dialCount <= BUSY_DIALS;
      counters.add('links.failedDials');
      if (!mayBeBusy) this.#events.dialFailed();
      this.#reconnect();
    };
    this.#cancelDial = membership.openStream(to, this.#greeting(), {
      onAnswer: (answer, stream) => {
        const peer = decodeLinkGreeting(answer);
        if (peer.from !== to || peer.to !== from) {
          stream.close();
          throw new CodecError('ERR_CODEC_MALFORMED', 'another member answered for a link');
        }
        this.#cancelDial = null;
        if (!this.#adopt('dialled', stream, peer, known)) this.#reconnect();
        return this.#handlersOf(stream);
      },
      onConnected: () => this.#events.connected(),
      onFailed,
    });
  }

  /**
   * Makes a stream the connection that this end writes to.
   *
   * @param known - the other end's greeting as it was known when this handshake began. If a different process or link
   * of the member has connected since, that one is newer. This stream is then closed, unless it comes from the newer
   * one too
   * @returns false if the stream was closed
   */
  #adopt(
    side: Side,
    stream: LongLivedStream,
    peer: LinkGreeting,
    known: LinkGreeting | null,
  ): boolean {
    const last = this.#peer;
    const isSame = last?.process === peer.process && last.serial === peer.serial;
    if (!isSame && last !== known) {
      stream.close();
      return false;
    }
    if (isSame && !this.#isSilent) this.#streams[side]?.close();
    else this.disconnect();
    if (!isSame) this.#peer = peer;
    this.#streams[side] = this.#current = stream;
    this.#isBackedUp = false;
    this.#state.counters.add(isSame ? 'links.resumed' : 'links.opened');
    this.#events.opened(peer, isSame ? null : last);
    return true;
  }

  #handlersOf(stream: LongLivedStream): LongLivedHandlers {
    return {
      onRecord: (record) => this.#events.record(record, stream === this.#current),
      onPartOfRecord: () => {
        if (!this.#unproven.has(stream)) this.#events.partOfRecord(stream === this.#current);
      },
      onDrain: () => {
        if (stream !== this.#current) return;
        this.#isBackedUp = false;
        this.#events.writable();
      },
      onClose: () => {
        this.#unproven.delete(stream);
        if (stream !== this.#current) return;
        this.disconnect();
        this.#reconnect();
        this.#events.broke();
      },
    };
  }

  #reconnect(): void {
    if (this.#events.isNeeded()) this.connect();
  }
}

const SIDES = ['dialled', 'accepted'] as const;
type Side = (typeof SIDES)[number];
/** How many dials in a row the member may accept and close before the link's users hear of a failure. */
const BUSY_DIALS = 2;
/** The most accepted connections to keep on which the dialler has not written yet. Beyond it, the oldest is closed. */
const MAX_UNPROVEN = 2;
