import type { Address, Timer } from '../../runtime/index.ts';
import {
  addAbortListener,
  formatAddress,
  GossipError,
  removeAbortListener,
  StateError,
  utf8,
} from '../../runtime/index.ts';
import type {
  AnswerLine,
  LongLivedHandlers,
  LongLivedStream,
  LongLivedStreams,
  Query,
  Uses,
} from '../../memberlist/index.ts';
import { BODY_RECORD, LineReader, readLine, RECORD_BYTES } from '../../memberlist/index.ts';

export type AskContext = Uses<'ports'> & {
  readonly queries: { readonly stopped: AbortSignal };
  readonly longLived: Pick<LongLivedStreams, 'dial'>;
};

/** Sends a query over a new stream, and yields the lines of the answer. See `QueryClient.ask`. */
export async function* askMember(
  { ports, queries, longLived }: AskContext,
  at: Address,
  query: Query,
  timeoutMs: number | null,
  { body = [], signal }: { body?: readonly AnswerLine[]; signal: AbortSignal | undefined },
): AsyncGenerator<AnswerLine, void> {
  const ends = [signal, queries.stopped];
  queries.stopped.throwIfAborted();
  const address = formatAddress(at);
  const fault = (what: string) => new StateError('ERR_REMOTE', `${address} ${what}`, { address });
  // Errors share a queue with the lines, so that the caller gets all earlier lines before an error is thrown.
  const arrived: (AnswerLine | GossipError)[] = [];
  let waitingBytes = 0;
  let wake: (() => void) | undefined;
  let stream: LongLivedStream | undefined;
  let keepalive: Timer | undefined;
  const put = (item: AnswerLine | GossipError): void => {
    arrived.push(item);
    wake?.();
  };
  // The member answers after the first keepalive, and disconnects after 30 s without one.
  const sendKeepalive = (): void => {
    stream?.write([new Uint8Array(1)]);
    keepalive = ports.clock.schedule(KEEPALIVE_MS, sendKeepalive);
  };
  const reader = new LineReader();
  const onRecord = (record: Uint8Array): void => {
    reader.push(record).forEach(put);
    waitingBytes += record.length;
    if (waitingBytes <= MAX_WAITING_BYTES) return;
    stream?.close();
    onClose(fault('sends lines faster than they can be shown'));
  };
  const onClose = (error: GossipError | null): void => {
    keepalive?.cancel();
    put(error ?? fault('closed the stream before its answer was complete'));
  };
  const onAnswer = (reply: Uint8Array, opened: LongLivedStream): LongLivedHandlers => {
    stream = opened;
    const { refused } = readLine(new TextDecoder().decode(reply));
    if (refused === undefined) {
      sendBody(opened, body);
      sendKeepalive();
    } else put(fault(`refuses to answer: ${JSON.stringify(refused)}`));
    return { onRecord, onClose };
  };
  const onTimeout = (): void => put(fault('did not answer in time'));
  const timeout = timeoutMs === null ? null : ports.clock.schedule(timeoutMs, onTimeout);
  for (const each of ends) addAbortListener(each, onTimeout);
  const greeting = utf8(JSON.stringify(query));
  const cancel = longLived.dial({ endpoint: at }, greeting, { onAnswer, onFailed: put });
  try {
    for (;;) {
      if (arrived.length === 0) await new Promise<void>((resolve) => (wake = resolve));
      waitingBytes = 0;
      for (const line of arrived.splice(0)) {
        if (line instanceof GossipError) throw line;
        if ('failed' in line) throw fault(`failed to answer: ${JSON.stringify(line['failed'])}`);
        if (line['end'] === true) return;
        yield line;
      }
    }
  } finally {
    cancel();
    for (const each of ends) removeAbortListener(each, onTimeout);
    timeout?.cancel();
    keepalive?.cancel();
    stream?.close();
  }
}

function sendBody(stream: LongLivedStream, body: readonly AnswerLine[]): void {
  const bytes = utf8(body.map((line) => `${JSON.stringify(line)}\n`).join(''));
  for (let at = 0; at < bytes.length; at += RECORD_BYTES) {
    stream.write([Uint8Array.of(BODY_RECORD), bytes.subarray(at, at + RECORD_BYTES)]);
  }
}

const KEEPALIVE_MS = 10_000;
const MAX_WAITING_BYTES = 64 * 1024 * 1024;
