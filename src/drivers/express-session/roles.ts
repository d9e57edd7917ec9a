import type { Clock } from '../../runtime/index.ts';

/*
 * A network can have members that never open the store, called workers here. They hold its tables, but refuse questions
 * about sessions. Members do not announce their stores, so each learns the others' roles from the traffic that it sees.
 *
 * So a role can be wrong: a worker that was never asked counts as a replica, and a member that opens the store after a
 * refusal counts as a worker until it saves, asks or answers. If only workers hold a logout, no question finds it, and the
 * replicas that missed it serve the session until they have caught up.
 */

/** A member may open the store at any time, so its refusal spares it further questions only for this long. */
const REFUSAL_MS = 1_000;
/** Beyond this, the oldest name is forgotten. If that member still runs, its role is learnt again. */
const MAX_NAMES = 4_096;

/** Which other members have opened a store. */
export class Roles {
  readonly #clock: Clock;
  /** For a worker, the time of its latest refusal. */
  readonly #byName = new Map<string, 'store' | number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call this when a member has saved a session, or has asked or answered a question. */
  noteStore(member: string): void {
    this.#note(member, 'store');
  }

  /** A member with the store also refuses while it stops. It keeps its role, because it may restart under its name. */
  noteRefusal(member: string): void {
    if (!this.hasStore(member)) this.#note(member, this.#clock.now());
  }

  hasStore(member: string): boolean {
    return this.#byName.get(member) === 'store';
  }

  /** Whether a member has refused a question, and has never been seen to use the store. */
  isWorker(member: string): boolean {
    return typeof this.#byName.get(member) === 'number';
  }

  hasJustRefused(member: string): boolean {
    const role = this.#byName.get(member);
    return typeof role === 'number' && this.#clock.now() - role < REFUSAL_MS;
  }

  #note(member: string, role: 'store' | number): void {
    if (this.#byName.set(member, role).size <= MAX_NAMES) return;
    const [oldest = member] = this.#byName.keys();
    this.#byName.delete(oldest);
  }
}
