import { isAborted } from '../leadership/index.ts';
import type { Clock, Random } from '../../runtime/index.ts';
import {
  GossipError,
  randomFraction,
  readThrown,
  sleep,
  TransportError,
  utf8Length,
} from '../../runtime/index.ts';
import type { Rpc } from './grpc/api.ts';
import { apply, list, rangeOf } from './directory.ts';

/** Dependencies shared by the store's modules. */
export interface StoreParts {
  readonly rpc: Rpc;
  readonly clock: Clock;
  readonly random: Random;
  /** The prefix of all keys in this store. */
  readonly prefix: string;
  /** Called for failures that will be retried. */
  readonly onProblem: (error: unknown) => void;
  /** Tells the application of a problem that a retry will not cure, even if it has no logger. */
  readonly warn?: (code: string, text: string) => void;
}

/**
 * Yields everything under a prefix, now and after every change, until aborted.
 *
 * A watch delivers the changes. If it ends (server restart, lost quorum or compaction), the prefix
 * is listed again, and the result is yielded only if it has changed.
 *
 * @param onStale - called if a later listing fails permanently, as when the prefix has outgrown a limit. The loop keeps
 * trying, and calls it again only after a listing has succeeded
 * @throws TransportError with `ERR_STORE_REFUSED` or `ERR_STORE_FAILED` if the first listing fails permanently
 */
export async function* follow(
  { rpc, clock, random, onProblem }: Omit<StoreParts, 'prefix'>,
  prefix: string,
  signal: AbortSignal,
  onStale?: (error: unknown) => void,
): AsyncGenerator<ReadonlyMap<string, string>, void, undefined> {
  let known: ReadonlyMap<string, string> | null = null;
  let isStale = false;
  for (let tries = 0; !signal.aborted; tries += 1) {
    let isListed = false;
    let isWatching = false;
    try {
      const { revision, values } = await list(rpc, prefix, { signal });
      isListed = true;
      isStale = false;
      if (known === null || !isSame(known, values)) yield (known = new Map(values));
      const create = { ...rangeOf(prefix), startRevision: revision + 1n };
      for await (const answer of rpc.watch({ create }, signal)) {
        if (answer.canceled && answer.compactRevision > 0n) break;
        if (answer.canceled) throw cancelled(answer.cancelReason);
        isWatching = true;
        tries = 0;
        apply(values, prefix, answer);
        if (answer.events.length > 0) yield (known = new Map(values));
      }
    } catch (error) {
      if (isAborted(signal)) return;
      if (!isListed && (isRefused(error) || codeOf(error) === 'ERR_STORE_FAILED')) {
        if (known === null) throw error;
        if (!isStale) onStale?.(error);
        isStale = true;
      }
      // Proxies end idle watches. If etcd is really away, the next listing says so.
      if (!isWatching) onProblem(error);
    }
    await sleep(clock, retryMs(random, tries), signal).catch(() => undefined);
  }
}

/**
 * Passes on what {@link follow} yields, and warns each time it grows past what one listing can hold. The watch still
 * delivers changes then, so there is time to act before the next listing fails.
 */
export async function* warningOfSize(
  states: AsyncIterable<ReadonlyMap<string, string>>,
  prefix: string,
  maxBytes: number,
  warn: StoreParts['warn'],
): AsyncGenerator<ReadonlyMap<string, string>, void, undefined> {
  const bytesPerKey = utf8Length(prefix) + MIN_FRAMING_BYTES;
  let wasTooLarge = false;
  for await (const values of states) {
    let bytes = values.size * bytesPerKey;
    for (const [key, value] of values) bytes += utf8Length(key) + utf8Length(value);
    if (bytes > maxBytes && !wasTooLarge) {
      const text = `follow(${JSON.stringify(prefix)}): the prefix has grown past ${maxBytes / 2 ** 20} MiB, so the loop will yield no changes after its next reconnect to etcd; delete keys, or follow a longer prefix`;
      warn?.('WARN_LIMIT', text);
    }
    wasTooLarge = bytes > maxBytes;
    yield values;
  }
}

/** The warning for `onStale` of {@link follow}. */
export function staleWarning(prefix: string, error: unknown): { code: string; text: string } {
  const isLimit = !isRefused(error);
  const cure = isLimit
    ? 'delete keys, or follow a longer prefix'
    : 'correct the credentials or the role of this client';
  const text = `follow(${JSON.stringify(prefix)}) yields no changes until it can read that prefix from etcd again: ${readThrown(error).message}; ${cure}`;
  return { code: isLimit ? 'WARN_LIMIT' : 'WARN_USAGE', text };
}

function cancelled(reason: string): TransportError {
  return new TransportError('ERR_STORE_FAILED', `etcd cancelled a watch: ${reason}`);
}

/** Whether the error is permanent, so retrying cannot help. */
export function isRefused(error: unknown): boolean {
  if (!(error instanceof GossipError)) return true;
  return error.code === 'ERR_STORE_REFUSED' || error.fields['isTooLarge'] === true;
}

function codeOf(error: unknown): string | null {
  return error instanceof GossipError ? error.code : null;
}

/** Exponential backoff from about 0.2 to 5 s, with jitter so that clients do not retry together. */
export function retryMs(random: Random, tries: number): number {
  const meanMs = Math.min(FIRST_RETRY_MS * 2 ** tries, MAX_RETRY_MS);
  return meanMs * (0.5 + randomFraction(random));
}

function isSame(a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>): boolean {
  return a.size === b.size && [...a].every(([key, value]) => b.get(key) === value);
}

/** The tags, lengths and revisions that each key of a listing takes at least. */
const MIN_FRAMING_BYTES = 10;
const FIRST_RETRY_MS = 200;
const MAX_RETRY_MS = 5_000;

/** No pause of {@link retryMs} is longer. */
export const LONGEST_RETRY_MS: number = 1.5 * MAX_RETRY_MS;
