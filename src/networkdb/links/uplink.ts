import type { Clock } from '../../runtime/index.ts';
import type { Frame } from './lane.ts';
import { QueueDelay } from './queue-delay.ts';

/*
 * A congestion window that all links of a node share. The links use the same uplink as the node's probes. Without a
 * bound they would fill a router's deep queue, and the probes would time out behind their bytes.
 *
 * The window is about what the uplink carries in one probe timeout, so a slow uplink's queue stays about that long. Two
 * measurements each give a lower bound for that amount, and the window is the higher of them:
 *
 * - The bytes that members have acknowledged within the last probe timeout.
 * - The rate at which they have acknowledged the current burst. After a pause, this opens the window of a fast path
 *   within a round trip or two.
 *
 * After a pause, both measurements are zero, so the window has a floor. That is `START_BYTES`, or what the uplink
 * carried when it was last busy if that is less. A new process starts with a quarter of it, which a fast uplink makes up
 * for in one round trip. A short probe timeout lowers the floor and the burst allowance (see below) in proportion,
 * because members then suspect a silent node sooner.
 *
 * Acknowledgements are read only once in each turn of the event loop. So on a busy host, a burst that exceeds the floor
 * starts a turn or two late, even on a fast uplink.
 *
 * Nothing can be measured in the first round trip of a burst, and on a long path that wait is costly. So links get a
 * burst allowance, which is an amount that they may send without any measurement. It grows with the round-trip time,
 * and applies instead of the window whenever it is the larger of the two. The uplink may turn out to be slow. Therefore
 * links take turns to use the allowance in small pieces, so that every receiver keeps getting data, and the allowance
 * never exceeds what the uplink has been seen to carry. So a new process has none.
 *
 * No measurement foresees that a fast uplink is about to slow down. The whole window then waits in its queue, and a
 * member hears from this node only when a record (one encrypted write) of its own link arrives. So links that write at
 * the same time always take turns, with records so small that one round of them passes a slow uplink before a member
 * declares this node failed.
 *
 * Bytes count as in flight until they are acknowledged, or until later bytes on any link are. The uplink's queue keeps
 * its order, so the earlier bytes must have left it by then. And each link may always have {@link OWN_BYTES} in flight.
 * So members that have stopped reading cannot hold up the others, and every receiver keeps getting bytes that prove
 * this node alive.
 *
 * The window cannot prevent every false alarm. A sender may briefly be suspected during a burst, and can count as
 * failed if its uplink suddenly slows down.
 */

/** What the window needs to know of the node's probes. */
export interface ProbeTimes {
  /** The probe timeout. The uplink should be able to carry a whole window in this time. It must exceed a round trip. */
  readonly probeTimeoutMs: number;
  readonly roundTripMs: number;
}

/**
 * The congestion window of a node's links. A position is a value of the running count of bytes that all links have
 * written.
 */
export class Uplink {
  /** The total of the bytes that members have acknowledged so far. */
  acknowledgedBytes = 0;
  readonly delay: QueueDelay;
  readonly #clock: Clock;
  readonly #probes: ProbeTimes;
  /** The round trip of probes when little was last in flight. */
  #pathMs = 0;
  #writtenTo = 0;
  #passedTo = 0;
  /**
   * The sum of the acknowledged bytes as of `#carriedAt`. It decays exponentially, with the probe timeout as
   * its time constant.
   */
  #carriedBytes = 0;
  #carriedAt = 0;
  /**
   * The best estimate of what the uplink can carry: `#carriedBytes` when the uplink was last busy, or its highest value
   * since. Unlike `#carriedBytes`, it does not decay while the uplink is idle.
   */
  #provenBytes = START_BYTES / MAX_GROWTH;
  /**
   * The window's floor, and the largest burst allowance. Null until first used, because the probes are set up after the
   * links.
   */
  #bounds: Bounds | null = null;
  /**
   * The current burst. One begins with a frame of at least `OWN_BYTES`, and its rate is measured for one probe timeout.
   */
  #burst = { position: 0, beganAt: -Infinity, acknowledgedBytes: 0 };

  /** The fixed size of the window while `during` runs. */
  #fixedBytes: number | null = null;

  constructor(clock: Clock, probes: ProbeTimes) {
    this.#clock = clock;
    this.#probes = probes;
    this.delay = new QueueDelay(clock);
  }

