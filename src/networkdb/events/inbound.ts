import type { ComparedSpace } from '../../codec/index.ts';
import {
  CompoundReader,
  decodeBulkSync,
  decodeComparison,
  decodeGossip,
  decodeNetworkEvent,
  decodeNodeEvent,
  GOSSIP_TYPE,
  MAX_GOSSIP_NESTING,
  TableEventReader,
} from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import { CodecError } from '../../runtime/index.ts';
import type { BulkSync } from '../sync/bulk-sync.ts';
import type { TableComparison } from '../sync/comparison.ts';
import { InOrder } from '../sync/in-order.ts';
import type { EarlyEvent } from './pending-events.ts';
import type { RestartFilter } from './restart-filter.ts';
import type { EventPath } from '../gossip/publisher.ts';
import type { HandlerParts } from './handlers.ts';
import { drop, handleNetworkEvent, handleNodeEvent, handleTableEvent } from './handlers.ts';
import { mergePushPull } from './attachment-exchange.ts';
import type { Slices } from '../store/slices.ts';
import { SLICE_BYTES } from '../store/slices.ts';

/*
 * Decodes messages and calls the handlers. Packets are handled immediately. Stream messages can be
 * large, so they are read event by event in slices. Decoding stops at malformed bytes, and the earlier
 * events stay applied because each is self-contained.
 */

/** Messages up to this size, which covers packets, are handled immediately. */
const MAX_INLINE_BYTES = 2_048;

/** Slice budget charged per event, on top of its size. */
const PART_BYTES = 32;

/** A larger summary in a bulk sync is ignored, because it stays in memory until the answer is sent. */
const MAX_SUMMARY_BYTES = 8_192;

/** How a message arrived, and its sender's address if known. */
interface Source {
  readonly path: EventPath;
  readonly from: Address | undefined;
  /** The sender's name, for a bulk sync. */
  readonly sender?: string;
  /** Set while a bulk sync is read: the sums of what its sender already holds. */
  summary?: readonly ComparedSpace[];
}

const STREAM: Source = { path: 'stream', from: undefined };

/** Collaborators of {@link Inbound}. */
export interface InboundParts {
  readonly handlers: HandlerParts;
  readonly restartFilter: RestartFilter;
  readonly slices: Slices;
  readonly bulkSync: BulkSync;
  readonly comparison: TableComparison;
  /** Called when a stream message (gossip or a bulk sync chunk) has been fully applied. */
  readonly streamApplied: () => void;
}

/** Dispatches received messages. */
export class Inbound {
  readonly #parts: InboundParts;
  readonly #afterMerges: (() => void)[] = [];
  /** Messages of bulk syncs that are being applied, by node. */
  readonly #bulkSyncs = new InOrder();
  /** The current event. Safe to reuse because handlers never overlap. */
  readonly #event = new TableEventReader();
  #waitingBytes = 0;
  #merges = 0;
  #streams = 0;

  constructor(parts: InboundParts) {
    this.#parts = parts;
  }

  /** Bytes received but not yet applied. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Whether a stream message is still being applied. */
  get isApplyingStream(): boolean {
    return this.#streams > 0;
  }

  /**
   * Handles a message from the membership layer.
   *
   * @param from - where its packet came from; undefined for a stream
   */
  message(bytes: Uint8Array, from?: Address): void {
    if (bytes.length === 0) return;
    if (bytes.length <= MAX_INLINE_BYTES) {
      this.#work(bytes, { path: 'gossip', from }, () => undefined);
    } else if (isBulkSync(bytes)) {
      // Decode the envelope now, so that chunks start in arrival order.
      const steps = this.#guarded(this.#open(bytes, STREAM, 0));
      while (steps.next().done !== true);
    } else this.#workStream(bytes, STREAM, () => undefined);
  }

