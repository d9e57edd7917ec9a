/*
 * Reads what a health check has given. An HTTP response is known by a method of its client, which no row of a query
 * has, or by the fields that axios adds.
 */

type Fields = Readonly<Record<string, unknown>>;

/** What we use of a stream of Node. */
export interface Readable {
  readonly readableEnded: boolean;
  on(event: 'error', listener: () => void): this;
  resume(): this;
  destroy(): void;
}

/** `Promise.all()` and `once()` each wrap a response in an array. */
const MAX_DEPTH = 3;

/** Whether a result fails the check. */
export function isFailure(result: unknown): boolean {
  const { ok, statusCode } = fieldsOf(result);
  if (result === false || ok === false || Number(statusCode) >= 400) return true;
  return responsesIn(result).some((it) => Number(it['statusCode'] ?? it['status']) >= 400);
}

/** The status or the `error` in a failed result, as words for an event. Empty if it has neither. */
export function failureDetail(result: unknown): string {
  const statuses = [fieldsOf(result), ...responsesIn(result)]
    .map((it) => it['statusCode'] ?? it['status'])
    .filter((it) => typeof it === 'number');
  const status = statuses.find((it) => it >= 400) ?? statuses.find((it) => it >= 300);
  const cause = status === undefined ? errorDetail(fieldsOf(result)['error']) : `status ${status}`;
  return cause && `with ${cause}`;
}

/** The code or name of what a check threw. Its message may hold a password. Never throws. */
export function errorDetail(error: unknown): string {
  try {
    const { code, cause, name } = fieldsOf(error);
    return [code, fieldsOf(cause)['code'], name].find((it) => typeof it === 'string') ?? '';
  } catch {
    return '';
  }
}

/**
 * Discards the bodies that nobody reads, because each holds a connection until then.
 *
 * @returns the streams that are being read to their end, so that their connections can be used again
 */
export function releaseBodies(result: unknown): Readable[] {
  const draining: Readable[] = [];
  for (const response of responsesIn(result)) {
    for (const body of [response, response['body'], response['data']]) {
      const { bodyUsed, locked, readableFlowing } = fieldsOf(body);
      if (locked === false && hasMethod(body, 'cancel'))
        (body as ReadableStream).cancel().catch(() => undefined);
      else if (readableFlowing === null && bodyUsed !== true && hasMethod(body, 'resume'))
        draining.push((body as Readable).on('error', () => undefined).resume());
    }
  }
  return draining;
}

function responsesIn(result: unknown): Fields[] {
  return [result].flat(MAX_DEPTH).map(fieldsOf).filter(isResponse);
}

function isResponse(it: Fields): boolean {
  if (typeof (it['statusCode'] ?? it['status']) !== 'number' || !('headers' in it)) return false;
  const isOfAxios = 'config' in it && 'statusText' in it;
  return (
    isOfAxios || hasMethod(it, 'json') || hasMethod(it, 'pipe') || hasMethod(it['body'], 'pipe')
  );
}

function hasMethod(value: unknown, name: string): boolean {
  return typeof fieldsOf(value)[name] === 'function';
}

function fieldsOf(value: unknown): Fields {
  return Object(value) as Fields;
}
