import type { Clock, Timer } from '../../../runtime/index.ts';
import { inContext, isThenable, rule, Validator } from '../../../runtime/index.ts';
import { errorDetail, failureDetail, isFailure } from './check-result.ts';
import { UnreadResponses } from './unread-responses.ts';

/** Options of `Registry.register`. */
export interface RegisterOptions {
  /**
   * It fails if it throws, rejects, takes longer than `timeoutMs`, or gives `false`, `{ ok: false }` or an HTTP response
   * with an error status, also within an array. Any other result passes. The signal aborts when the time is up.
   * You can read a response until the next check. If nobody has by then, it is released.
   * `networkdb events` shows the status of `{ ok: false, status }`, and the error's code of `{ ok: false, error }`.
   *
   * @defaultValue the instance is always healthy
   */
  readonly check?: ((context: { readonly signal: AbortSignal }) => unknown) | undefined;
  /**
   * Milliseconds from the start of one check to the start of the next.
   *
   * @defaultValue 1000
   */
  readonly intervalMs?: number | undefined;
  /**
   * Milliseconds after which a check has failed. The next one starts even if that one never ends.
   *
   * @defaultValue `intervalMs`
   */
  readonly timeoutMs?: number | undefined;
}

/** The result of the latest check. `checking` lasts until the first has ended. */
export type Health = 'checking' | 'healthy' | 'check failed' | 'check threw' | 'check timed out';

/** Valid options, with their defaults. */
export interface CheckSettings {
  readonly check: RegisterOptions['check'];
  readonly intervalMs: number;
  readonly timeoutMs: number;
}

const INTERVAL_MS = 1_000;
/** A shorter time was probably meant in seconds. */
const MIN_MS = 10;

/** @throws ConfigError `ERR_CONFIG_INVALID` */
export function readCheckOptions(options: RegisterOptions): CheckSettings {
  const validator = new Validator();
  const time = rule.checked<number | undefined>(undefined, (given, path) => {
    if (validator.duration(path, given))
      validator.check(Number(given) >= MIN_MS, path, given, `${MIN_MS} milliseconds or more`);
  });
  const { check, intervalMs, timeoutMs } = rule.group<Required<RegisterOptions>>({
    check: rule.where(undefined, 'a function', (given) => typeof given === 'function'),
    intervalMs: time,
    timeoutMs: time,
  })(options, '', validator);
  validator.throwIfAny();
  return {
    check: check && inContext(check),
    intervalMs: intervalMs ?? INTERVAL_MS,
    timeoutMs: timeoutMs ?? intervalMs ?? INTERVAL_MS,
  };
}

/** Runs an instance's check again and again, and keeps the latest result. */
export class HealthCheck {
  health: Health = 'checking';
  /** Words that can follow a `health` that is a failure, such as `with status 503`. */
  detail = '';
  readonly #clock: Clock;
  readonly #onResult: (hasChanged: boolean, error: unknown) => void;
  #settings: CheckSettings | null = null;
  /** The running check. Its result counts only while it is still here. */
  #running: AbortController | null = null;
  #startedAt = -Infinity;
  #timer: Timer | null = null;
  readonly #responses = new UnreadResponses();

  /** @param onResult - called after each check, with whether `health` has changed, and what the check threw */
  constructor(clock: Clock, onResult: (hasChanged: boolean, error: unknown) => void) {
    this.#clock = clock;
    this.#onResult = onResult;
  }

  /**
   * Starts the checks, or replaces their settings. A running check goes on, and the latest result stays. Otherwise a
   * program that often replaces its value would never get a result, or would leave the list each time.
   */
  use(settings: CheckSettings): void {
    if (settings.check === undefined) {
      this.stop();
      this.health = 'healthy';
      return;
    }
    this.#settings = settings;
    if (this.#running === null) this.#runWhenDue();
  }

  stop(): void {
    const running = this.#running;
    this.#timer?.cancel();
    this.#settings = this.#running = null;
    this.#startedAt = -Infinity;
    this.health = 'checking';
    this.#responses.close();
    running?.abort();
  }

  #runWhenDue(): void {
    this.#timer?.cancel();
    if (this.#settings === null) return;
    const waitMs = this.#startedAt + this.#settings.intervalMs - this.#clock.now();
    if (waitMs === -Infinity) this.#run();
    else this.#timer = this.#clock.schedule(waitMs, () => this.#run());
  }

  #run(): void {
    if (this.#settings === null) return;
    const { check, timeoutMs } = this.#settings;
    const run = (this.#running = new AbortController());
    this.#startedAt = this.#clock.now();
    const threw = (error: unknown): void => {
      // A pool that does not wait throws while the latest response holds its connection.
      if (this.#running === run) this.#responses.release();
      this.#end(run, 'check threw', errorDetail(error), error);
    };
    const gave = (result: unknown): void => {
      this.#responses.keepOnly(result);
      if (this.#settings === null) this.#responses.close();
      if (isFailure(result)) this.#end(run, 'check failed', failureDetail(result));
      else this.#end(run, 'healthy', '');
    };
    try {
      // Making a signal costs more than a simple check, and most checks do not use it.
      const result = check?.({
        get signal() {
          return run.signal;
        },
      });
      if (!isThenable(result)) return gave(result);
      Promise.resolve(result).then(gave).catch(threw);
    } catch (error) {
      return threw(error);
    }
    if (this.#running !== run) return;
    const endsAt = this.#clock.now() + timeoutMs;
    this.#timer = this.#clock.schedule(timeoutMs / 2, () => {
      // The check may be waiting for the connection that the latest response holds.
      this.#responses.release();
      this.#timeOut(run, Math.max(0, endsAt - this.#clock.now()), `after ${timeoutMs} ms`);
    });
  }

  #timeOut(run: AbortController, leftMs: number, detail: string): void {
    // After a stall of this process, the timer is due before the check's answer has been read.
    this.#timer = this.#clock.schedule(leftMs, () => {
      this.#timer = this.#clock.afterPendingInput(() => {
        this.#end(run, 'check timed out', detail);
        run.abort();
      });
    });
  }

  #end(run: AbortController, health: Health, detail: string, error?: unknown): void {
    if (this.#running !== run) return;
    this.#running = null;
    const hasChanged = this.health !== health;
    this.health = health;
    this.detail = detail;
    this.#runWhenDue();
    this.#onResult(hasChanged, error);
  }
}
