import type { Latency } from '../latency.ts';
import type { ConsecutiveFailures } from '../stats/consecutive-failures.ts';
import type { InFlight, OpenTry } from '../stats/in-flight.ts';
import type { Moment } from '../stats/service-record.ts';
import { isLate } from '../stats/service-record.ts';
import type { Silence } from '../stats/silence.ts';
import type { AttemptResult, BodyEnd, Outcome } from '../work.ts';
import type { Abandoned } from './abandoned.ts';
import type { FailingKeys } from './failing-keys.ts';
import type { UnfinishedCalls } from './unfinished.ts';

/*
 * The one place that judges a try. Much of what happens to a call is caused by its client, so the choice, spillover and
 * the operators' figures read the verdict, and never the error or the status.
 */

/**
 * - `good`: the instance has done the work.
 * - `client`: one client or request has caused the end, which does not count against the instance.
 * - `full`: the instance has refused work. That counts as a fault, and moves routed calls sooner.
 * - `fault`: the instance has failed.
 */
export type Verdict = 'good' | 'client' | 'full' | 'fault';

/** What has happened to a try. */
export interface Ending extends Partial<Omit<Outcome<unknown>, 'result' | 'take' | 'discard'>> {
  /** `left` means that the caller has aborted, and not for a timeout. */
  readonly result: AttemptResult | 'left';
}

/** What is known of the try's instance. */
interface Judged {
  readonly abandoned: Abandoned;
  readonly failures: ConsecutiveFailures;
  readonly inFlight: InFlight;
  readonly latency: Latency;
  readonly silence: Silence;
  readonly unfinished: UnfinishedCalls;
}

/** What is known of the whole service. */
interface Context {
  readonly records: { readonly all: ReadonlyMap<string, Pick<Judged, 'abandoned' | 'unfinished'>> };
  readonly failingKeys: FailingKeys;
}

/** Call it once for each try, before the record learns of its end. */
export function judge(
  ending: Ending,
  attempt: OpenTry,
  record: Judged,
  service: Context,
  now: Moment,
): Verdict {
  switch (ending.result) {
    case 'success':
      return 'good';
    case 'clientError':
    case 'nothing':
      return 'client';
    case 'left':
      if (isExcused(ending, attempt, record, service, now)) return 'client';
      return hangs(attempt, record, service, now) ? 'fault' : 'client';
    case 'failure':
      if (isExcused(ending, attempt, record, service, now)) return 'client';
      return isRefusal(ending, attempt, record) ? 'full' : 'fault';
  }
}

/** Judges the end of an answer's body. Call it once for each. */
export function judgeBody(
  how: BodyEnd,
  attempt: Pick<OpenTry, 'key' | 'startedAt'>,
  { unfinished }: Judged,
  { records }: Context,
  nowMs: number,
): Verdict {
  if (how === 'whole' || how === 'lastEvent') return 'good';
  if (how === 'idle')
    return unfinished.eventStream.add(attempt, nowMs, records.all.values()) ? 'fault' : 'client';
  return how === 'broken' ? 'fault' : 'client';
}

/** Whether a verdict is held against the instance. */
export function isBlamed(verdict: Verdict): boolean {
  return verdict === 'full' || verdict === 'fault';
}

/** How a try counts in the figures of its instance. */
export function tryResultOf(verdict: Verdict, { result, status }: Ending): AttemptResult {
  if (verdict !== 'client') return verdict === 'good' ? 'success' : 'failure';
  return result === 'clientError' || status !== undefined ? 'clientError' : 'nothing';
}

/**
 * How a call counts in the figures of its service, if this try has ended it. A request that gets a 5xx or an error
 * everywhere is no instance's fault, but the service has still failed it.
 */
export function callResultOf(verdict: Verdict, ending: Ending): AttemptResult {
  const { result, status = 500, waitsForClient } = ending;
  if (result === 'failure' && status >= 500 && waitsForClient !== true) return 'failure';
  return tryResultOf(verdict, ending);
}

/**
 * An error is the client's if the instance was waiting for its upload, if the same request has got the same status
 * elsewhere, or if its key keeps failing. An instance that fails everybody else too cannot hide behind that.
 */
function isExcused(
  ending: Ending,
  attempt: OpenTry,
  record: Judged,
  { failingKeys, records }: Context,
  now: Moment,
): boolean {
  const { status, waitsForClient } = ending;
  const { failures, unfinished } = record;
  if (ending.isUnsent === true) return false;
  if (waitsForClient === true || (status === undefined && mayHaveStalled(attempt, failures, now)))
    return !unfinished.upload.add(attempt, now.ms, records.all.values());
  if (failures.keepsFailing) return false;
  if (status !== undefined && status === attempt.earlierStatus) return true;
  return failingKeys.explains(attempt, failures, now.ms);
}

/** `fetch()` cannot see an upload's progress. Assume that the client has stalled if the call is late while the instance answers others. */
function mayHaveStalled(attempt: OpenTry, failures: ConsecutiveFailures, now: Moment): boolean {
  const worksForOthers = failures.hasJustServed(now.ms) && !failures.keepsFailing;
  return attempt.upload === 'unwatched' && worksForOthers && isLate(attempt, now);
}

/** Clients leave all the time. It is the instance's fault if that has stopped answering, or leaves far more waiting than the others. */
function hangs(attempt: OpenTry, record: Judged, { records }: Context, now: Moment): boolean {
  const isOneTooMany = isLate(attempt, now) && record.abandoned.add(now.ms, records.all.values());
  return isOneTooMany || record.silence.covers(attempt, now);
}

/** A 503 speaks of the instance. A 429 usually speaks of one client, unless the instance has a long queue. */
function isRefusal({ status }: Ending, attempt: OpenTry, record: Judged): boolean {
  return (
    status === 503 ||
    (status === 429 && record.latency.isFullBefore(attempt, record.inFlight.tries))
  );
}
