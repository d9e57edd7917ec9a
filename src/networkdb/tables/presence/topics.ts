import { StateError } from '../../../runtime/index.ts';
import { isCurrent } from '../../store/entry.ts';
import { checkName } from '../../store/names.ts';
import { keyspaceOf } from '../../store/keyspaces.ts';
import type { Notice } from '../../replica/watch/change.ts';
import type { ChangeSink } from '../../replica/watch/watch.ts';
import type { TopicParts } from './topic.ts';
import { Topic } from './topic.ts';

/*
 * The presence topics of one network. A service may name a topic per chat room and never close one, so
 * a `Topic` exists only while it is in use, and a handle holds only a name:
 *
 *   built from its table    when a handle is used, or when a process dies with entries in it
 *   dropped                 when it has no entries, readers or pending deletes
 *
 * The table holds everything else. One subscription serves all topics, and finds each change's topic by name.
 */

export const TABLE_PREFIX = 'presence:';
const DEFAULT_GRACE_MS = 10_000;

/** The grace periods of this many recently opened topics are remembered. */
const MAX_REMEMBERED = 1_024;

/** Finds, builds and drops the topics of one network. */
export class Topics implements ChangeSink {
  readonly #parts: TopicParts;
  readonly #network: string;
  /** By table name. */
  readonly #inUse = new Map<string, Topic>();
  /** Grace periods by table name, least recently opened first. */
  readonly #graces = new Map<string, number>();
  /**
   * The grace period for a topic that is not in `#graces`. It is the one that was last evicted from there, because a
   * service with that many topics probably uses one value for all.
   */
  #otherGraceMs = DEFAULT_GRACE_MS;
  #hasLeft = false;

  constructor(parts: TopicParts, network: string) {
    this.#parts = parts;
    this.#network = network;
  }

  /**
   * Notes that a topic is wanted.
   *
   * @returns a function that finds the topic and runs an action on it
   * @throws StateError `ERR_NAME_INVALID`, `ERR_ARGUMENT_INVALID`, `ERR_CLOSED`
   */
  open(name: string, wantedMs: number | undefined): <R>(action: (topic: Topic) => R) => R {
    const table = TABLE_PREFIX + name;
    checkName('table', table);
    this.#parts.state.life.assertOpen();
    const graceMs = this.#graces.get(table) ?? wantedMs ?? DEFAULT_GRACE_MS;
    if (graceMs !== (wantedMs ?? graceMs)) {
      const text = `the topic ${JSON.stringify(name)} has a graceMs of ${graceMs} here`;
      throw new StateError('ERR_ARGUMENT_INVALID', text, { graceMs: wantedMs });
    }
    this.#remember(table, graceMs);
    const keyspaces = [keyspaceOf(this.#network, 'owner')];
    if (!this.#hasLeft)
      this.#parts.state.watches.feeds.add(this, { keyspaces, table: null, prefix: '' });
    return (action) => {
      this.#assertOpen();
      const topic = this.#inUse.get(table) ?? this.#build(table, graceMs);
      try {
        return action(topic);
      } finally {
        topic.stopIfUnused();
      }
    };
  }

  offer(notice: Notice, { sequence }: { readonly sequence: number }): void {
    if (!('entry' in notice)) return;
    const { kind, entry } = notice;
    // If the topic is not in use, build it only for an entry that has vanished with its process, because the table no
    // longer shows that entry. Any other change can be read from the table later.
    const isLost = kind === 'delete' && entry.value.length > 0;
    let topic = this.#inUse.get(entry.table);
    if (topic === undefined) {
      if (!isLost || !entry.table.startsWith(TABLE_PREFIX)) return;
      topic = this.#build(entry.table, this.#graces.get(entry.table) ?? this.#otherGraceMs);
    }
    // A roster that was built after the entry vanished never had it. Add it, so that it can become `unknown`.
    if (isLost && sequence <= topic.builtAfter) topic.apply(entry);
    if (kind !== 'delete' && isCurrent(entry)) topic.apply(entry);
    else topic.refresh(entry.key);
    topic.stopIfUnused();
  }

  /** Called when this member leaves the network. */
  leave(): void {
    this.#hasLeft = true;
    this.end();
  }

  end(): void {
    this.#parts.state.watches.feeds.delete(this);
    for (const topic of this.#inUse.values()) topic.stop();
    this.#inUse.clear();
  }

  #assertOpen(): void {
    if (this.#hasLeft) {
      throw new StateError('ERR_NETWORK_NOT_JOINED', 'this node has left the network');
    }
    this.#parts.state.life.assertOpen();
  }

  #build(table: string, graceMs: number): Topic {
    const onUnused = (): void => void this.#inUse.delete(table);
    const topic = new Topic(this.#parts, { network: this.#network, table, graceMs, onUnused });
    this.#inUse.set(table, topic);
    return topic;
  }

  #remember(table: string, graceMs: number): void {
    this.#graces.delete(table);
    this.#graces.set(table, graceMs);
    for (const [oldest, oldestMs] of this.#graces) {
      if (this.#graces.size <= MAX_REMEMBERED) return;
      this.#graces.delete(oldest);
      this.#otherGraceMs = oldestMs;
    }
  }
}
