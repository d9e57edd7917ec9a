import type { Checker } from './checker.ts';
import { CheckError } from './checker.ts';
import type { Fact, MemberFact, StartFact } from './facts.ts';
import { factText } from './facts.ts';

/*
 * Checks SWIM's rules on every change to every member record:
 *
 *   alive      replaces any state with a lower incarnation, or a gone node at another endpoint
 *   suspect    replaces alive with the same or a lower incarnation
 *   dead, left replace alive and suspect with the same or a lower incarnation
 *
 * No record may hold an incarnation or a leave that the node never announced. A restarted process
 * begins with a low incarnation while peers may still hold its predecessor's, so the limit is the
 * highest incarnation across all lives of the name.
 *
 * `problems` checks convergence: every running process sees exactly the running processes as alive.
 */

/** Whether a running, unwatched process listens at the endpoint. */
export type IsGuest = (endpoint: string) => boolean;

/** Checks the member records. */
export class MembershipChecker implements Checker {
  readonly name = 'membership';
  readonly #running = new Map<string, StartFact>();
  /** By life and node. */
  readonly #views = new Map<string, Map<string, MemberFact>>();
  /** The highest incarnation issued under each watched name. */
  readonly #issued = new Map<string, number>();
  /** The highest incarnation at which a process of the name has left. */
  readonly #left = new Map<string, number>();
  /** Names used by unwatched processes, whose incarnations are unknown. */
  readonly #guests = new Set<string>();

  see(fact: Fact): void {
    if (fact.kind === 'start') {
      this.#running.set(fact.life, fact);
      if (!this.#views.has(fact.life)) this.#views.set(fact.life, new Map());
    } else if (fact.kind === 'end') {
      this.#running.delete(fact.life);
      this.#views.delete(fact.life);
    } else if (fact.kind === 'memberForgotten') {
      this.#views.get(fact.life)?.delete(fact.node);
    } else if (fact.kind === 'member') {
      const view = this.#views.getOrInsertComputed(fact.life, () => new Map());
      const held = view.get(fact.node);
      if (fact.isOwn) this.#checkOwn(fact, held);
      else this.#checkClaim(fact, held);
      view.set(fact.node, fact);
    }
  }

  /** Marks a name as used by an unwatched process. */
  addGuest(guest: string): void {
    this.#guests.add(guest);
  }

  /** Returns the unwatched members that some node considers alive or suspect. */
  guests(isGuest: IsGuest): ReadonlySet<string> {
    const watched = new Set([...this.#running.values()].map(({ name }) => name));
    const names = new Set<string>();
    for (const view of this.#views.values()) {
      for (const { node, state, endpoint } of view.values()) {
        if (state === 'dead' || state === 'left' || watched.has(node)) continue;
        if (isGuest(endpoint)) names.add(node);
      }
    }
    return names;
  }

  /**
   * Lists the membership disagreements between running processes; empty once they have converged.
   *
   * @param isGuest - identifies unwatched members, which are allowed but not checked
   */
  problems(isGuest: IsGuest = () => false): string[] {
    const problems: string[] = [];
    const running = new Map([...this.#running.values()].map((start) => [start.name, start]));
    for (const { life, name } of this.#running.values()) {
      const view = this.#views.get(life);
      for (const other of running.values()) {
        const held = view?.get(other.name);
        if (other.name !== name && (held?.state !== 'alive' || held.endpoint !== other.endpoint)) {
          const text = held === undefined ? 'does not know' : `holds ${held.state}`;
          problems.push(`${life} ${text} ${other.life}, which runs at ${other.endpoint}`);
        }
      }
      for (const { node, state, endpoint } of view?.values() ?? []) {
        if (running.has(node) || state === 'dead' || state === 'left') continue;
        if (isGuest(endpoint)) continue;
        problems.push(`${life} holds ${state} ${node}, which is not running`);
      }
    }
    return problems;
  }

  #checkOwn(fact: MemberFact, held: MemberFact | undefined): void {
    const { node, state, incarnation } = fact;
    if (state !== 'alive' && state !== 'left') {
      this.#fail(fact, 'a node never accepts an accusation against itself');
    }
    const isHigher = held === undefined || incarnation > held.incarnation;
    const isSame = held !== undefined && incarnation === held.incarnation;
    if (!isHigher && !(isSame && held.state === 'alive')) {
      this.#fail(fact, 'a process never lowers or repeats its incarnation', held);
    }
    this.#issued.set(node, Math.max(incarnation, this.#issued.get(node) ?? 0));
    if (state === 'left') this.#left.set(node, Math.max(incarnation, this.#left.get(node) ?? 0));
  }

  #checkClaim(fact: MemberFact, held: MemberFact | undefined): void {
    const { node, state, incarnation } = fact;
    const issued = this.#guests.has(node) ? undefined : this.#issued.get(node);
    if (issued !== undefined && incarnation > issued) {
      this.#fail(fact, `only ${node} raises its incarnation, and it has issued up to ${issued}`);
    }
    // A member that hears of a leave from the tables layer alone records it with the last incarnation that it knows.
    if (issued !== undefined && state === 'left' && incarnation > (this.#left.get(node) ?? -1)) {
      this.#fail(fact, `${node} has not left with incarnation ${incarnation} or later`);
    }
    if (held === undefined) {
      if (state !== 'alive') this.#fail(fact, 'only alive claims are accepted for an unknown node');
      return;
    }
    const isGone = held.state === 'dead' || held.state === 'left';
    if (fact.endpoint !== held.endpoint) {
      if (state !== 'alive' || !isGone) {
        this.#fail(fact, 'a name moves to another endpoint only once it is gone', held);
      }
      return;
    }
    if (isGone && state !== 'alive') this.#fail(fact, 'only alive replaces dead or left', held);
    if (state === 'alive' && incarnation <= held.incarnation) {
      this.#fail(fact, 'alive needs a higher incarnation than the record it replaces', held);
    }
    if (incarnation < held.incarnation) this.#fail(fact, 'incarnations only rise', held);
    if (state === 'suspect' && held.state === 'suspect') {
      this.#fail(fact, 'a suspect is not suspected again', held);
    }
  }

  #fail(fact: MemberFact, expected: string, held?: MemberFact): never {
    const before = held === undefined ? '' : `, before ${held.state} ${held.incarnation}`;
    throw new CheckError({ checker: this.name, expected, found: factText(fact).trim() + before });
  }
}
