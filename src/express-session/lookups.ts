import type { Network, Service } from '../networkdb/index.ts';
import { json } from '../networkdb/index.ts';
import type { Timer } from '../runtime/index.ts';
import { sample } from '../runtime/index.ts';

/*
 * Asks other members for a session. Writers wait for every member, so the local copy is normally the newest. But
 * they give up on a member that is frozen or cut off, and that member then gets requests before it has caught up.
 */

/** What a member holds of a session. */
export interface Copy {
  readonly text?: string;
  /** The entry's Lamport time. */
  readonly time?: number;
  /** The entry's deadline. Members of release 0.4 do not send it. */
  readonly expiresAt?: number | undefined;
  readonly isEnded?: boolean;
}

interface Answer extends Copy {
  readonly mayLag: boolean;
}

/** The process notes that it runs after each such share of a writer's wait, but not more often than `MIN_BEAT_MS`. */
const BEAT_SHARE = 0.25;
const MIN_BEAT_MS = 100;
/**
 * A process that has not noted this for such a share of a writer's wait may have been given up. The gap includes up to
 * one beat, so a stall of 0.9 waits always counts, and one below 0.65 waits never does, unless beats are at their minimum.
 */
const STALL_SHARE = 0.9;
/** Time that repairs get after a stall or a return. */
const CATCH_UP_MS = 10_000;
/** How many others a member asks for a session. */
export const MEMBERS_ASKED = 2;
const RETRY_MS = 50;

/** Both sides of the questions about one store's sessions. */
export class Lookups {
  readonly #network: Network;
  readonly #service: Service<string, Answer>;
  readonly #waitMs: number;
  #timer: Timer | null = null;
  #ranAt: number;
  #ranOnDate: number;
  #lagsUntil = -Infinity;

  constructor(network: Network, name: string, waitMs: number, copyOf: (key: string) => Copy) {
    this.#network = network;
    this.#waitMs = waitMs;
    this.#service = network.service(name, { request: json<string>(), reply: json<Answer>() });
    this.#service.serve((key) => ({ ...copyOf(key), mayLag: this.mayLag }));
    this.#ranAt = network.node.clock.now();
    this.#ranOnDate = network.node.clock.wallTime?.() ?? 0;
    this.#beat();
    network.node.onRejoin(() => (this.#lagsUntil = network.node.clock.now() + CATCH_UP_MS));
  }

  /** Whether this member may have missed a change. */
  get mayLag(): boolean {
    // After a freeze, a request can come before the timer.
    this.#noteRunning();
    return this.#ranAt < this.#lagsUntil || !this.#network.isSynced;
  }

  /** Collects copies until an up-to-date member has one, all have answered, or time is up. Never rejects. */
  ask(key: string): Promise<Copy[]> {
    const { node } = this.#network;
    const asked = sample(node.random, this.likelyMembers(), MEMBERS_ASKED);
    const endsAt = node.clock.now() + this.#waitMs;
    const copies: Copy[] = [];
    return new Promise((resolve) => {
      const answers = asked.map(async (member) => {
        const answer = await this.#askOne(member, key, endsAt);
        if (answer === null) return;
        copies.push(answer);
        if (answer.isEnded === true || (answer.text !== undefined && !answer.mayLag))
          resolve(copies);
      });
      void Promise.all(answers).then(() => resolve(copies));
    });
  }

  /** Asks all of some members. Never rejects. @returns those that would serve the session, and those that know nothing of it */
  async askEach(
    members: readonly string[],
    key: string,
    timeoutMs: number,
  ): Promise<Record<'holding' | 'lacking', string[]>> {
    const endsAt = this.#network.node.clock.now() + timeoutMs;
    const answers = await Promise.all(members.map((member) => this.#askOne(member, key, endsAt)));
    const holding = members.filter((_, at) => answers[at]?.text !== undefined);
    const lacking = members.filter(
      (name, at) => answers[at]?.isEnded === false && !holding.includes(name),
    );
    return { holding, lacking };
  }

  /**
   * The other members that are worth asking: not suspects, unless all are, and not joiners, which answer only once they
   * have fetched the tables. A member that may lag asks joiners too if there is nobody else, because they may have
   * become ready while it was away.
   */
  likelyMembers(): string[] {
    const network = this.#network;
    const others = network.peers().filter((name) => name !== network.node.name);
    const ready = others.filter((name) => !network.isJoining(name));
    const asked = ready.length === 0 && this.mayLag ? others : ready;
    const healthy = asked.filter((name) => !network.node.isSuspect(name));
    return healthy.length > 0 ? healthy : asked;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** A member that has counted this one as failed refuses it for a moment, so a lagging member tries again. */
  async #askOne(member: string, key: string, endsAt: number): Promise<Answer | null> {
    const { node } = this.#network;
    for (;;) {
      try {
        const timeoutMs = Math.max(1, Math.ceil(endsAt - node.clock.now()));
        return readAnswer(await this.#service.call(member, key, { timeoutMs }));
      } catch (error) {
        const { code, fields } = error as { code?: string; fields?: { reason?: unknown } };
        const mayPass = code === 'ERR_CALL_LOST' || fields?.reason === 'unreachable';
        if (!mayPass || !node.isOpen || node.clock.now() + RETRY_MS >= endsAt) return null;
      }
      await new Promise<void>((resolve) => node.clock.schedule(RETRY_MS, resolve));
    }
  }

  #beat(): void {
    this.#noteRunning();
    const beatMs = Math.max(MIN_BEAT_MS, BEAT_SHARE * this.#waitMs);
    this.#timer = this.#network.node.clock.schedule(beatMs, () => this.#beat());
  }

  /** The monotonic clock stands still while a machine is suspended. Only the date shows that. */
  #noteRunning(): void {
    const { clock } = this.#network.node;
    const [now, date] = [clock.now(), clock.wallTime?.() ?? 0];
    const awayMs = Math.max(now - this.#ranAt, date - this.#ranOnDate);
    if (awayMs > STALL_SHARE * this.#waitMs) this.#lagsUntil = now + CATCH_UP_MS;
    this.#ranAt = now;
    this.#ranOnDate = date;
  }
}

/** @throws TypeError if a member's answer is no object */
function readAnswer({
  text,
  time,
  expiresAt,
  isEnded,
  mayLag,
}: Record<keyof Answer, unknown> | Answer): Answer {
  const session = typeof text === 'string' && typeof time === 'number' ? { text, time } : {};
  const deadline = typeof expiresAt === 'number' ? { expiresAt } : {};
  return { ...session, ...deadline, isEnded: isEnded === true, mayLag: mayLag !== false };
}
