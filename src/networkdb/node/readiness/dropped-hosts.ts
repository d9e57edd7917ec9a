import { listed } from '../../../memberlist/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { Obstacle } from './obstacles.ts';
import { RESTART_MS } from './silent-holders.ts';

/*
 * A silent host that vanishes from the seeds has not answered. One answer of DNS may be short, and a registry drops a
 * host for its very silence. So the wait goes on for a bounded time, and ends with a warning. A host that DNS drops
 * within the time of its cache is exempt, because a pod that was deleted before this node's start looks like that.
 */

type Context = Uses<'clock' | 'membership' | 'options'>;

/** A member that stops takes itself off a registry within this time. */
const DEREGISTER_MS = 5_000;

/** The hosts that the seeds have dropped while this node waited for them. One instance serves one wait. */
export class DroppedHosts {
  readonly #state: Context;
  readonly #hosts = new Map<string, { readonly silentAt: number; droppedAt: number | null }>();

  constructor(state: Context) {
    this.#state = state;
  }

  /** What remains open if this node starts the network now. */
  get doubt(): string | undefined {
    const hosts = [...this.#hosts].filter(([, it]) => it.droppedAt !== null).map(([host]) => host);
    if (hosts.length === 0) return undefined;
    return `the seeds no longer list ${listed(hosts)}, which had not answered`;
  }

  /** @param silent - the listed hosts that this node waits for now */
  obstacle(silent: ReadonlySet<string>): Obstacle | null {
    const { clock, membership, options } = this.#state;
    const [now, kind] = [clock.now(), membership.readiness.seedKind()];
    const [usualMs, waitMs] =
      kind === 'registry' ? [DEREGISTER_MS, RESTART_MS] : [options.dnsCacheMs, options.dnsCacheMs];
    for (const host of silent)
      this.#hosts.set(host, { silentAt: this.#hosts.get(host)?.silentAt ?? now, droppedAt: null });
    const gone = [...this.#hosts].filter(([host]) => !silent.has(host));
    const seeds = gone.length === 0 ? silent : membership.readiness.seedHosts();
    let isWaiting = false;
    for (const [host, times] of gone) {
      times.droppedAt ??= now;
      if (kind === 'fixed' || seeds.has(host) || times.droppedAt - times.silentAt < usualMs)
        this.#hosts.delete(host);
      else isWaiting ||= now - times.droppedAt < waitMs;
    }
    const text = `${this.doubt}; it waits up to ${waitMs / 1_000} s more`;
    return isWaiting ? { cause: 'seeds', text, wayOut: 'no step is needed' } : null;
  }
}
