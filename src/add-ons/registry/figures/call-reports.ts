import type { AddOnReport } from '../../../networkdb/index.ts';
import type { Balancer } from '../calls/balancer.ts';
import type { CallHistory } from '../calls/stats/call-history.ts';
import type { InstanceRecord } from '../calls/instance-record.ts';

/** Stands for any greater age, and for never. */
const LONG_AGO_MS = 3_600_000;

/**
 * The rows that answer the query `calls`: the service's whole calls, and then the tries of each instance.
 * `docs/internals/protocol.md` has the fields.
 */
export function* callReportsOf(
  about: { readonly network: string; readonly service: string },
  { clock, history, records }: Balancer,
): Generator<AddOnReport> {
  if (records.all.size === 0 && history.longTerm.calls === 0) return;
  const nowMs = clock.now();
  const windowMs = Math.round(history.windowMs(nowMs));
  const { slowestMs } = history;
  yield {
    kind: 'calls',
    ...about,
    windowMs,
    ...fieldsOf(history, nowMs),
    ...silenceOf(records.all.values(), history, nowMs),
    ...(slowestMs !== null && { slowestMs: Math.round(slowestMs) }),
  };
  for (const [member, record] of records.all) {
    const fields = fieldsOf(record.history, nowMs);
    const waiting = record.inFlight.tries.size;
    if (fields.calls + waiting === 0 && fields.latest === '') continue;
    yield {
      kind: 'tries',
      ...about,
      member,
      ...fields,
      isListed: record.isListed,
      longTermCalls: Math.round(record.history.longTerm.calls),
      longTermFailures: Math.round(record.history.longTerm.failures),
      waiting,
      ...silenceOf([record], record.history, nowMs),
      answeredAgoMs: ageOf(record.history.answeredAt, nowMs),
      failedAgoMs: ageOf(record.history.failedAt, nowMs),
    };
  }
}

/** The open tries that have begun since the latest answer. So a long poll among quick calls does not count. */
function silenceOf(
  records: Iterable<InstanceRecord>,
  { answeredAt }: CallHistory,
  nowMs: number,
): Record<'unanswered' | 'silentMs' | 'spreadMs', number> {
  let unanswered = 0;
  let firstAt = nowMs;
  let lastAt = -Infinity;
  for (const { inFlight } of records) {
    for (const { startedAt } of inFlight.tries.list()) {
      if (startedAt < answeredAt) continue;
      unanswered += 1;
      firstAt = Math.min(firstAt, startedAt);
      lastAt = Math.max(lastAt, startedAt);
    }
  }
  const spreadMs = Math.round(Math.max(0, lastAt - firstAt));
  return { unanswered, silentMs: Math.round(nowMs - firstAt), spreadMs };
}

function ageOf(at: number, nowMs: number): number {
  return Math.round(Math.min(LONG_AGO_MS, nowMs - at));
}

function fieldsOf(
  history: CallHistory,
  nowMs: number,
): Record<'calls' | 'failures', number> &
  Record<'latencies' | 'errorLatencies' | 'latest', string> {
  const { calls, errorLatencies, failures, latencies } = history.window(nowMs);
  return {
    calls,
    failures,
    latencies: latencies.toString(),
    errorLatencies: errorLatencies.toString(),
    latest: history.latest(nowMs).join(' '),
  };
}
