import type { FollowedMember } from '../../networkdb/index.ts';
import type { Clock, Timer } from '../../runtime/index.ts';

/*
 * A reader that fails open leaves out a silent instance only while another instance answers. It is not enough that the
 * others are no suspects: a reader that is cut off suspects them one by one, and would send all requests to the last.
 * So each silence is unconfirmed until a round of pings has decided it:
 *
 *   ping some instances that are not down ──▶ ping the silent one ── closed port, or another cluster ───▶ refused
 *                                                                └── no answer, but a witness gave one ──▶ unreachable
 *
 * When all instances are down, the unreachable ones are unconfirmed again. Nothing is sent while none is unconfirmed.
 */

/** What is known of an instance that is down. */
export type Verdict = 'unconfirmed' | 'unreachable' | 'refused';

/** What the rounds use of an instance. */
export interface Judged {
  /** Null for this node. */
  readonly followed: FollowedMember | null;
  /** Null unless it is down. Each silence is an object of its own, so that a late verdict misses the next. */
  readonly silence: { verdict: Verdict } | null;
}

const WITNESSES = 3;
/** While no instance answers, a round only looks for closed ports, at this many instances. */
const DIALS = 8;
const FIRST_PAUSE_MS = 250;
const MAX_PAUSE_MS = 4_000;

/** Decides the silences of one service. */
export class Silences {
  readonly #clock: Clock;
  readonly #instances: () => readonly Judged[];
  readonly #onVerdict: () => void;
  /** The silences whose pings are on their way. The next round does not wait for those, or it would delay its own verdicts. */
  readonly #pinged = {
    afterWitness: new Set<Judged['silence']>(),
    alone: new Set<Judged['silence']>(),
  };
  #timer: Timer | null = null;
  #isAsking = false;
  #pauseMs = 0;
  #rounds = 0;

  constructor(clock: Clock, instances: () => readonly Judged[], onVerdict: () => void) {
    this.#clock = clock;
    this.#instances = instances;
    this.#onVerdict = onVerdict;
  }

  /** Begins a round as soon as possible. Call this when an instance has come, gone, fallen silent or returned. */
  review(): void {
    this.#pauseMs = 0;
    if (!this.#isAsking) this.#planRound();
  }

  #planRound(): void {
    this.#timer?.cancel();
    const silences = this.#instances().map(({ silence }) => silence);
    for (const silence of silences.includes(null) ? [] : silences)
      if (silence?.verdict === 'unreachable') silence.verdict = 'unconfirmed';
    if (silences.some((silence) => silence?.verdict === 'unconfirmed'))
      this.#timer = this.#clock.schedule(this.#pauseMs, () => void this.#round());
  }

  async #round(): Promise<void> {
    this.#isAsking = true;
    this.#rounds += 1;
    this.#pauseMs = Math.min(MAX_PAUSE_MS, 2 * this.#pauseMs || FIRST_PAUSE_MS);
    const all = this.#instances().map(({ followed, silence }) => ({ followed, silence }));
    const unconfirmed = all.filter(({ silence }) => silence?.verdict === 'unconfirmed');
    const others = all.filter(({ silence }) => silence === null);

    const hasWitness = await anyAnswers(this.#inTurn(others, WITNESSES));
    const asked = hasWitness ? unconfirmed : this.#inTurn(unconfirmed, DIALS);
    for (const instance of asked) void this.#decide(instance, hasWitness);

    this.#isAsking = false;
    this.#planRound();
  }

  async #decide({ followed, silence }: Judged, hasWitness: boolean): Promise<void> {
    const pinged = this.#pinged[hasWitness ? 'afterWitness' : 'alone'];
    if (pinged.has(silence)) return;
    pinged.add(silence);
    const outcome = await followed?.ping();
    pinged.delete(silence);
    if (silence?.verdict !== 'unconfirmed' || outcome === 'answered') return;
    if (outcome !== 'refused' && !hasWitness) return;
    silence.verdict = outcome === 'refused' ? 'refused' : 'unreachable';
    this.#onVerdict();
  }

  /** Some of the instances, and others in the next round. */
  #inTurn(instances: readonly Judged[], count: number): Judged[] {
    const first = (this.#rounds * count) % instances.length;
    return [...instances.slice(first), ...instances.slice(0, first)].slice(0, count);
  }
}

/** Resolves at the first answer. This node needs no ping. */
function anyAnswers(instances: readonly Judged[]): Promise<boolean> {
  return new Promise((resolve) => {
    const pings = instances.map(async ({ followed }) => {
      if (((await followed?.ping()) ?? 'answered') === 'answered') resolve(true);
    });
    void Promise.all(pings).then(() => resolve(false));
  });
}
