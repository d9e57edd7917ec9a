import { listed } from '../../../memberlist/index.ts';
import { NODE_RETENTION_MS } from '../../config.ts';
import type { Uses } from '../../replica/context.ts';
import type { FailedHolder } from '../../replica/peers/failure-reports.ts';

/*
 * A failed member may only be cut off or frozen. If it held lasting entries of a network, a member that started that
 * network anew would write its defaults over them. So nobody starts it until that member has returned, is known to have
 * ended, has been forgotten, or has been taken off the seeds. A holder with a tables file still has the entries when its
 * process has ended or its host has gone, so it then gets the time for a restart. Seeds can drop a host for its very
 * silence, as DNS does with a pod that fails its probe, so a running node ignores that in a failure's first two minutes.
 * A holder that has stopped and reached no heir counts as one that has ended.
 *
 * A holder that has ended behind a partition may have handed its entries to any member there. So the members that have
 * failed with it get that time too, for their return.
 */

type Context = Uses<'clock' | 'life' | 'membership' | 'replica'>;

const MAX_PROBES = 64;
const RESTART_MS = 120_000;

/** Finds the failed members that may still run with a network's lasting entries. One probe serves all networks. */
export class SilentHolders {
  readonly #state: Context;
  readonly #onEnded: () => void;
  /** By the `failure` of a holder. */
  readonly #probing = new Set<object>();
  readonly #ended = new WeakSet<object>();
  /** When the time for a restart began. */
  readonly #goneAt = new WeakMap<object, number>();
  /** Until when a probe that may save a warning is awaited. */
  readonly #checkedUntil = new WeakMap<object, number>();
  /** When a join with a tables file first waited for it. */
  readonly #awaitedAt = new WeakMap<object, number>();

  constructor(state: Context, onEnded: () => void) {
    this.#state = state;
    this.#onEnded = onEnded;
  }

