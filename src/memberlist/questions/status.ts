import type { Clock } from '../../runtime/index.ts';
import { formatAddress, printable, VERSION } from '../../runtime/index.ts';
import type { StatsContext } from '../events/stats.ts';
import { limitsOf } from '../events/stats.ts';
import type { PingContext } from '../probe/pinger.ts';
import type { AnswerLine } from './question.ts';

export type StatusContext = StatsContext & PingContext;

interface RecentWarning {
  readonly at: number;
  readonly code: string;
  readonly message: string;
}

/** Reports a member's health and recent warnings. */
export class Status {
  readonly #context: StatusContext;
  readonly #startedAt: number;
  readonly #warnings: RecentWarning[] = [];

  constructor(context: StatusContext) {
    this.#context = context;
    this.#startedAt = context.ports.clock.now();
    const { listeners } = context.events;
    listeners.on('warning', ({ code, message }) => {
      this.#keep(code, message);
    });
    listeners.on('nameConflict', ({ existing, claimed }) => {
      const text = `${existing.name} is the name of ${formatAddress(existing)} and of ${formatAddress(claimed)}`;
      this.#keep('NAME_CONFLICT', printable(text));
    });
  }

  /** Returns the status lines. The first describes the member itself. */
  async report(): Promise<Iterable<AnswerLine>> {
    const loopDelayMs = await loopDelay(this.#context.ports.clock);
    return this.#lines(loopDelayMs);
  }

  *#lines(loopDelayMs: number): Generator<AnswerLine, void> {
    const { awareness, config, counters, local, loopHealth, ports, table } = this.#context;
    const now = ports.clock.now();
    const { probe, gossip, suspicion } = config;
    yield {
      member: local.name,
      version: VERSION,
      uptimeMs: Math.round(now - this.#startedAt),
      loopDelayMs: Math.round(loopDelayMs),
      stalls: { ...loopHealth.stalls, agoMs: Math.round(now - loopHealth.lastStallAt) },
      healthScore: awareness.score,
      members: table.memberCount(),
      packetBytes: this.#context.sender.packetBytes,
      traffic: {
        packetsIn: counters.get('packets.received'),
        packetsOut: counters.get('packets.sent'),
        bytesIn: counters.get('packets.receivedBytes') + counters.get('streams.receivedBytes'),
        bytesOut: counters.get('packets.sentBytes') + counters.get('streams.sentBytes'),
      },
      timings: {
        'probe.intervalMs': probe.intervalMs,
        'probe.timeoutMs': probe.timeoutMs,
        'gossip.intervalMs': gossip.intervalMs,
        'suspicion.mult': suspicion.mult,
      },
      keys: this.#context.keyring
        .list()
        .map(({ fingerprint, isPrimary }) => ({ fingerprint, isPrimary })),
    };
    for (const [limit, use] of Object.entries(limitsOf(this.#context))) yield { limit, ...use };
    for (const { at, code, message } of this.#warnings) {
      yield { warning: code, message, agoMs: Math.round(now - at) };
    }
    const suspects = table.all().filter(({ state }) => state === 'suspect');
    for (const { name } of suspects.slice(0, MAX_SUSPECTS)) {
      yield { suspect: name, by: this.#context.claims.accusersOf(name) };
    }
    yield* this.#context.delegates.above?.status() ?? [];
  }

  #keep(code: string, message: string): void {
    this.#warnings.push({ at: this.#context.ports.clock.now(), code, message });
    if (this.#warnings.length > MAX_WARNINGS) this.#warnings.shift();
  }
}

/** Measures event loop delay as the worst of a few samples. */
async function loopDelay(clock: Clock): Promise<number> {
  let worstMs = 0;
  for (let i = 0; i < SAMPLES; i += 1) {
    const dueAt = clock.now() + SAMPLE_MS;
    await new Promise<void>((resolve) => {
      clock.schedule(SAMPLE_MS, resolve);
    });
    worstMs = Math.max(worstMs, clock.now() - dueAt);
  }
  return worstMs;
}

const SAMPLES = 3;
const SAMPLE_MS = 10;
/** The number of recent warnings kept. */
const MAX_WARNINGS = 32;
const MAX_SUSPECTS = 256;