  /** Merges the attachments from a peer's push/pull. */
  pushPull(bytes: Uint8Array): void {
    this.#merges += 1;
    const isTaken = this.#run(bytes, mergePushPull(this.#parts.handlers, bytes), () => {
      this.#mergeEnded();
    });
    if (!isTaken) this.#mergeEnded();
  }

  /** Calls `run` once all received attachments are merged, or immediately if they already are. */
  whenMerged(run: () => void): void {
    if (this.#merges === 0) run();
    else this.#afterMerges.push(run);
  }

  /** Replays buffered events in arrival order. */
  replay(events: readonly EarlyEvent[]): void {
    const { handlers } = this.#parts;
    for (const { kind, inner } of events) {
      if (kind === 'network') {
        handleNetworkEvent(handlers, decodeNetworkEvent(inner), inner, 'gossip');
      } else this.#tableEvent(inner, { path: 'gossip', from: undefined });
    }
  }

  #mergeEnded(): void {
    this.#merges -= 1;
    if (this.#merges > 0) return;
    for (const run of this.#afterMerges.splice(0)) run();
  }

  /**
   * Handles a message, at once or in slices.
   *
   * @param done - called when the whole message has been handled
   * @returns false if the queue is full
   */
  #work(bytes: Uint8Array, source: Source, done: () => void): boolean {
    return this.#run(bytes, this.#open(bytes, source, 0), done);
  }

  /**
   * Handles a stream message. Its events are relayed by stream afterwards.
   *
   * @param done - called once, with false if the message was dropped because the queue is full
   */
  #workStream(bytes: Uint8Array, source: Source, done: (isHandled: boolean) => void): void {
    this.#streams += 1;
    const ended = (isHandled: boolean): void => {
      done(isHandled);
      this.#streams -= 1;
      this.#parts.streamApplied();
    };
    const isAccepted = this.#work(bytes, source, () => {
      ended(true);
    });
    if (!isAccepted) ended(false);
  }

  /**
   * Runs the steps that handle a message: immediately if it is small, otherwise in slices.
   *
   * @returns false, without calling `done`, if the queue is full
   */
  #run(bytes: Uint8Array, steps: Iterable<number>, done: () => void): boolean {
    const { handlers, slices } = this.#parts;
    const guarded = this.#guarded(steps);
    if (bytes.length <= MAX_INLINE_BYTES) {
      slices.start(guarded, done);
      return true;
    }
    if (this.#waitingBytes + bytes.length > handlers.state.options.limits.maxWaitingBytes) {
      drop(handlers.state, 'waiting');
      handlers.state.limits.reached('maxWaitingBytes');
      return false;
    }
    this.#waitingBytes += bytes.length;
    slices.run(guarded, () => {
      this.#waitingBytes -= bytes.length;
      done();
    });
    return true;
  }

  /**
   * Runs the steps until they reach malformed bytes.
   *
   * @param partBytes - the size of a compound's part, which is charged to the slice even if it is malformed
   */
  *#guarded(steps: Iterable<number>, partBytes?: number): Generator<number, void> {
    try {
      yield* steps;
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      drop(this.#parts.handlers.state, 'malformed');
      if (partBytes !== undefined) yield partBytes + PART_BYTES;
    }
  }

  *#open(bytes: Uint8Array, source: Source, depth: number): Generator<number, void> {
    const { type, data } = decodeGossip(bytes);
    if (type !== GOSSIP_TYPE.compound) {
      this.#dispatch(type, data, source);
      // A bulk sync's payload is sliced separately. A leave may remove thousands of attachments.
      if (type === GOSSIP_TYPE.nodeEvent) yield SLICE_BYTES;
      else yield PART_BYTES + (type === GOSSIP_TYPE.bulkSync ? 0 : bytes.length);
      return;
    }
    if (depth === MAX_GOSSIP_NESTING) {
      drop(this.#parts.handlers.state, 'depth');
      return;
    }
    yield* this.#openParts(data, source, depth);
  }

  /**
   * Handles one part of a compound per step. The result object is reused: callers never keep it past
   * the next step, and one per event would be a tenth of all garbage.
   */
  #openParts(data: Uint8Array, source: Source, depth: number): IterableIterator<number, void> {
    const parts = new CompoundReader(data);
    const result = { done: false as const, value: 0 };
    let inner: Iterator<number, void> | null = null;
    const next = (): IteratorResult<number, void> => {
      for (;;) {
        const step = inner?.next();
        if (step?.done === false) return step;
        inner = null;
        if (!parts.next()) return { done: true, value: undefined };
        result.value = PART_BYTES + parts.end - parts.start;
        if (parts.enters(GOSSIP_TYPE.tableEvent)) {
          this.#tableEventFast(parts, source);
          return result;
        }
        const part = parts.view();
        inner = this.#guarded(this.#open(part, source, depth + 1), part.length);
      }
    };
    return {
      next,
      [Symbol.iterator]() {
        return this;
      },
    };
  }

  /** Fast path for a table event in a compound. Allocates no view or generator. */
  #tableEventFast({ bytes, start, end }: CompoundReader, source: Source): void {
    try {
      this.#write(this.#event.read(bytes, start, end), source);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      drop(this.#parts.handlers.state, 'malformed');
    }
  }

  #tableEvent(inner: Uint8Array, source: Source): void {
    const event = new TableEventReader().read(inner, 0, inner.length);
    this.#write(event, source);
  }

  #write(event: TableEventReader, { path, from, sender }: Source): void {
    const { handlers, restartFilter } = this.#parts;
    if (event.owner !== sender && restartFilter.isStale(event)) drop(handlers.state, 'stale');
    else handleTableEvent(handlers, event, path, from);
  }

  #dispatch(type: number, data: Uint8Array, source: Source): void {
    const { handlers } = this.#parts;
    switch (type) {
      case GOSSIP_TYPE.nodeEvent:
        return handleNodeEvent(handlers, decodeNodeEvent(data), data);
      case GOSSIP_TYPE.networkEvent:
        return handleNetworkEvent(handlers, decodeNetworkEvent(data), data, source.path);
      case GOSSIP_TYPE.tableEvent:
        return this.#tableEvent(data, source);
      case GOSSIP_TYPE.bulkSync:
        return this.#bulkSync(data, source.path);
      case GOSSIP_TYPE.comparison:
        if (source.path === 'bulk-sync') {
          if (data.length <= MAX_SUMMARY_BYTES) source.summary = decodeComparison(data).spaces;
          return;
        }
        return this.#parts.comparison.message(
          data,
          source.from === undefined ? 'stream' : 'packets',
        );
    }
    drop(handlers.state, 'type');
  }

  #bulkSync(data: Uint8Array, path: EventPath): void {
    const { handlers, bulkSync, comparison } = this.#parts;
    const { state } = handlers;
    if (path === 'bulk-sync' || path === 'repair') return drop(state, 'depth');
    const message = decodeBulkSync(data);
    const verdict = state.tableClock.judge(message.time);
    if (verdict !== 'ok') {
      drop(state, 'time');
      if (verdict === 'jump') {
        const { node, time } = message;
        handlers.warn('lamport-jump', { node, time, clock: state.tableClock.time });
      }
      return;
    }
    const time = Number(message.time);
    if (time > 0) state.tableClock.witness(time);
    const isRepair = message.networks.length === 0;
    const kind = isRepair ? 'repair' : 'bulk-sync';
    const source: Source = { path: kind, from: undefined, sender: message.node };
    const end = this.#bulkSyncs.begin(message.node);
    this.#workStream(message.payload, source, (isHandled) => {
      end(() => {
        if (isRepair) comparison.applied(message.node);
        if (isHandled) bulkSync.applied(message, time, source.summary);
        else bulkSync.dropped(message.node);
      });
    });
  }
}

function isBulkSync(bytes: Uint8Array): boolean {
  try {
    return decodeGossip(bytes).type === GOSSIP_TYPE.bulkSync;
  } catch {
    return false; // The handler drops it later.
  }
}
