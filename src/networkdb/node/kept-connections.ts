import type { Timer } from '../../runtime/index.ts';
import { hasLinks } from '../older/index.ts';
import { membersFor } from '../ownership/members-for.ts';
import type { Uses } from '../replica/context.ts';

/*
 * Implements `LocalNode.keepConnected`. When a process is killed, its host closes its connections. The members at their
 * other ends find its port closed (`memberlist/probe/broken-links.ts`), and gossip the suspicion.
 *
 * The watched process chooses its watchers, so it dials the same number in a cluster of any size. It ranks them by
 * rendezvous hashing, so each member watches about as many as it is watched by, and a deploy changes few connections.
 */

type Context = Uses<'attachments' | 'life' | 'localName' | 'nodes'>;

/** Enough that one watcher is likely to survive when several processes are killed together. */
const WATCHERS = 8;
/** Members come and go in bursts, and each choice ranks them all. */
const CHOOSE_AFTER_MS = 50;

/** Chooses the members to which this node keeps connections open. */
export class KeptConnections {
  readonly #state: Context;
  readonly #keepOpen: (members: readonly string[]) => void;
  readonly #requests = new Set<{ readonly network: string }>();
  #timer: Timer | null = null;

  constructor(state: Context, keepOpen: (members: readonly string[]) => void) {
    this.#state = state;
    this.#keepOpen = keepOpen;
  }

  /** See `LocalNode.keepConnected`. */
  keep(network: string): () => void {
    const request = { network };
    this.#requests.add(request);
    this.#chooseSoon();
    return () => {
      if (this.#requests.delete(request)) this.#chooseSoon();
    };
  }

  /** Call this when the members of a network have changed. */
  changed(): void {
    if (this.#requests.size > 0) this.#chooseSoon();
  }

  #chooseSoon(): void {
    this.#timer ??= this.#state.life.after(CHOOSE_AFTER_MS, () => {
      this.#timer = null;
      this.#keepOpen(this.#choose());
    });
  }

  #choose(): readonly string[] {
    const { attachments, life, localName } = this.#state;
    if (life.hasLeft) return [];
    const networks = new Set([...this.#requests].map(({ network }) => network));
    const peers = new Set([...networks].flatMap((network) => attachments.participants(network)));
    const able = [...peers].filter((name) => name !== localName && hasLinks(this.#state, name));
    return membersFor(localName, able, WATCHERS);
  }
}
