import type { Channel, ChannelMessage, Network } from '../networkdb/index.ts';
import type { Timer } from '../runtime/index.ts';
import type { Row } from './counts.ts';
import type { Message } from './message.ts';
import { MAX_ROWS, MESSAGES } from './message.ts';
import type { Windows } from './windows.ts';
import { SKEW_MS } from './windows.ts';

/*
 * Keeps the counts of one name equal on all members. A process publishes its changed shares in numbered messages,
 * and at least one a second while the window has counts. A receiver that sees a gap asks the sender for everything.
 * That one rule covers a lost message, a healed partition and a new member. An answer also has the shares of
 * processes that have gone, so their hits count until the window ends. It is repeated if a process turns out to have
 * gone at about that time, since that one may not have answered for itself.
 */

/** Changes wait this long for others to share their message, unless they are the first in a while. */
const BATCH_MS = 10;
const HEARTBEAT_MS = 1_000;
/** A process that spoke this long after a member asked has had time to answer it. */
const ANSWER_MS = 5 * HEARTBEAT_MS;
/** A slow member may hold up the news to the others for this long. */
const WAIT = { timeoutMs: 100 };

interface Peer {
  readonly process: string;
  seq: number;
  /** Whether we have all its news up to `seq`. */
  isWhole: boolean;
  /** When we last asked it, it last asked us, and we last heard from it. */
  askedAt: number;
  askedUsAt: number;
  heardAt: number;
}

/** Sends and receives the counts of one limiter. */
export class Exchange {
  /** This process's name in shares. A restarted member gets a new one, so its earlier hits stay. */
  readonly process: string;
  /** Resolves once the other members know of this limiter. */
  readonly ready: Promise<void>;
  readonly #network: Network;
  readonly #windows: Windows;
  readonly #channel: Channel<Message>;
  readonly #stop = new AbortController();
  readonly #peers = new Map<string, Peer>();
  /** The members that are being answered, and whether that answer is outdated. */
  readonly #answering = new Map<string, boolean>();
  readonly #removeLeaveListener: () => void;
  #changed = new Set<string>();
  /** The counters of the news that is being sent. */
  #underWay: ReadonlySet<string> = new Set();
  #seq = 0;
  #sentAt = -Infinity;
  #batch: Timer | null = null;
  #heartbeat: Timer | null = null;
  #sending: Promise<void> | null = null;

