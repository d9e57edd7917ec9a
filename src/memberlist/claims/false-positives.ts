import { equalBytes } from '../../codec/index.ts';
import { randomFraction } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';
import { probeIntervalMs } from '../members/formulas.ts';
import type { MemberRecord } from '../members/member.ts';

type Context = Uses<'config' | 'ports'>;

/**
 * Keeps a live member on a bad path from being removed again and again. `claims.ts` applies these rules if
 * `suspicion.secondChance` is on:
 *
 * - A node accused at an incarnation that it already refuted repeats the refutation, to the accuser and
 *   by gossip, because the accuser missed it. Go ignores such an accusation as stale.
 * - An accuser that gets no confirmation repeats its accusation. Its own packets may be getting lost,
 *   and the suspect must learn of the suspicion before it is declared dead.
 * - Shortly before the timeout, each suspecting node sends the suspect a ping and the suspicion, because in a
 *   large cluster with many suspicions some nodes miss a refutation. A suspect that already refuted
 *   replies with its refutation. An ack restarts the minimum timeout, at most twice.
 * - A confirmation that arrives after the minimum timeout leaves time for such a ping.
 * - If a peer declares a member dead, we believe it only once we have suspected that member for half a probe timeout,
 *   and we ping the member meanwhile. A node that was cut off suspects everybody, and those suspicions can expire just
 *   after its return, before the refutations reach it. Go believes the peer at once.
 * - A member that refuted its own death gets three times the suspicion timeout, then six and nine times,
 *   for {@link FORGET_MS}. This applies only to the same process, identified by its start id. The
 *   memberlist wire cannot tell a refutation from a restart, so it always uses the normal timeout.
 *
 * Invariant: these rules never declare a member dead or alive. They only repeat or delay claims and extend
 * timeouts. Counts are freed along with their member records.
 *
 * @remarks Specific to this library. The Rapid paper shows memberlist endlessly removing and re-adding a member
 * that receives nothing for 20 s out of every 40, or loses 80% of its packets (ATC 2018, figures 9 and 10).
 */
export class FalsePositiveGuard {
  readonly #context: Context;
  readonly #falseDeaths = new WeakMap<MemberRecord, { count: number; at: number }>();
  #refutations = { count: 0, until: -Infinity };

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Rate-limits refutations sent directly to accusers. In a large cluster, a member that resumes after
   * a pause receives hundreds of accusations, and gossip reaches most of those accusers anyway.
   */
  mayRefuteDirectly(): boolean {
    const now = this.#context.ports.clock.now();
    if (now >= this.#refutations.until)
      this.#refutations = { count: 0, until: now + probeIntervalMs(this.#context.config) };
    this.#refutations.count += 1;
    return this.#refutations.count <= MAX_DIRECT_REFUTATIONS;
  }

  /**
   * How long before a suspicion can expire to ping the suspect, or null for no ping. The value is
   * random, between two and three probe timeouts, so that members do not all ping at once.
   */
  finalProbeMs(): number | null {
    const { config, ports } = this.#context;
    const { suspicion, probe } = config;
    if (!suspicion.secondChance || probe.intervalMs === false) return null;
    return (2 + randomFraction(ports.random)) * probe.timeoutMs;
  }

  /**
   * Called before a record takes an alive claim. If the same process had been declared dead, that counts as a false
   * death. A new process starts with a count of zero.
   */
  beforeAlive(record: MemberRecord, startId: Uint8Array): void {
    if (!equalBytes(record.startId, startId)) return void this.#falseDeaths.delete(record);
    if (record.state !== 'dead' || record.incarnation === 0 || startId.length === 0) return;
    const count = Math.min(this.#count(record) + 1, MAX_COUNT);
    this.#falseDeaths.set(record, { count, at: this.#context.ports.clock.now() });
  }

  /** The suspicion timeout multiplier for this member: 1, 3, 6 or 9. */
  timeoutMultiplier(record: MemberRecord): number {
    if (!this.#context.config.suspicion.secondChance) return 1;
    return Math.max(1, this.#count(record) * MULTIPLIER_STEP);
  }

  #count(record: MemberRecord): number {
    const known = this.#falseDeaths.get(record);
    if (known === undefined) return 0;
    return this.#context.ports.clock.now() - known.at < FORGET_MS ? known.count : 0;
  }
}

/** A false death is remembered for half an hour. */
const FORGET_MS = 1_800_000;
/**
 * What each false death adds to the multiplier of the suspicion timeout. It is large enough that a member is rarely
 * declared dead twice. With default timers, the minimum timeout becomes 12 s in a small cluster, 20 s with 50 members
 * and 27 s with 200. False deaths must be rare: a node that receives the refutation first does not count the death, and
 * will declare the next one for everyone.
 */
const MULTIPLIER_STEP = 3;
/** Caps the multiplier, so that a real crash is still detected within minutes. */
const MAX_COUNT = 3;
/** Maximum number of direct refutations per probe interval. */
const MAX_DIRECT_REFUTATIONS = 16;
