import type { Checker } from './checker.ts';
import type { ExpiringFact, Fact } from './facts.ts';
import { placeText, versionText } from './facts.ts';
import { compareVersions } from './version-order.ts';

/*
 * Tells when the entries of tables with `ttlMs` have spread. Each member expires them by its own date, so members
 * need not hold the same ones. But each must have stored what a running member wrote or still shows, if it has not
 * expired there. And none may still show a version that another member has deleted, replaced or extended.
 */

type Networks = ReadonlyMap<string, readonly string[]>;
type DateOf = (life: string) => number;

/** Follows the entries that expire. */
export class ExpiringChecker implements Checker {
  readonly name = 'expiring';
  /** The last version that each life stored, by place. */
  readonly #stored = new Map<string, Map<string, ExpiringFact>>();

  see(fact: Fact): void {
    if (fact.kind === 'start') this.#stored.set(fact.life, new Map());
    else if (fact.kind === 'end') this.#stored.delete(fact.life);
    else if (fact.kind === 'expiring') this.#stored.get(fact.life)?.set(idOf(fact), fact);
    else if (fact.kind === 'attachment' && fact.isOwn && fact.state === 'left') {
      const stored = this.#stored.get(fact.life);
      for (const [id, { network }] of stored ?? [])
        if (network === fact.network) stored?.delete(id);
    }
  }

  /**
   * Lists the changes that have not reached a member.
   *
   * @param networks - the networks that each running process has joined
   * @param dateOf - the date of a process, in milliseconds since 1970
   */
  problems(networks: Networks, dateOf: DateOf): string[] {
    return [...this.#missing(networks, dateOf), ...this.#outdated(networks, dateOf)];
  }

  #outdated(networks: Networks, dateOf: DateOf): string[] {
    const held = [...networks].flatMap(([life, joined]) =>
      [...(this.#stored.get(life) ?? [])].flatMap(([id, fact]): [string, ExpiringFact][] => {
        const rest = joined.includes(fact.network) ? fact.held() : 'nothing';
        if (rest === 'nothing') return [];
        // A write that has expired still ends older ones, as a delete does.
        const isExpired = rest === 'stub' || fact.deadline <= dateOf(fact.life);
        return [[id, isExpired ? { ...fact, isDeleted: true } : fact]];
      }),
    );
    const newest = new Map<string, ExpiringFact>();
    for (const [id, fact] of held) {
      const spreads = fact.isOwn || !fact.isDeleted;
      if (spreads && compareVersions(fact, newest.get(id) ?? fact) >= 0) newest.set(id, fact);
    }
    return held.flatMap(([id, fact]) => {
      const winner = newest.get(id) ?? fact;
      if (fact.isDeleted || compareVersions(winner, fact) <= 0) return [];
      return [
        `${placeText(fact)}: ${fact.life} has it ${versionText(fact)}, but it is ${versionText(winner)}`,
      ];
    });
  }

  #missing(networks: Networks, dateOf: DateOf): string[] {
    // An entry whose writer has ended still spreads from the members that show it. Many may, so each version is listed once.
    const versions = new Map<string, [string, ExpiringFact]>();
    for (const [life, stored] of this.#stored) {
      for (const [id, fact] of stored) {
        if (fact.deadline <= dateOf(life)) continue;
        if (fact.isOwn || fact.held() === 'all')
          versions.set(`${id} ${fact.time} ${fact.deadline}`, [id, fact]);
      }
    }
    const written = [...versions.values()];
    return [...networks].flatMap(([life, joined]) =>
      written.flatMap(([id, fact]) => {
        const isWanted = joined.includes(fact.network) && fact.deadline > dateOf(life);
        const hasIt = (this.#stored.get(life)?.get(id)?.time ?? -1) >= fact.time;
        if (!isWanted || hasIt) return [];
        return [`${placeText(fact)}: ${life} has not got it ${versionText(fact)}`];
      }),
    );
  }
}

function idOf({ network, table, key }: ExpiringFact): string {
  return JSON.stringify([network, table, key]);
}
