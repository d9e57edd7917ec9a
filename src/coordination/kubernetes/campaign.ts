import type { HeldTerm, LockWait } from '../leadership/index.ts';
import { isAborted, RecordLost, TermControl } from '../leadership/index.ts';
import type { Clock, Random } from '../../runtime/index.ts';
import { GossipError, randomFraction, sleep } from '../../runtime/index.ts';
import type { Claim, Lease, Leases, Limit } from './leases.ts';
import { Observer } from './observer.ts';

/*
 * The rules for time are those of client-go's leaderelection, so Go programs can stand for the same Lease:
 *
 *   lease duration   ttlMs          15 s   others wait this long after they last saw the Lease change
 *   renew deadline   2/3 of it      10 s   the leader ends its term if no renewal has succeeded for this long
 *   retry period     2/15 of it      2 s   between renewals; candidates add up to 120 % at random
 *
 * Unlike client-go, a candidate does not take over a Lease that merely has its name: two processes may share one.
 */

/** What a campaign uses. */
export interface CampaignParts {
  readonly leases: Leases;
  readonly clock: Clock;
  readonly random: Random;
  /** Milliseconds since 1970. */
  readonly today: () => number;
  /** Called for failures that will be retried. */
  readonly onProblem: (error: unknown) => void;
}

/** Who stands for which office. */
export interface Candidacy {
  readonly office: string;
  readonly as: string;
  readonly ttlMs: number;
  /** Given if the campaign is for `withLock()`. */
  readonly wait?: LockWait | undefined;
}

/** One candidate's attempts to lead. */
export class Campaign {
  readonly #parts: CampaignParts;
  readonly #candidacy: Candidacy;
  readonly #observer: Observer;
  readonly #renewDeadlineMs: number;
  readonly #retryMs: number;
  /** The claim that this candidate has written, or may have: an answer can be lost. */
  #claim: Claim | null = null;
  #refusedSince: number | null = null;
  /** The renewal date that this campaign read first, and whether it has read another one since. */
  #firstRenewedAt: number | undefined;
  #hasSeenRenewal = false;

  constructor(
    parts: CampaignParts,
    candidacy: Candidacy,
    observer: Observer = new Observer(parts.clock),
  ) {
    this.#parts = parts;
    this.#candidacy = candidacy;
    this.#observer = observer;
    this.#renewDeadlineMs = (candidacy.ttlMs * 2) / 3;
    this.#retryMs = (candidacy.ttlMs * 2) / 15;
  }

