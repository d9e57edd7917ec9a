import type { TableWarnings } from '../../warnings.ts';

/** A channel or table that is watched. */
export interface WatchTarget {
  readonly kind: 'channel' | 'table';
  readonly network: string;
  readonly name: string;
}

/** A bundler may compile one file twice, so the third version is the first suspicious one. */
const SUSPICIOUS_VERSIONS = 3;

/**
 * Notices listeners that a hot reload has left running.
 *
 * A reloaded module calls `joinCluster()` again and subscribes again, while the node and the old listener live on. So the
 * node warns, once, if one channel or table has watches without a signal that followed calls by several versions of one
 * file. A route that subscribes for each client calls from the same version each time.
 */
export class ReloadLeaks {
  readonly #warn: TableWarnings;
  /** For each target and file, the versions that have watches. They are forgotten as soon as one watch is closed. */
  readonly #open = new Map<string, Set<string>>();
  #caller: { readonly file: string; readonly version: string } | null = null;
  #hasWarned = false;

  constructor(warn: TableWarnings) {
    this.#warn = warn;
  }

  /** Says that `joinCluster()` has been called. */
  calledBy(file: string, version: string): void {
    this.#caller = { file, version };
  }

  /** Notes a new watch, and follows its feed to its end. */
  opened(target: WatchTarget, feed: { onEnd: () => void }, signal: AbortSignal | undefined): void {
    if (signal !== undefined || this.#caller === null || this.#hasWarned) return;
    const key = JSON.stringify([target.kind, target.network, target.name, this.#caller.file]);
    const versions = this.#open.get(key) ?? new Set();
    this.#open.set(key, versions.add(this.#caller.version));
    const { onEnd } = feed;
    feed.onEnd = () => {
      onEnd();
      this.#open.delete(key);
    };
    if (versions.size < SUSPICIOUS_VERSIONS) return;
    this.#hasWarned = true;
    this.#warn.subscribersGrow(target);
  }
}
