import { isAborted } from '../leadership/index.ts';
import { sharedState, sleep, TransportError, utf8 } from '../../runtime/index.ts';
import { COMPARE } from './grpc/api.ts';
import type { StoreParts } from './follow.ts';
import { isRefused, retryMs } from './follow.ts';

/*
 * Follows the compaction protocol of the Kubernetes API server, so both can share an etcd. In each
 * round one compactor writes `compact_rev_key` and drops the history older than one interval.
 *
 * The key's version counts the rounds. The compactor that expects the current version wins the
 * round and the others read the new version, so a failed compactor is replaced within two
 * intervals. The first round only records the revision.
 */

/** This process's running compactors by cluster id. Each promise resolves when its compactor stops. */
const running = sharedState('etcd compactors 1', () => new Map<bigint, Promise<void>>());

/** Compacts until aborted. First waits for any other compactor of this process and cluster to stop. */
export async function compactEvery(
  parts: StoreParts,
  everyMs: number,
  signal: AbortSignal,
): Promise<void> {
  const cluster = await clusterOf(parts, signal);
  if (cluster === null) return;
  for (let other = running.get(cluster); other !== undefined; other = running.get(cluster)) {
    await untilEither(other, signal);
    if (signal.aborted) return;
  }
  const rounds = runRounds(parts, everyMs, signal);
  running.set(
    cluster,
    rounds.catch(() => undefined),
  );
  try {
    await rounds;
  } finally {
    running.delete(cluster);
  }
}

/**
 * Returns the cluster id, which all endpoints share, or null if aborted.
 *
 * @throws TransportError with `ERR_STORE_REFUSED` if we may not compact. Winning rounds would keep others from it
 */
async function clusterOf(parts: StoreParts, signal: AbortSignal): Promise<bigint | null> {
  for (let tries = 0; !signal.aborted; tries += 1) {
    try {
      const { header } = await parts.rpc.call('range', { key: KEY }, signal);
      await compact(parts, FUTURE_REVISION, signal);
      return header?.clusterId ?? 0n;
    } catch (error) {
      if (isAborted(signal)) break;
      if (isRefused(error)) throw error;
      parts.onProblem(error);
      await sleep(parts.clock, retryMs(parts.random, tries), signal).catch(() => undefined);
    }
  }
  return null;
}

async function runRounds(parts: StoreParts, everyMs: number, signal: AbortSignal): Promise<void> {
  const { rpc, clock, onProblem } = parts;
  let round = 0n;
  /** The revision one interval ago. */
  let revision = 0n;
  while (!signal.aborted) {
    await sleep(clock, everyMs, signal).catch(() => undefined);
    if (isAborted(signal)) return;
    try {
      const isExpected = { key: KEY, target: COMPARE.version, version: round };
      const put = { key: KEY, value: utf8(String(revision)) };
      const { succeeded, header, responses } = await rpc.call(
        'txn',
        { compare: [isExpected], success: [{ put }], failure: [{ range: { key: KEY } }] },
        signal,
      );
      const old = revision;
      revision = header?.revision ?? 0n;
      // If the key was deleted, the count restarts at 0.
      round = succeeded ? round + 1n : (responses[0]?.range?.kvs[0]?.version ?? 0n);
      if (succeeded && old > 0n) await compact(parts, old, signal);
    } catch (error) {
      if (isAborted(signal)) return;
      if (isRefused(error)) throw error;
      onProblem(error);
    }
  }
}

/** Does nothing if the revision is already compacted or does not exist yet. */
async function compact({ rpc }: StoreParts, revision: bigint, signal: AbortSignal): Promise<void> {
  try {
    await rpc.call('compact', { revision }, signal);
  } catch (cause) {
    if (!(cause instanceof TransportError)) throw cause;
    if (/has been compacted|is a future revision/.test(cause.message)) return;
    if (!/permission denied/.test(cause.message)) throw cause;
    const text = `${cause.message}: only users with the role root may compact`;
    throw new TransportError('ERR_STORE_REFUSED', text, { cause });
  }
}

function untilEither(other: Promise<void>, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      signal.removeEventListener('abort', end);
      resolve();
    };
    signal.addEventListener('abort', end, { once: true });
    void other.then(end);
  });
}

/** Compacting to it tests the permission and changes nothing. */
const FUTURE_REVISION = 2n ** 62n;
const KEY = utf8('compact_rev_key');
