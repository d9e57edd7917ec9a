import { Abandoned } from './blame/abandoned.ts';
import type { UnfinishedCalls } from './blame/unfinished.ts';
import { unfinishedCalls } from './blame/unfinished.ts';
import type { Ending, Verdict } from './blame/verdict.ts';
import { isBlamed, tryResultOf } from './blame/verdict.ts';
import { CircuitBreaker } from './breakers/circuit-breaker.ts';
import type { Failure } from './breakers/pause.ts';
import { Pause } from './breakers/pause.ts';
import type { ErrorRates, Symptom } from './breakers/routed-breaker.ts';
import { RoutedBreaker } from './breakers/routed-breaker.ts';
import { Latency } from './latency.ts';
import { CallHistory } from './stats/call-history.ts';
import { ConsecutiveFailures, WORKS_MS } from './stats/consecutive-failures.ts';
import type { OpenTry } from './stats/in-flight.ts';
import { InFlight } from './stats/in-flight.ts';
import type { Moment } from './stats/service-record.ts';
import { isLate } from './stats/service-record.ts';
import { Silence } from './stats/silence.ts';
import { SkippedWork } from './stats/skipped-work.ts';
import { StreamRun } from './stats/stream-run.ts';

/**
 * The one record of what this node's calls have shown of an instance. It hands each verdict to its parts, which have the
 * rules. The choice, routing and the operators' figures all read it.
 */
export class InstanceRecord {
  readonly inFlight: InFlight = new InFlight();
  readonly pause: Pause = new Pause();
  readonly history: CallHistory = new CallHistory();
  readonly silence: Silence = new Silence();
  readonly failures: ConsecutiveFailures = new ConsecutiveFailures();
  readonly skippedWork: SkippedWork = new SkippedWork();
  readonly streamRun: StreamRun = new StreamRun();
  breaker: CircuitBreaker = new CircuitBreaker(this.pause);
  routedBreaker: RoutedBreaker = new RoutedBreaker(this.pause);
  latency: Latency = new Latency(this.pause);
  abandoned: Abandoned = new Abandoned();
  unfinished: UnfinishedCalls = unfinishedCalls();
  /** Whether it was on the list and passed its check when the list last changed. */
  isPassing: boolean;
  /** Whether it was on the list then. */
  isListed = true;

  constructor(isPassing: boolean) {
    this.isPassing = isPassing;
  }

  get errorRates(): ErrorRates {
    const longTerm = this.history.normalErrorRate;
    return { recent: this.breaker.errorRate, longTerm, inARow: this.failures.count };
  }

  /** How long it has owed an answer to tries that count as load. */
  stalledMs(nowMs: number): number {
    return this.inFlight.load(nowMs) === 0 ? 0 : this.silence.ms(nowMs);
  }

  begin(attempt: OpenTry, now: Moment): void {
    this.silence.begin(now.ms);
    this.inFlight.begin(attempt);
    // A request that another instance has refused is no trial: it may fail anywhere.
    if (attempt.earlierStatus === undefined) this.pause.restart(now);
  }

  end(attempt: OpenTry, ending: Ending, verdict: Verdict, now: Moment): void {
    const { startedAt } = attempt;
    const tookMs = now.ms - startedAt;
    const result = tryResultOf(verdict, ending);
    this.inFlight.end(attempt);
    if (this.inFlight.tries.size === 0) this.silence.idle();
    this.history.add(now.ms, tookMs, result, now.successes);
    if (isBlamed(verdict)) {
      const symptom = verdict === 'full' ? 'full' : this.#symptomOf(attempt, ending, now);
      this.silence.blame();
      this.failures.add(now.ms);
      if (this.failures.keepsFailing && now.ms - now.servedAt >= WORKS_MS)
        this.history.noteOutage();
      return this.fail({ startedAt, tookMs, mayRepeat: ending.mayRepeat === true }, symptom, now);
    }
    if (result === 'nothing') return;
    this.silence.answer();
    this.abandoned.answer();
    if (verdict === 'good') this.latency.add(attempt, now.ms);
    else this.skippedWork.add(now);
    // An error that is excused does not show that the instance works.
    if (ending.result !== 'failure') this.#serve(attempt, now);
  }

  /** The pause runs from the failure. Otherwise it could run out while a call hangs. */
  fail(failure: Failure, symptom: Symptom, now: Moment): void {
    this.breaker.fail(failure, now);
    this.routedBreaker.fail(failure, symptom, this.errorRates);
    this.pause.restart(now);
  }

  /** Forgets its errors and its latency. Operators still see the calls of the last minute. */
  startAnew(): void {
    this.breaker = new CircuitBreaker(this.pause);
    this.routedBreaker = new RoutedBreaker(this.pause);
    this.latency = new Latency(this.pause);
    this.abandoned = new Abandoned();
    this.unfinished = unfinishedCalls();
    this.failures.reset();
    this.history.forgetLatest();
  }

  #symptomOf(attempt: OpenTry, { isUnsent, status }: Ending, now: Moment): Symptom {
    const hasHung = status === undefined && isLate(attempt, now);
    return isUnsent === true || hasHung ? 'mute' : 'fault';
  }

  #serve(attempt: OpenTry, now: Moment): void {
    this.failures.reset(now.ms);
    this.breaker.succeed(attempt.startedAt, now);
    this.routedBreaker.succeed(attempt.startedAt, this.errorRates);
  }
}
