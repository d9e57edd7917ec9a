import type { HeldTerm, LockWait } from '../leadership/index.ts';
import { isAborted, RecordLost, TermControl } from '../leadership/index.ts';
import { sleep, utf8 } from '../../runtime/index.ts';
import { COMPARE } from './grpc/api.ts';
import type { StoreParts } from './follow.ts';
import { follow, isRefused, retryMs } from './follow.ts';
import { Lease } from './lease.ts';

/** Who stands for which office. */
interface Candidacy {
  readonly office: string;
  readonly as: string;
  readonly ttlMs: number;
  /** Given if the campaign is for `withLock()`. */
  readonly wait?: LockWait | undefined;
}

/** Campaigns until aborted, and yields each term that it wins. `leader/OFFICE` holds the leader's name, under a lease. */
export async function* lead(
  parts: StoreParts & { readonly today: () => number },
  { office, as, ttlMs, wait }: Candidacy,
  signal: AbortSignal,
): AsyncGenerator<HeldTerm, void, undefined> {
  const key = `${parts.prefix}leader/${office}`;
  wait?.trying();
  for (let tries = 0; !signal.aborted; tries += 1) {
    let lease: Lease | null = null;
    try {
      await vacancy(parts, key, signal, wait);
      wait?.trying();
      const term = new TermControl(parts);
      lease = await Lease.grant(parts, ttlMs, signal);
      const revision = await take(parts, { key, as, lease }, signal);
      if (revision === null) {
        wait?.taken();
        wait?.watch();
        continue;
      }
      tries = 0;
      signal.throwIfAborted();
      const end = (): void => term.end(signal.reason);
      signal.addEventListener('abort', end, { once: true });
      const kept = Promise.all([
        keep(parts, { lease, ttlMs, key, revision }, term),
        watchKey(parts, { key, revision }, term),
      ]);
      try {
        const isOnRecord = async (): Promise<boolean> =>
          (await readKey(parts, { key, revision })).isOurs;
        yield { revision, signal: term.signal, isOnRecord };
      } finally {
        signal.removeEventListener('abort', end);
        term.end(new Error('the leader resigned'));
        await kept;
      }
    } catch (error) {
      if (isAborted(signal)) return;
      if (isRefused(error)) throw error;
      parts.onProblem(error);
      await sleep(parts.clock, retryMs(parts.random, tries), signal).catch(() => undefined);
    } finally {
      await lease?.revoke();
    }
  }
}

/** Waits until there is no leader. */
async function vacancy(
  parts: StoreParts,
  key: string,
  signal: AbortSignal,
  wait: LockWait | undefined,
): Promise<void> {
  for await (const held of follow(parts, key, signal)) {
    if (!held.has('')) return;
    wait?.taken();
    wait?.watch();
  }
  signal.throwIfAborted();
}

/** Takes the office if it is still free. @returns the revision, or null if another candidate won */
async function take(
  { rpc }: StoreParts,
  { key, as, lease }: { readonly key: string; readonly as: string; readonly lease: Lease },
  signal: AbortSignal,
): Promise<bigint | null> {
  const at = utf8(key);
  const isFree = { key: at, target: COMPARE.createRevision, createRevision: 0n };
  const put = { key: at, value: utf8(as), lease: lease.id };
  const { succeeded, header } = await rpc.call(
    'txn',
    { compare: [isFree], success: [{ put }] },
    signal,
  );
  return succeeded ? (header?.revision ?? 0n) : null;
}

/** The leader's key, and the revision that created it. A successor may have the same name. */
interface Claim {
  readonly key: string;
  readonly revision: bigint;
}

/** A leader writes its key only once, so a later change means that somebody else has deleted or taken it. */
async function readKey(
  { rpc }: StoreParts,
  claim: Claim,
  signal?: AbortSignal,
): Promise<{ readonly isOurs: boolean; readonly storeRevision: bigint }> {
  const { header, kvs } = await rpc.call('range', { key: utf8(claim.key) }, signal);
  return { isOurs: kvs[0]?.modRevision === claim.revision, storeRevision: header?.revision ?? 0n };
}

/** Ends the term unless the key is still ours. The lease outlives a deleted key. @returns etcd's revision */
async function checkKey(parts: StoreParts, claim: Claim, term: TermControl): Promise<bigint> {
  const { isOurs, storeRevision } = await readKey(parts, claim, term.signal);
  if (!isOurs) term.end(new RecordLost(KEY_LOST));
  return storeRevision;
}

/** Ends the term as soon as its key is deleted or overwritten. */
async function watchKey(parts: StoreParts, claim: Claim, term: TermControl): Promise<void> {
  const { signal } = term;
  for (let tries = 0; !signal.aborted; tries += 1) {
    try {
      const startRevision = (await checkKey(parts, claim, term)) + 1n;
      const create = { key: utf8(claim.key), startRevision };
      for await (const { canceled, events } of parts.rpc.watch({ create }, signal)) {
        if (canceled) break;
        tries = 0;
        if (events.length > 0) term.end(new RecordLost(KEY_LOST));
      }
    } catch {
      // The renewals report outages, and check the key too.
    }
    await sleep(parts.clock, retryMs(parts.random, tries), signal).catch(() => undefined);
  }
}

/** Renews the lease, and ends the term before the lease can expire. */
async function keep(
  parts: StoreParts,
  o: Claim & { readonly lease: Lease; readonly ttlMs: number },
  term: TermControl,
): Promise<void> {
  const { signal } = term;
  const { clock, onProblem } = parts;
  const { lease, ttlMs } = o;
  const arm = (): void => term.lastUntil(lease.expiresAt - ttlMs * MARGIN);
  arm();
  let renewedAt = clock.now();
  while (!signal.aborted) {
    try {
      await sleep(clock, Math.max(0, renewedAt + ttlMs / 5 - clock.now()), signal);
      renewedAt = clock.now();
      if (!(await lease.renew(signal))) term.end(new Error('the lease has expired'));
      await checkKey(parts, o, term);
      arm();
    } catch (error) {
      if (!isAborted(signal)) onProblem(error);
    }
  }
}

const KEY_LOST = 'the key was deleted or taken';
/** Fraction of the TTL reserved for the leader to stop its work. */
const MARGIN = 0.2;
