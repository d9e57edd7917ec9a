import type { Entry, Event, EntryRef } from '../history/events.ts';
import type { History } from '../history/history.ts';

/** A write that a member is known to have held: it made it, or read it. */
export interface Version extends EntryRef {
  /** The value that was written or, for a delete, removed. */
  readonly value: string;
  /** The Lamport time of that value. */
  readonly time: number;
  readonly isDeleted: boolean;
}

/** The version that a write or a change of a lasting table shows, given the one before. */
export function versionOf(event: Event<'wrote' | 'saw'>, last?: Version): Version | undefined {
  const { network, table, key } = event;
  const entry = event.kind === 'wrote' ? event.after : event.entry;
  const about = entry ?? (event.kind === 'wrote' ? event.before : last);
  if (about === null || about === undefined) return undefined;
  return { network, table, key, value: about.value, time: about.time, isDeleted: entry === null };
}

/**
 * Whether a reader that got `entry` holds a version or a write that beats it. A missing entry counts if a delete was
 * made by then that the version does not follow.
 */
export function holds(
  history: History,
  read: { readonly n: number },
  entry: Entry | undefined,
  version: Version,
): boolean {
  const { value, time, isDeleted } = version;
  if (entry !== undefined) {
    return entry.time > time || (entry.time === time && !(isDeleted && entry.value === value));
  }
  if (isDeleted) return true;
  const writes = history.writesTo(version);
  const write = writes.find((each) => each.value === value && each.time === time);
  const isBefore = (other: Event): boolean =>
    write !== undefined && other.n < write.n && history.stayOf(other) === history.stayOf(write);
  return writes.some((each) => each.value === null && each.n < read.n && !isBefore(each));
}

const indexes = new WeakMap<readonly Entry[], ReadonlyMap<string, Entry>>();

/** The entry that a read found. */
export function entryIn(
  read: Pick<Event<'read'>, 'tables'>,
  { table, key }: EntryRef,
): Entry | undefined {
  const entries = read.tables[table];
  if (entries === undefined) return undefined;
  if (!indexes.has(entries)) indexes.set(entries, new Map(entries.map((one) => [one.key, one])));
  return indexes.get(entries)?.get(key);
}

export function versionText({ value, time, isDeleted }: Version): string {
  return `${isDeleted ? 'the delete of ' : ''}'${value}' (time ${time})`;
}

export function entryText(entry: Entry | null | undefined): string {
  return entry ? `'${entry.value}' of ${entry.owner} (time ${entry.time})` : 'nothing';
}
