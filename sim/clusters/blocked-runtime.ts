import type { Clock, Transport } from '../../src/runtime/index.ts';
import type { MemoryRuntime } from '../../src/simulator/index.ts';
import { HeldInput } from './held-input.ts';

/**
 * Slows a member as the Lifeguard paper does: every goroutine blocks at its next send or receive, while timers keep
 * running.
 *
 * In Go, a probe whose ping is blocked fails when the block ends, and an earlier suspicion still expires on time. To
 * model that, timers set before the block fire on time, and timers set during it fire no earlier than its end. At the
 * end, held sends go first, then the late timers, then the queued input in order. A Node process cannot stall this way,
 * because its event loop delays messages and timers alike, but the paper's figures assume it.
 */

/** Options of a blockable process. */
export interface BlockedOptions {
  /** How long a packet takes to be read while others wait behind it. */
  readonly readMs: number;
}

/** The ports of one process, with a method to block them. */
export interface BlockedRuntime {
  /** For the `runtime` option of the member. */
  readonly ports: Pick<MemoryRuntime, 'clock' | 'random' | 'entropy' | 'resolver' | 'files'> & {
    readonly transport: Transport;
  };
  /** Holds all messages for `durationMs`. */
  block(durationMs: number): void;
  /** Packets dropped because the receive buffer was full. */
  readonly overflowed: number;
}

/** Wraps the ports of a simulated process. */
export function blockedRuntime(runtime: MemoryRuntime, options: BlockedOptions): BlockedRuntime {
  const { clock, random, entropy, resolver, files, transport } = runtime;
  let until = -Infinity;
  let overflowed = 0;
  const held: (() => void)[] = [];
  const input = new HeldInput(clock, { readMs: options.readMs, bufferBytes: BUFFER_BYTES }, () => {
    overflowed += 1;
  });
  const heldClock: Clock = {
    now: () => clock.now(),
    schedule: (delayMs, run) => clock.schedule(Math.max(delayMs, until - clock.now()), run),
    afterPendingInput: (run) => clock.afterPendingInput(run),
  };
  const heldTransport: Transport = {
    listen: (where, handlers, done) => {
      const { onPacket, onStream } = {
        onPacket: handlers.onPacket.bind(handlers),
        onStream: handlers.onStream.bind(handlers),
      };
      transport.listen(
        where,
        {
          onPacket: (bytes, from) => {
            input.packet(bytes.length, () => {
              onPacket(bytes, from);
            });
          },
          onStream: (connection) => input.stream(() => onStream(connection)),
        },
        done,
      );
    },
    sendPacket: (to, bytes, done) => {
      if (clock.now() < until) held.push(() => transport.sendPacket(to, bytes, done));
      else transport.sendPacket(to, bytes, done);
    },
    dial: (to, handlers) =>
      transport.dial(
        to,
        input.stream(() => handlers),
      ),
    interfaceAddresses: () => transport.interfaceAddresses(),
    isSimulated: transport.isSimulated,
    counters: () => transport.counters(),
    close: (done) => transport.close(done),
  };
  return {
    ports: { clock: heldClock, random, entropy, resolver, files, transport: heldTransport },
    block: (durationMs) => {
      until = clock.now() + durationMs;
      clock.schedule(durationMs, () => {
        for (const send of held.splice(0)) send();
      });
      input.hold(durationMs + INPUT_AFTER_MS);
    },
    get overflowed() {
      return overflowed;
    },
  };
}

/** Late timers run before queued input is read. */
const INPUT_AFTER_MS = 0.01;
/** What memberlist asks the kernel for (`UDPBufferSize`). */
const BUFFER_BYTES = 2 * 1024 * 1024;
