import type { TableWarnings } from '../../warnings.ts';

/** A channel or table that is watched. */
export interface WatchTarget {
  readonly kind: 'channel' | 'table';
  readonly network: string;
  readonly name: string;
}

/**
 * The node warns once this many versions of a file have subscribed. Two prove nothing, because a bundler may compile
 * one file twice.
 */
const SUSPICIOUS_VERSIONS = 3;

/**
 * Notices listeners that a hot reload has left running.
 *
 * A reloaded module calls `joinCluster()` again and subscribes again, while the node and the old listener live on. So
 * each watch without a signal is attributed to the file that last called `joinCluster()`, and to the version of that
 * file's source. The node warns, once, if one channel or table has open watches from several versions of one file. A
 * request handler that subscribes for each client raises no warning, because its version is always the same.
 */
export class ReloadLeaks {
  readonly #warn: TableWarnings;
  /**
   * For each target and file, the versions of the file that have opened watches. As soon as one of those watches is
   * closed, the whole set is forgotten.
   */
  readonly #open = new Map<string, Set<string>>();
  #caller: { readonly file: string; readonly version: string } | null = null;
  #hasWarned = false;

  constructor(warn: TableWarnings) {
    this.#warn = warn;
  }

  /** Records which version of which file has just called `joinCluster()`. */
  calledBy(file: string, version: string): void {
    this.#caller = { file, version };
  }

  /** Records a new watch, and warns if it looks like a leak. Wraps `feed.onEnd` to learn when the watch is closed. */
  opened(target: WatchTarget, feed: { onEnd: () => void }, signal: AbortSignal | undefined): void {
    if (signal !== undefined || this.#caller === null || this.#hasWarned) return;
    const key = JSON.stringify([target.kind, target.network, target.name, this.#caller.file]);
    const versions = this.#open.getOrInsertComputed(key, () => new Set());
    versions.add(this.#caller.version);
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
