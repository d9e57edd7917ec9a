import type { Timer } from '../../runtime/index.ts';
import type { Uses } from '../replica/context.ts';

/*
 * While this node was away, other members may have worked on its keys and tasks. So it takes no new work until it has
 * fetched what they wrote. Either of two events shows that it was away, and they come in any order:
 *
 *   others say that they had counted it as failed    holds all work back
 *   ready members give it a majority that it lacked  holds back the work that needs this majority
 *
 * The fetch begins only when somebody asks for work, so a node without watches or tasks sends nothing.
 */

type Context = Uses<'attachments' | 'clock' | 'life' | 'logger' | 'nodes'>;

/** What catching up needs from the rest of the engine. */
export interface CatchUpPorts {
  /**
   * Fetches the entries that this node lacks from a network's members. Members that return during the fetch are asked
   * too.
   *
   * @param sources - the members that have run without this node
   */
  fetch(network: string, sources: readonly string[], done: () => void): void;
  /** Whether entries from a member have arrived after the clock time `since`. */
  hasProgressed(member: string, since: number): boolean;
  /** Whether any member has returned whose networks are still unknown, or whose entries are still hidden. */
  hasReturning(network: string): boolean;
}

interface Absence {
  /**
   * The lowest number of members that this node was in contact with during the absence. It is 0 if others counted this
   * node as failed.
   */
  contactCount: number;
  /**
   * The members that know what this node has missed, but that it does not list as active yet. The fetch waits until one
   * of them is active.
   */
  witnesses: readonly string[];
  /**
   * The members that have run without this node, one of which is asked for all lasting entries. They are the members
   * that reported the absence and those that they list, or else the member that came into contact last.
   */
  sources: readonly string[];
  notedAt: number;
  /** Whether a new sign of absence has been noted since the latest fetch ended. */
  needsFetch: boolean;
  /**
   * How often others have counted this node as failed again since the absence was noted. A fetch that began before such
   * a repeat lacks the writes made during it, so another fetch must follow.
   */
  repeatCount: number;
  /** Limits the wait. It is set when a watch or task first has to wait. */
  deadline?: Timer;
  recheck?: Timer;
  readonly waiting: (() => void)[];
}

/** The wait ends after this long without progress, so that a member that hangs cannot leave keys unowned for long. */
const STALL_MS = 2_000;

/**
 * The longest time for which work is held back. An absence is also forgotten if no work is requested within this time,
 * because the periodic repair then catches up instead.
 */
const LONGEST_MS = 10_000;

/** The wait is counted in steps, so that time in which this process was frozen does not use it up. */
const STEP_MS = 200;

const RECHECK_MS = 10;

/** The networks on which this node has yet to catch up. */
export class CatchUps {
  /** Called when a wait has ended. */
  onEnd: (network: string) => void = () => undefined;
  readonly #state: Context;
  readonly #ports: CatchUpPorts;
  readonly #absences = new Map<string, Absence>();

  constructor(state: Context, ports: CatchUpPorts) {
    this.#state = state;
    this.#ports = ports;
  }

  /**
   * Notes that other members had counted this node as failed.
   *
   * @param witnesses - the members that say so, and the members that they list
   */
  countedAsFailed(network: string, witnesses: readonly string[]): void {
    const isRepeat = this.#current(network)?.contactCount === 0;
    const absence = this.#note(network, 0, witnesses);
    if (isRepeat) absence.repeatCount += 1;
    absence.witnesses = witnesses.filter((name) => !this.#state.nodes.isActive(name));
    if (absence.deadline !== undefined) this.#limit(network, absence, LONGEST_MS);
  }

  /**
   * Notes that a ready member has come into contact.
   *
   * @param contactCount - how many members were in contact before, or null if that is not tracked
   */
  met(network: string, member: string, contactCount: number | null): void {
    if (contactCount !== null || this.#current(network)?.deadline !== undefined)
      this.#note(network, contactCount ?? Infinity, [member]);
  }

  /**
   * Whether work with this `majorityOf` (0 for none) must wait. If so, the node begins to catch up.
   *
   * @param done - called when the wait has ended, if the work must wait
   */
  holdsBack(network: string, majorityOf = 0, done?: () => void): boolean {
    const absence = this.#current(network);
    if (absence === undefined || 2 * absence.contactCount > majorityOf) return false;
    if (done !== undefined) absence.waiting.push(done);
    if (absence.deadline === undefined) {
      this.#limit(network, absence, LONGEST_MS);
      absence.recheck = this.#state.life.after(0, () => this.#proceed(network, absence));
    }
    return true;
  }

  /**
   * Forgets a network's absence, and releases the work that was waiting. It is called when the catch-up has finished or
   * timed out, and when this node leaves the network.
   */
  end(network: string): void {
    const absence = this.#absences.get(network);
    this.#absences.delete(network);
    if (absence?.deadline === undefined) return;
    absence.deadline.cancel();
    absence.recheck?.cancel();
    this.onEnd(network);
    for (const done of absence.waiting) done();
  }

  /** Ends all waits, because this node has left or stopped. */
  endAll(): void {
    for (const network of [...this.#absences.keys()]) this.end(network);
  }

  #current(network: string): Absence | undefined {
    const absence = this.#absences.get(network);
    if (absence === undefined || absence.deadline !== undefined) return absence;
    return this.#state.clock.now() - absence.notedAt < LONGEST_MS ? absence : undefined;
  }

  #note(network: string, contactCount: number, sources: readonly string[]): Absence {
    const fresh = { contactCount, repeatCount: 0, witnesses: [], waiting: [] };
    const news = { sources, notedAt: this.#state.clock.now(), needsFetch: true };
    const absence: Absence = Object.assign(this.#current(network) ?? fresh, news);
    absence.contactCount = Math.min(absence.contactCount, contactCount);
    this.#absences.set(network, absence);
    return absence;
  }

  #limit(network: string, absence: Absence, leftMs: number, stalledMs = 0): void {
    const { attachments, clock, life, logger } = this.#state;
    if (leftMs <= 0 || stalledMs >= STALL_MS) {
      logger.warn(
        { network },
        'tables: taking work again, although not all members have sent their writes',
      );
      return this.end(network);
    }
    const since = clock.now();
    const isSending = (member: string): boolean => this.#ports.hasProgressed(member, since);
    absence.deadline?.cancel();
    absence.deadline = life.after(STEP_MS, () => {
      const isStalled = !attachments.members(network).some(isSending);
      this.#limit(network, absence, leftMs - STEP_MS, isStalled ? stalledMs + STEP_MS : 0);
    });
  }

  #proceed(network: string, absence: Absence): void {
    const { life, nodes } = this.#state;
    if (this.#absences.get(network) !== absence || life.isClosed) return;
    const again = (): void => this.#proceed(network, absence);
    const { repeatCount, witnesses } = absence;
    const lacksWitness = witnesses.length > 0 && !witnesses.some((name) => nodes.isActive(name));
    if (absence.needsFetch && !lacksWitness) {
      this.#ports.fetch(network, absence.sources, () => {
        absence.needsFetch = absence.repeatCount > repeatCount;
        again();
      });
    } else if (lacksWitness || this.#ports.hasReturning(network))
      absence.recheck = life.after(RECHECK_MS, again);
    else this.end(network);
  }
}