  /** Campaigns until aborted, and yields each term that it wins. */
  async *terms(signal: AbortSignal): AsyncGenerator<HeldTerm, void, undefined> {
    try {
      while (!signal.aborted) {
        this.#candidacy.wait?.trying();
        const won = await this.#tryToWin(signal).catch((error: unknown) => {
          if (!isAborted(signal)) this.#reportOrThrow(error);
          return null;
        });
        if (won !== null && !isAborted(signal)) {
          yield* this.#serve(won, signal);
          await this.#release();
        } else won?.term.end(signal.reason);
        await this.#pause(signal);
      }
    } finally {
      await this.#release();
    }
  }

  /**
   * Waits until the next try.
   *
   * A crashed holder's claim ends only for a process that has watched it for its whole duration. Processes that each
   * wait less would never get the lock again. So a claim that is overdue by its date is watched to its end, even beyond
   * `waitMs`, unless its holder turns out to be renewing it.
   */
  async #pause(signal: AbortSignal): Promise<void> {
    const { clock, random, today } = this.#parts;
    const { wait } = this.#candidacy;
    const usualMs = this.#retryMs * (1 + JITTER * randomFraction(random));
    let pauseMs = Math.min(usualMs, this.#observer.leftMs || usualMs);
    if (!this.#hasSeenRenewal && this.#observer.isOverdue(today())) wait?.suspend();
    else pauseMs = wait?.poll(pauseMs) ?? pauseMs;
    await sleep(clock, pauseMs, signal).catch(() => undefined);
  }

  async #tryToWin(signal: AbortSignal): Promise<Held | null> {
    const { clock, leases, today } = this.#parts;
    const { as: holder, office, ttlMs: durationMs, wait } = this.#candidacy;
    const timeoutMs = this.#renewDeadlineMs / 2;
    const lease = await leases.read(office, { timeoutMs, signal });
    this.#observer.saw(lease);
    this.#firstRenewedAt ??= lease?.renewedAt;
    this.#hasSeenRenewal ||= lease !== null && lease.renewedAt !== this.#firstRenewedAt;
    const isFree = this.#observer.leftMs === 0 || this.#isOurs(lease);
    if (!isFree) {
      wait?.taken();
      return (this.#refusedSince = null);
    }
    const now = Math.floor(today());
    const transitions = lease === null ? 0 : lease.transitions + 1;
    this.#claim = { holder, durationMs, acquiredAt: now, renewedAt: now, transitions };
    const [since, term] = [clock.now(), new TermControl(this.#parts)];
    // The signal does not end this wait, so that a Lease which was just won is also released.
    const written = await leases.write(office, lease, this.#claim, { timeoutMs });
    this.#refusedSince = null;
    if (written === null) {
      wait?.taken();
      return (this.#claim = null);
    }
    term.lastUntil(since + this.#renewDeadlineMs);
    // A process that was frozen reads its answer too late.
    return term.signal.aborted ? null : { lease: written, since, term };
  }

  async *#serve(won: Held, signal: AbortSignal): AsyncGenerator<HeldTerm, void, undefined> {
    const { term } = won;
    const end = (): void => term.end(signal.reason);
    signal.addEventListener('abort', end, { once: true });
    const kept = this.#keep(won);
    try {
      yield {
        revision: won.lease.revision,
        signal: term.signal,
        isOnRecord: () => this.#isOnRecord(),
      };
    } finally {
      signal.removeEventListener('abort', end);
      term.end(new Error('the leader resigned'));
      await kept;
    }
  }

  /** Renews the Lease, and ends the term before others can find it expired. */
  async #keep({ lease: first, since, term }: Held): Promise<void> {
    const { clock, onProblem } = this.#parts;
    const { signal } = term;
    let lease: Lease | null = first;
    let triedAt = since;
    while (lease !== null && !signal.aborted) {
      try {
        await sleep(clock, Math.max(0, triedAt + this.#retryMs - clock.now()), signal);
        triedAt = clock.now();
        lease = await this.#renew(lease, { timeoutMs: this.#renewDeadlineMs / 2, signal });
        term.lastUntil(triedAt + this.#renewDeadlineMs);
      } catch (error) {
        if (!isAborted(signal)) onProblem(error);
      }
    }
    term.end(new RecordLost('the lease was deleted or taken'));
  }

  /** @returns null if the Lease is no longer ours */
  async #renew(known: Lease, limit: Limit): Promise<Lease | null> {
    const { leases, today } = this.#parts;
    const { office } = this.#candidacy;
    // Others watch this date for changes, so it must change even if our clock was set back.
    const write = (over: Lease) =>
      leases.write(
        office,
        over,
        { ...over, renewedAt: Math.max(Math.floor(today()), over.renewedAt + 1) },
        limit,
      );
    const renewed = await write(known);
    if (renewed !== null) return renewed;
    // A label was added, or an earlier renewal took effect although its answer was lost.
    const current = await leases.read(office, limit);
    if (!this.#isOurs(current)) return null;
    const again = await write(current);
    if (again === null)
      throw new GossipError('ERR_STORE_FAILED', `the Lease ${office} keeps changing`);
    return again;
  }

  async #isOnRecord(): Promise<boolean> {
    const { office } = this.#candidacy;
    return this.#isOurs(await this.#parts.leases.read(office, { timeoutMs: CHECK_MS }));
  }

  /** Lets the next leader start at once. Failures do not matter, because the Lease expires anyway. */
  async #release(): Promise<void> {
    if (this.#claim === null) return;
    const { clock, leases } = this.#parts;
    const { office } = this.#candidacy;
    const endsAt = clock.now() + RELEASE_MS;
    const limit = (): Limit => ({ timeoutMs: Math.max(1, endsAt - clock.now()) });
    try {
      // A renewal that was under way may come between the read and the write.
      for (let tries = 0; tries < 2; tries += 1) {
        const lease = await leases.read(office, limit());
        if (!this.#isOurs(lease)) break;
        const vacant = { ...lease, holder: '', durationMs: 1_000 };
        if ((await leases.write(office, lease, vacant, limit())) !== null) break;
      }
      this.#claim = null;
    } catch {
      // The claim is kept, so this candidate need not wait for it to expire.
    }
  }

  #isOurs(lease: Lease | null): lease is Lease {
    const claim = this.#claim;
    if (lease === null || claim === null) return false;
    return (['holder', 'acquiredAt', 'transitions'] as const).every(
      (name) => lease[name] === claim[name],
    );
  }

  /** An API server that restarts refuses everybody for a moment. So a refusal of what used to work must last to count. */
  #reportOrThrow(error: unknown): void {
    const { clock, onProblem } = this.#parts;
    if (!(error instanceof GossipError)) throw error;
    if (error.code === 'ERR_STORE_REFUSED') {
      this.#refusedSince ??= clock.now();
      const hasLasted =
        clock.now() - this.#refusedSince >= Math.max(this.#candidacy.ttlMs, MIN_REFUSAL_MS);
      if (error.fields['wasAccepted'] !== true || hasLasted) throw error;
    } else this.#refusedSince = null;
    onProblem(error);
  }
}

interface Held {
  readonly lease: Lease;
  /** Clock time at which the request that won it was sent. */
  readonly since: number;
  readonly term: TermControl;
}

const JITTER = 1.2;
/** Keeps an unreachable server from delaying shutdown. */
const RELEASE_MS = 2_000;
/** As long as a call to etcd may take. */
const CHECK_MS = 3_000;
const MIN_REFUSAL_MS = 15_000;