  /** Whether so much is in flight that acknowledgements should not wait for their usual delay. */
  get isHalfFull(): boolean {
    return 2 * this.#flightBytes >= this.#windowBytes();
  }

  /** Whether links must take turns with one record each. That is so while the burst allowance exceeds the window. */
  get needsTurns(): boolean {
    return this.#allowanceBytes() > this.#windowBytes();
  }

  /**
   * Whether the window has room for at least `OWN_BYTES`. That much a link may have in flight even if the window is
   * full.
   */
  get hasRoom(): boolean {
    return this.#sharedRoomBytes() >= OWN_BYTES;
  }

  get #flightBytes(): number {
    return this.#writtenTo - this.#passedTo;
  }

  /**
   * Calls `write` with the window fixed at its present size. Otherwise links would recompute that size several times
   * per record.
   */
  during(write: () => void): void {
    this.#fixedBytes = this.#windowBytes();
    try {
      write();
    } finally {
      this.#fixedBytes = null;
    }
  }

  /** How much more a link may write. @param ownBytes - what it has in flight */
  roomFor(ownBytes: number): number {
    return Math.max(this.#sharedRoomBytes(), OWN_BYTES - ownBytes);
  }

  /**
   * The most that a record should carry while `linkCount` links take turns. Infinity if full records are small enough. A
   * round is a small part of what the uplink has lately carried, so that all receivers keep hearing from this node.
   */
  recordBytesFor(linkCount: number): number {
    if (linkCount === 1) return Infinity;
    if (this.#carriedBytes <= MAX_GROWTH * MIN_RECORD_BYTES) return MIN_RECORD_BYTES;
    const roundBytes = Math.min(
      probeTimeoutShare(this.#probes.probeTimeoutMs) * ROUND_BYTES,
      this.#carriedBy(this.#clock.now()) / MAX_GROWTH,
    );
    const shareBytes = Math.floor(roundBytes / linkCount);
    return shareBytes >= FULL_RECORD_BYTES ? Infinity : Math.max(shareBytes, MIN_RECORD_BYTES);
  }

  /** Counts bytes that a link has written. @returns the position of their end */
  wrote(sizeBytes: number): number {
    if (sizeBytes < OWN_BYTES) return (this.#writtenTo += sizeBytes);
    if (this.#clock.now() - this.#burst.beganAt > this.#probes.probeTimeoutMs) {
      this.#burst = { position: this.#writtenTo, beganAt: this.#clock.now(), acknowledgedBytes: 0 };
    }
    this.#writtenTo += sizeBytes;
    // Time this frame. The receiver is asked to acknowledge it at once, so its delay measures the uplink's queue.
    if (this.isHalfFull) this.delay.time(this.#writtenTo);
    return this.#writtenTo;
  }

  /** Takes acknowledged frames out of the window. @returns their size */
  acknowledged(frames: readonly Pick<Frame, 'position' | 'sizeBytes'>[]): number {
    const [now, burst] = [this.#clock.now(), this.#burst];
    const { probeTimeoutMs } = this.#probes;
    const { floorBytes } = (this.#bounds ??= boundsFor(probeTimeoutMs, this.#provenBytes));
    // The uplink counts as busy only once the burst is half a probe timeout old. The first acknowledgements of a burst
    // cover only part of it, so they would understate a fast uplink.
    const wasBusy =
      this.#flightBytes + OWN_BYTES >= floorBytes && 2 * (now - burst.beganAt) >= probeTimeoutMs;
    let totalBytes = 0;
    for (const { position, sizeBytes } of frames) {
      totalBytes += sizeBytes;
      if (position > burst.position) burst.acknowledgedBytes += sizeBytes;
      this.#passedTo = Math.max(this.#passedTo, position);
      this.delay.acknowledged(position);
    }
    this.#carriedBytes = Math.max(
      this.#carriedBy(now) + totalBytes,
      this.#burstWindowBytes(now, probeTimeoutMs),
    );
    this.#carriedAt = now;
    if (wasBusy || this.#carriedBytes > this.#provenBytes) {
      this.#provenBytes = this.#carriedBytes;
      this.#bounds = boundsFor(probeTimeoutMs, this.#provenBytes);
    }
    this.acknowledgedBytes += totalBytes;
    return totalBytes;
  }

  #sharedRoomBytes(): number {
    const [windowBytes, allowanceBytes] = [this.#windowBytes(), this.#allowanceBytes()];
    if (windowBytes >= allowanceBytes) return Math.floor(windowBytes - this.#flightBytes);
    return Math.min(Math.floor(allowanceBytes - this.#flightBytes), ALLOWANCE_PIECE_BYTES);
  }

  #allowanceBytes(): number {
    const { allowanceBytes } = (this.#bounds ??= boundsFor(
      this.#probes.probeTimeoutMs,
      this.#provenBytes,
    ));
    const { probeTimeoutMs, roundTripMs } = this.#probes;
    // During a burst, probes wait in the uplink's queue, so a slow uplink would pass for a long path.
    if (this.#flightBytes < OWN_BYTES) this.#pathMs = roundTripMs;
    const bytes = Math.min(this.#pathMs * ASSUMED_BYTES_PER_MS, allowanceBytes);
    return bytes > probeTimeoutShare(probeTimeoutMs) * START_BYTES ? bytes : 0;
  }

  /** What the uplink would carry in a probe timeout at the rate of the current burst, or 0 if there is none. */
  #burstWindowBytes(now: number, probeTimeoutMs: number): number {
    const growth = probeTimeoutMs / (now - this.#burst.beganAt);
    return growth < 1 ? 0 : Math.min(growth, MAX_GROWTH) * this.#burst.acknowledgedBytes;
  }

  #windowBytes(): number {
    if (this.#fixedBytes !== null) return this.#fixedBytes;
    const { floorBytes } = (this.#bounds ??= boundsFor(
      this.#probes.probeTimeoutMs,
      this.#provenBytes,
    ));
    if (this.#carriedBytes <= floorBytes) return floorBytes;
    return Math.max(floorBytes, this.#carriedBy(this.#clock.now()));
  }

  #carriedBy(now: number): number {
    return this.#carriedBytes * Math.exp((this.#carriedAt - now) / this.#probes.probeTimeoutMs);
  }
}

interface Bounds {
  readonly floorBytes: number;
  readonly allowanceBytes: number;
}

/** @param provenBytes - what the uplink has been seen to carry in a probe timeout */
function boundsFor(probeTimeoutMs: number, provenBytes: number): Bounds {
  const share = probeTimeoutShare(probeTimeoutMs);
  const startBytes = Math.max(share * START_BYTES, 2 * OWN_BYTES);
  return {
    floorBytes: Math.min(startBytes, Math.max(provenBytes, 2 * OWN_BYTES)),
    allowanceBytes: Math.min(share * MAX_ALLOWANCE_BYTES, provenBytes),
  };
}

/** How long members wait for a silent node, as a fraction of what they wait by default. At most 1. */
function probeTimeoutShare(probeTimeoutMs: number): number {
  return Math.min(1, probeTimeoutMs / USUAL_PROBE_TIMEOUT_MS);
}

/** What a link may have in flight even when the window is full. */
export const OWN_BYTES = 4_096;
/** The window's floor once the uplink has carried that much. An uplink of 1 Mbit/s carries it in a second. */
const START_BYTES = 131_072;
/** The probe timeout for which `START_BYTES`, `MAX_ALLOWANCE_BYTES` and `ROUND_BYTES` are chosen. */
const USUAL_PROBE_TIMEOUT_MS = 500;
/**
 * The window is at most this multiple of what a burst has delivered. A traffic shaper lets its first bytes through at
 * full speed, so a short sample can overstate the rate.
 */
const MAX_GROWTH = 4;
/**
 * The burst allowance assumes an uplink of 200 Mbit/s. So it exceeds the window only if a round trip takes over 5 ms.
 */
const ASSUMED_BYTES_PER_MS = 25_000;
/**
 * The largest burst allowance. An uplink of 1 Mbit/s carries it in just under five seconds. By default, that is how
 * long a member which hears nothing from this node meanwhile takes to declare it failed.
 */
const MAX_ALLOWANCE_BYTES = 589_824;
const ALLOWANCE_PIECE_BYTES = 8_192;
/**
 * The budget for one round, in which each writing link sends one record. An uplink of 1 Mbit/s carries it in half of
 * the shortest suspicion timeout.
 */
const ROUND_BYTES = 262_144;
const FULL_RECORD_BYTES = 65_536;
/** Smaller records would cost a fast path too much processor time. */
const MIN_RECORD_BYTES = 8_192;
