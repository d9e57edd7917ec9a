import type { Clock } from '../../runtime/index.ts';
import { WarningThrottle } from '../../runtime/index.ts';
import type { TableLimits } from '../config/config.ts';

/*
 * Warns the operator when a table limit is reached, at most once a minute per option. The warning
 * names the option and the consequence.
 */

/** The consequence of reaching each limit. Follows "… is reached:" in the message. */
const CONSEQUENCES: Readonly<Record<keyof TableLimits, string>> = {
  maxEntries: 'members with this limit reject new entries from peers',
  maxTombstones: 'deletions are forgotten early, so deleted entries may come back',
  maxNetworks: 'members with this limit see no peers on additional networks',
  maxNetworksPerNode: 'members with this limit do not see a node on further networks',
  maxNodes: 'entries from additional members are rejected',
  maxValueBytes: 'larger values from peers are rejected',
  maxQueuedEvents:
    'events are no longer sent again, and members that missed them wait for a bulk sync',
  maxEarlyEventsPerOwner: 'writes of a member that is not known yet wait for a bulk sync',
  maxEarlyEvents: 'writes of members that are not known yet wait for a bulk sync',
  maxWaitingBytes: 'large messages are dropped, and a later bulk sync brings their content',
  maxWaitingAnswers: 'some members get no answer to a bulk sync, and ask others',
};

/** Receives the message and fields of a limit warning. */
export type LimitReached = (message: string, fields: Readonly<Record<string, unknown>>) => void;

/** Reports limits that are reached. */
export class LimitWarnings {
  readonly #limits: TableLimits;
  readonly #throttle: WarningThrottle;
  readonly #listener: LimitReached;
  /** The limit that most recently refused an entry. */
  #refusing: keyof TableLimits | null = null;

  constructor(clock: Clock, limits: TableLimits, listener: LimitReached) {
    this.#limits = limits;
    this.#throttle = new WarningThrottle(clock);
    this.#listener = listener;
  }

  /** @param fields - context, such as the affected node or network */
  reached(name: keyof TableLimits, fields: Readonly<Record<string, unknown>> = {}): void {
    if (name === 'maxEntries' || name === 'maxTombstones' || name === 'maxValueBytes')
      this.#refusing = name;
    const option = `limits.${name}`;
    if (!this.#throttle.isDue('limit', option)) return;
    const limit = this.#limits[name];
    const message = `${option}: the limit of ${limit} is reached: ${CONSEQUENCES[name]}`;
    this.#listener(message, { option, limit, ...fields });
  }

  /** Warns that a repair cannot make the tables equal, because a limit refuses a member's entries. */
  diverged(node: string): void {
    if (this.#refusing === null || !this.#throttle.isDue('limit', 'diverged')) return;
    const option = `limits.${this.#refusing}`;
    const message = `${option}: tables will differ from those of ${node} until the limit is raised or entries are deleted`;
    this.#listener(message, { option, limit: this.#limits[this.#refusing], node });
  }
}