  constructor(network: Network, name: string, windows: Windows) {
    const { random } = network.node;
    this.process = random.uint32().toString(36) + random.uint32().toString(36);
    this.#network = network;
    this.#windows = windows;
    this.#channel = network.channel(name, MESSAGES, { route: 'watchers' });
    this.ready = this.#listen();
    this.#removeLeaveListener = network.node.beforeLeave(() => {
      this.#forgetGone();
      this.sendNow();
    });
  }

  get isOpen(): boolean {
    return !this.#stop.signal.aborted;
  }

  /** Notes that this process's share of a counter has changed. */
  changed(counter: string): void {
    if (!this.isOpen) return;
    this.#changed.add(counter);
    this.#sendSoon();
  }

  /** Publishes every change that has not left yet, in one step, because there may be no later one. */
  sendNow(): void {
    if (!this.isOpen) return;
    const time = this.#windows.time;
    const counts = this.#windows.countsAt(time);
    const rows = [...new Set([...this.#underWay, ...this.#changed])].flatMap((counter) =>
      counts.rowsOf(counter, (process) => process === this.process),
    );
    this.#changed.clear();
    for (let at = 0; at < rows.length; at += MAX_ROWS)
      void this.#send(null, 'news', rows.slice(at, at + MAX_ROWS), time);
  }

  /** Stops sending and receiving. */
  end(): void {
    this.#removeLeaveListener();
    this.#stop.abort();
    this.#batch?.cancel();
    this.#heartbeat?.cancel();
    this.#changed.clear();
  }

  /** Starts a watch, and asks for what was counted before it. One that overflowed after a stall is replaced. */
  #listen(): Promise<void> {
    const watch = this.#channel.watch({ signal: this.#stop.signal });
    const read = async (): Promise<void> => {
      try {
        for await (const message of watch) this.#hear(message);
      } catch {
        if (this.isOpen) return this.#listen();
      }
      this.end();
    };
    read().catch(() => this.end());
    return watch.ready.then(
      () => this.#send(null, 'ask'),
      () => undefined,
    );
  }

  #hear({ from, message }: ChannelMessage<Message>): void {
    const { kind, process, seq, time, rows } = message;
    const { clock } = this.#network.node;
    // The others have dropped what we sent on the wrong time. A gap makes them ask again.
    if (this.#windows.adopt(time)) this.#seq += 1;
    const isBehind = time < this.#windows.time - SKEW_MS;
    if (this.#windows.isCurrent(time)) this.#merge(rows);
    let peer = this.#peers.get(from);
    if (peer?.process !== process) {
      this.#forget(from);
      const never = { askedAt: -Infinity, askedUsAt: -Infinity, heardAt: -Infinity };
      peer = { process, seq: 0, isWhole: true, ...never };
      this.#peers.set(from, peer);
    }
    peer.heardAt = clock.now();
    if (seq > peer.seq + (kind === 'news' ? 1 : 0) || isBehind) peer.isWhole = false;
    if (kind === 'last' && !isBehind) peer.isWhole = true;
    peer.seq = seq;
    if (kind === 'ask') {
      this.#forgetGone();
      peer.askedUsAt = clock.now();
      void this.#answer(from);
    }
    if (!peer.isWhole && kind !== 'part' && clock.now() - peer.askedAt >= HEARTBEAT_MS) {
      peer.askedAt = clock.now();
      void this.#send(from, 'ask');
    }
    this.#beatLater();
  }

  #merge(rows: readonly Row[]): void {
    const counts = this.#windows.countsAt();
    if (rows.filter((row) => !counts.merge(row)).length === 0) return;
    const fields = { limit: 'maxKeys', channel: this.#channel.name };
    this.#network.node.warnOfLimit(
      'rate limit: counts of other members were dropped: raise maxKeys',
      fields,
    );
  }

  /** Sends our shares, and those of processes that cannot answer for themselves. */
  async #answer(member: string): Promise<void> {
    if (this.#answering.has(member)) return;
    do {
      this.#answering.set(member, false);
      const living = new Set([...this.#peers.values()].map(({ process }) => process));
      const counters = this.#windows.countsAt().counters();
      await this.#sendRows(member, counters, (process) => !living.has(process));
    } while (this.#answering.get(member) === true && this.isOpen);
    this.#answering.delete(member);
  }

  #sendSoon(): void {
    if (this.#batch !== null || this.#sending !== null) return;
    const { clock } = this.#network.node;
    const send = (): void => {
      this.#batch = null;
      this.#sending = this.#sendNews().then(() => {
        this.#sending = null;
        if (this.isOpen && this.#changed.size > 0) this.#sendSoon();
      });
    };
    const waitMs = this.#sentAt + BATCH_MS - clock.now();
    this.#batch = waitMs > 0 ? clock.schedule(waitMs, send) : clock.afterPendingInput(send);
  }

  async #sendNews(): Promise<void> {
    this.#underWay = this.#changed;
    this.#changed = new Set();
    this.#sentAt = this.#network.node.clock.now();
    this.#beatLater();
    await this.#sendRows(null, this.#underWay, (process) => process === this.process);
    this.#underWay = new Set();
  }

  /** Sends shares in pieces, with a turn of the event loop between them. The end of the window ends that. */
  async #sendRows(
    to: string | null,
    counters: Iterable<string>,
    isWanted: (process: string) => boolean,
  ): Promise<void> {
    const { clock } = this.#network.node;
    const counts = this.#windows.countsAt();
    const send = (kind: Message['kind'], rows: readonly Row[]): Promise<void> => {
      const time = this.#windows.time;
      return this.#send(
        to,
        to === null ? 'news' : kind,
        this.#windows.countsAt(time) === counts ? rows : [],
        time,
      );
    };
    const rows: Row[] = [];
    let scanned = 0;
    for (const counter of counters) {
      rows.push(...counts.rowsOf(counter, isWanted));
      scanned += 1;
      if (rows.length < MAX_ROWS && scanned % (16 * MAX_ROWS) !== 0) continue;
      while (rows.length >= MAX_ROWS) await send('part', rows.splice(0, MAX_ROWS));
      if (!this.isOpen || !this.#network.node.isOpen) return;
      await new Promise<void>((resolve) => clock.afterPendingInput(resolve));
      if (this.#windows.countsAt() !== counts) break;
    }
    await send('last', rows);
  }

  /** Never rejects: a receiver that misses a message sees the gap. */
  async #send(
    to: string | null,
    kind: Message['kind'],
    rows: readonly Row[] = [],
    time = this.#windows.time,
  ): Promise<void> {
    if (kind === 'news') this.#seq += 1;
    const message = { kind, process: this.process, seq: this.#seq, time, rows };
    const sent =
      to === null ? this.#channel.publish(message, WAIT) : this.#channel.send(to, message, WAIT);
    await sent.catch(() => undefined);
  }

  #beatLater(): void {
    if (!this.isOpen) return;
    this.#heartbeat ??= this.#network.node.clock.schedule(HEARTBEAT_MS, () => {
      this.#heartbeat = null;
      this.#forgetGone();
      if (this.#windows.countsAt().size > 0) this.#sendSoon();
    });
  }

  #forgetGone(): void {
    const members = new Set(this.#network.node.isOpen ? this.#network.peers() : []);
    for (const name of this.#peers.keys()) if (!members.has(name)) this.#forget(name);
  }

  /** Forgets a member's process, and passes its shares to those that may have asked it in vain. */
  #forget(member: string): void {
    const gone = this.#peers.get(member);
    if (gone === undefined) return;
    this.#peers.delete(member);
    for (const [name, { askedUsAt }] of this.#peers) {
      if (askedUsAt < gone.heardAt - ANSWER_MS) continue;
      if (this.#answering.has(name)) this.#answering.set(name, true);
      else void this.#answer(name);
    }
  }
}
