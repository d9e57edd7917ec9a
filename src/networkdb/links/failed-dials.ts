import type { Uses } from '../replica/context.ts';

/*
 * Dials fail if a firewall blocks TCP, but also if the member has crashed or is cut off. Only a sign of life tells the
 * first from the others. So the member is pinged after each failed dial, and `WARN_NO_LINK` needs two signs that are far
 * apart, with no working link between them. One would not do, because the end of a partition gives one too.
 */

type Context = Uses<'clock' | 'localName' | 'membership' | 'warn'>;

const NO_LINK_MS = 15_000;
/** Between two failed dials that are further apart, a dial might have worked. So a probe's answer shows nothing there. */
const MAX_GAP_MS = 30_000;

/** A run of failed dials to one member. */
interface Run {
  readonly beganAt: number;
  failedAt: number;
  firstSignAt: number | null;
  /** One dial is reported for each of its lanes, but needs only one ping. */
  isPinging: boolean;
}

/** Warns of members that are alive, but to which no connection opens. */
export class FailedDials {
  readonly #state: Context;
  readonly #runs = new Map<string, Run>();

  constructor(state: Context) {
    this.#state = state;
  }

  /** @param heardAt - when anything last arrived on the member's link */
  note(member: string, heardAt: number): void {
    const { clock, localName, membership, warn } = this.#state;
    const { pings, probeTimeoutMs } = membership;
    const run = this.#runOf(member, heardAt);
    if (run.isPinging) return;
    const now = clock.now();
    const since = now - run.failedAt <= MAX_GAP_MS ? run.failedAt : now;
    run.failedAt = now;
    run.isPinging = true;
    pings.roundTrip(member, probeTimeoutMs, (isAnswered) => {
      run.isPinging = false;
      // A probe also goes by way of other members, so it reaches one to which all direct traffic is blocked.
      const signAt = isAnswered ? clock.now() : pings.probeAnsweredAt(member);
      if (signAt < since || this.#runs.get(member) !== run) return;
      run.firstSignAt ??= signAt;
      if (signAt - run.firstSignAt >= NO_LINK_MS) warn.noLink(localName, member);
    });
  }

  forget(member: string): void {
    this.#runs.delete(member);
  }

  #runOf(member: string, heardAt: number): Run {
    const known = this.#runs.get(member);
    if (known !== undefined && heardAt <= known.beganAt) return known;
    const now = this.#state.clock.now();
    const run: Run = { beganAt: now, failedAt: now, firstSignAt: null, isPinging: false };
    this.#runs.set(member, run);
    return run;
  }
}
