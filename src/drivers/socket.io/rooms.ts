import type { Clock } from '../../runtime/index.ts';

/*
 * With `route: 'watchers'`, each room is a topic of the channel, so a message travels only to servers that have
 * one of its rooms. One channel carries all rooms, which keeps a server's messages in order.
 *
 * A message goes to all servers if one of its rooms may exist where it is not listed:
 *
 * - The room looks like the id of a socket elsewhere. Sockets' own rooms are not listed, so connecting costs no
 *   message, and a socket can be reached as soon as it has an id.
 * - This server has just told other servers' sockets to join it.
 * - Its name does not fit into a topic.
 */

/** The rooms of one namespace, as topics. */
export class Rooms {
  readonly #nsp: string;
  readonly #clock: Clock;
  readonly #sockets: ReadonlyMap<string, unknown>;
  /** Rooms that other servers were told to join, and until when their lists may lag. The oldest is first. */
  readonly #joining = new Map<unknown, number>();
  /** Stands for the rooms that did not fit into `#joining`. */
  #anyJoiningUntil = -Infinity;

  /** @param sockets - the namespace's sockets on this server, by id */
  constructor(nsp: string, clock: Clock, sockets: ReadonlyMap<string, unknown>) {
    this.#nsp = nsp;
    this.#clock = clock;
    this.#sockets = sockets;
  }

  /** @param socket - the one that joins. @returns undefined if the room is not to be listed */
  topicOf(room: unknown, socket?: string): string | undefined {
    if (typeof room !== 'string' && typeof room !== 'number') return undefined;
    if (room === socket && SOCKET_ID.test(room)) return undefined;
    const topic = JSON.stringify([this.#nsp, room]);
    return topic.length > MAX_TOPIC_LENGTH ? undefined : topic;
  }

  /** The topics of a message for these rooms; undefined if it must go to all servers. */
  topicsFor(rooms: ReadonlySet<string>): string[] | undefined {
    const now = this.#clock.now();
    if (rooms.size === 0 || now < this.#anyJoiningUntil) return undefined;
    const topics: string[] = [];
    for (const room of rooms) {
      const topic = this.topicOf(room);
      if (topic === undefined || now < (this.#joining.get(room) ?? -Infinity)) return undefined;
      if (SOCKET_ID.test(room) && !this.#sockets.has(room)) return undefined;
      topics.push(topic);
    }
    return topics;
  }

  /** Notes that sockets of other servers are about to join rooms. */
  joining(rooms: readonly string[]): void {
    const now = this.#clock.now();
    for (const room of rooms) {
      this.#joining.delete(room);
      this.#joining.set(room, now + JOINING_MS);
    }
    for (const [room, until] of this.#joining) {
      if (until > now && this.#joining.size <= MAX_JOINING) break;
      this.#joining.delete(room);
      this.#anyJoiningUntil = until;
    }
  }
}

/** The form of the ids that socket.io makes. */
const SOCKET_ID = /^[\w-]{20}$/;
/** Characters. At three bytes each, they fit the channel's limit. */
const MAX_TOPIC_LENGTH = 340;
/** By then a message has arrived or is reported as lost, and the same holds for the changed list. */
const JOINING_MS = 20_000;
const MAX_JOINING = 10_000;