  /**
   * @param isServing - whether this node is ready on some network. If not, it may replace a pod that has crashed, and
   * goes by its seeds
   */
  of(network: string, isServing: boolean): FailedHolder[] {
    const holders = this.#withHeirs(network, (it) => this.#mayRestart(it));
    return holders.filter((it) => this.#mayReturn(it) || (isServing && this.#hasJustFailed(it)));
  }

  /** Those of `of()` that are not known to have ended. */
  running(network: string, isServing: boolean): FailedHolder[] {
    return this.of(network, isServing).filter((it) => !this.#hasEnded(it));
  }

  /**
   * The holders that may have newer entries than this node's tables file. With a file, the survivor of two machines must
   * come back, so each holder gets only the time for a restart, once for all networks.
   */
  besideFile(network: string): { readonly awaited: FailedHolder[]; readonly doubt?: string } {
    const { clock, replica } = this.#state;
    const running = replica.failureReports.holders(network).filter((it) => !this.#isGone(it));
    const awaited = running.filter(({ failure }) => {
      if (!this.#awaitedAt.has(failure)) this.#awaitedAt.set(failure, clock.now());
      return clock.now() - (this.#awaitedAt.get(failure) as number) < RESTART_MS;
    });
    return running.length === 0 ? { awaited } : { awaited, doubt: mayStillRun(running) };
  }

  /** What remains open if this node starts a network now, because it has given up on a holder. */
  doubtOf(network: string): string | undefined {
    const holders = this.#withHeirs(network, () => true);
    const crashed = holders.filter((it) => it.saves && this.#hasEnded(it));
    if (crashed.length > 0)
      return `a member that has ended (${namesOf(crashed)}) has its lasting entries in a tables file`;
    const silent = holders.filter((it) => !this.#hasEnded(it));
    return silent.length === 0 ? undefined : mayStillRun(silent);
  }

  /** Names the failed holders of a network whose ports are closed, if there are any. */
  lossOf(network: string): string | undefined {
    const holders = this.#state.replica.failureReports.holders(network);
    const ended = holders.filter((it) => this.#hasEnded(it));
    if (ended.length === 0) return undefined;
    return `a member that held its lasting entries has ended without handing them over (${namesOf(ended)})`;
  }

  /** Call periodically, so that a join that begins much later waits too. */
  review(): void {
    this.probe(
      this.#state.replica.failureReports.expiringHolders().filter((it) => this.#mayReturn(it)),
    );
  }

  /** Whether a network's failed holders may yet turn out to have crashed. Each failure gets one probe timeout for that. */
  areBeingChecked(network: string): boolean {
    const { clock, life, membership, replica } = this.#state;
    const holders = replica.failureReports.holders(network);
    const fresh = holders.filter(({ failure }) => !this.#checkedUntil.has(failure));
    for (const { failure } of fresh)
      this.#checkedUntil.set(failure, clock.now() + membership.probeTimeoutMs);
    if (fresh.length > 0) life.after(membership.probeTimeoutMs, this.#onEnded);
    this.probe(fresh);
    return holders.some(({ failure }) => clock.now() < (this.#checkedUntil.get(failure) ?? 0));
  }

  /** Finds out whether their ports are closed. Call it for as long as a join waits for them. */
  probe(holders: readonly FailedHolder[]): void {
    const { clock, membership, replica } = this.#state;
    for (const holder of holders) {
      const { failure } = holder;
      replica.failureReports.retain(holder.name);
      if (this.#isGone(holder) && !this.#goneAt.has(failure))
        this.#goneAt.set(failure, clock.now());
      if (this.#hasEnded(holder) || this.#probing.has(failure)) continue;
      if (this.#probing.size >= MAX_PROBES) continue;
      this.#probing.add(failure);
      membership.readiness.checkPort(holder, (isClosed) => {
        this.#probing.delete(failure);
        if (!isClosed) return;
        this.#ended.add(failure);
        this.#goneAt.set(failure, clock.now());
        this.#onEnded();
      });
    }
  }

  /** A network's failed holders, and the running members to which those that count as ended may have handed it. */
  #withHeirs(network: string, counts: (ended: FailedHolder) => boolean): FailedHolder[] {
    const { failureReports } = this.#state.replica;
    const holders = failureReports.holders(network);
    // One that has stopped or been replaced was within reach until then.
    const ended = holders.filter((it) => this.#ended.has(it.failure) && counts(it));
    const isOther = (other: FailedHolder): boolean =>
      !this.#hasEnded(other) && !holders.some((it) => it.name === other.name);
    return [
      ...holders,
      ...(ended.length > 0 ? failureReports.failedWith(ended) : []).filter(isOther),
    ];
  }

  #mayReturn(holder: FailedHolder): boolean {
    return !this.#isGone(holder) || (holder.saves && this.#mayRestart(holder));
  }

  #hasJustFailed(holder: FailedHolder): boolean {
    const ageMs = NODE_RETENTION_MS - this.#state.replica.countdown.leftMs(holder.expiresAt);
    return !this.#hasEnded(holder) && ageMs < RESTART_MS;
  }

  #hasEnded({ failure, hasEnded }: FailedHolder): boolean {
    return hasEnded || this.#ended.has(failure);
  }

  #isGone(holder: FailedHolder): boolean {
    return this.#hasEnded(holder) || this.#state.membership.readiness.isDelisted(holder.address);
  }

  #mayRestart({ failure }: FailedHolder): boolean {
    return this.#state.clock.now() - (this.#goneAt.get(failure) ?? Infinity) < RESTART_MS;
  }
}

function namesOf(holders: readonly FailedHolder[]): string {
  return listed(holders.map(({ name }) => name));
}

function mayStillRun(holders: readonly FailedHolder[]): string {
  return `a failed member that held its lasting entries may still run (${namesOf(holders)})`;
}

/** Why a member waits for these holders, and how the operator ends the wait. */
export function silentHolderWait(holders: readonly FailedHolder[]): {
  text: string;
  wayOut: string;
} {
  const names = holders.map(({ name }) => name);
  const forget = `run networkdb forget ${names.length > 1 ? 'for each of ' : ''}${listed(names)}`;
  if (holders.every(({ hasEnded }) => hasEnded)) {
    const text = `a member that has ended (${listed(names)}) has its lasting entries in its tables file; it waits ${RESTART_MS / 1_000} s for a restart`;
    return { text, wayOut: `start that member, or ${forget}` };
  }
  const text = `${mayStillRun(holders)}; it waits until that member returns or its port is closed, and ${RESTART_MS / 1_000} s more if it has a tables file`;
  const wayOut = `if it is gone for good, ${forget}, or take it off the seeds`;
  return { text, wayOut };
}
