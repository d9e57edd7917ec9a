import type { Clock, Entropy, FileStore, Logger, Random, StateError } from '../runtime/index.ts';
import { SeededRandom, silentLogger } from '../runtime/index.ts';
import { ClockView } from './time/clock-view.ts';
import { VirtualClock } from './time/clock.ts';
import { seededEntropy } from './entropy.ts';
import { MemoryFiles } from './files.ts';
import type { MemoryNetwork } from './network/network.ts';
import { MemoryNames, MemoryResolver } from './network/names.ts';
import type { MemoryTransport } from './network/transport.ts';
import { tolerateOptions } from './arguments.ts';

/** The simulated runtime ports of one process. */
export interface MemoryRuntime {
  readonly clock: Clock;
  readonly random: Random;
  readonly entropy: Entropy;
  readonly transport: MemoryTransport;
  readonly resolver: MemoryResolver;
  readonly files: FileStore;
  readonly logger: Logger;
  /** Kills the process: its timers stop, its transport falls silent, its address is free. */
  crash(): void;
  /** Freezes the process for `durationMs`, like a blocked event loop. */
  pause(durationMs: number): void;
  /** Sets its clock speed relative to the world's; 1 means no drift. */
  setClockRate(rate: number): void;
  /** Moves its clock forward by `ms`. */
  jumpClock(ms: number): void;
  /** Sets its date `ms` ahead of the world's, or behind it if `ms` is negative. */
  setDateOffset(ms: number): void;
  /** Lets readers finish their closed watches, which pause between batches, although the process has ended. @internal */
  finishDeferred(): void;
  /** Makes the pending and later calls of its nodes fail with the error from `death`. @internal */
  abandon(death: () => StateError): void;
  /** Counts the timers, streams and ports that it holds. @internal */
  held(): Readonly<Record<string, number>>;
}

/** Options of {@link createMemoryRuntime}. */
export interface MemoryRuntimeOptions {
  /** The network that the runtime is on. */
  readonly network: MemoryNetwork;
  /** IP literal of the host it runs on. */
  readonly host: string;
  /** Seeds the process's random choices and entropy; any integer. */
  readonly seed: number;
  /** Receives log lines. */
  readonly logger?: Logger;
  /** Its disk; empty by default. */
  readonly files?: MemoryFiles;
  /** Its name service; by default a private, empty one. */
  readonly names?: MemoryNames;
  /**
   * Whether the clock reports pauses and jumps, so that no timer has to poll for them and an idle
   * cluster is cheaper to simulate. Default false, like a real clock.
   */
  readonly tellsStalls?: boolean;
  /** Receives errors thrown by event listeners. By default they are only logged. @internal */
  readonly onListenerThrow?: (error: unknown) => void;
}

const OPTION_NAMES: readonly (keyof MemoryRuntimeOptions)[] = [
  'network',
  'host',
  'seed',
  'logger',
  'files',
  'names',
  'tellsStalls',
  'onListenerThrow',
];

/** Creates the runtime of a simulated process. Its own fields are all ports, so it fits the `runtime` option. */
export function createMemoryRuntime(options: MemoryRuntimeOptions): MemoryRuntime {
  tolerateOptions('createMemoryRuntime', options, OPTION_NAMES);
  return new ProcessRuntime(options);
}

class ProcessRuntime implements MemoryRuntime {
  readonly clock: Clock;
  readonly random: Random;
  readonly entropy: Entropy;
  readonly transport: MemoryTransport;
  readonly resolver: MemoryResolver;
  readonly files: FileStore;
  readonly logger: Logger;
  readonly onListenerThrow: ((error: unknown) => void) | undefined;
  /** Null unless the clock is virtual. */
  readonly #view: ClockView | null;
  readonly #disk: MemoryFiles;

  constructor(options: MemoryRuntimeOptions) {
    const { network, host, seed, logger = silentLogger, tellsStalls = false } = options;
    const { clock } = network;
    this.clock = clock instanceof VirtualClock ? clock.view({ tellsStalls }) : clock;
    this.#view = this.clock instanceof ClockView ? this.clock : null;
    this.random = new SeededRandom(seed);
    // Entropy has its own generator, so an extra nonce does not affect random choices.
    this.entropy = seededEntropy(new SeededRandom(new SeededRandom(~seed).uint32()));
    this.transport = network.transport({ host });
    this.resolver = new MemoryResolver(this.clock, options.names ?? new MemoryNames());
    this.#disk = options.files ?? new MemoryFiles();
    this.files = this.#disk.store(this.clock);
    this.logger = logger;
    this.onListenerThrow = options.onListenerThrow;
  }

  crash(): void {
    this.#view?.stop();
    this.#disk.unlock(this.clock);
    this.transport.crash();
  }

  abandon(death: () => StateError): void {
    this.#view?.reportCrash(death);
  }

  finishDeferred(): void {
    this.#view?.finishDeferred();
  }

  pause(durationMs: number): void {
    this.#view?.pause(durationMs);
    this.transport.pause(durationMs);
  }

  setClockRate(rate: number): void {
    this.#view?.setRate(rate);
  }

  jumpClock(ms: number): void {
    this.#view?.jump(ms);
  }

  setDateOffset(ms: number): void {
    if (this.#view !== null) this.#view.dateOffsetMs = ms;
  }

  held(): Readonly<Record<string, number>> {
    const pending = this.#view?.pendingCount ?? 0;
    return { timers: pending - this.resolver.asking, ...this.transport.held() };
  }
}
