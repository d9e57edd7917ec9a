import type { KeeperState, SavedCopy } from '../../codec/index.ts';

/*
 * The state of this node's copy of a network's lasting entries. `copies/` decides when a change is due, and only
 * `nextCopy()` says what it leads to. A change that has no arrow from a state leaves that state as it is.
 *
 *   a member                                        a keeper
 *
 *   joining ◀────────────── join ────────────────── any
 *    │ ▲ ╰ copied, wiped: only `worth` changes
 *    │ ╰─── doubted ──╮                             fetching ◀── asked, wake ── dormant
 *  ready              │                              │    ▲ refused
 *    ▼                │                       copied ▼    │
 *   ready ────────────┤                             old ──┤ ◀─── wake ───────── dormant
 *    │  ▲ ready       │               copied, ready  │ ▲  │
 *    ▼  │             │                              ▼ │  │ away, doubted
 *   rejoining ────────╯                             live ◀── witnessed ──▶ unwitnessed
 *    (by away)
 *
 *   any member ──────────── keep ─────────────────▶ the keeper whose copy is worth as much
 *   any ─── leave ──▶ dormant ─── join ──▶ joining
 */

/** What a joining member has. Only `old` and `current` are known to be whole. */
export type Worth =
  | 'none'
  /** Some of the entries that a stopping holder was handing over. */
  | 'part'
  /** The copy of its tables file. `oldFile`: others may have changed the entries since. */
  | 'file'
  | 'oldFile'
  /** A copy that another holder has given it, or that it has kept. `old`: others may have changed the entries since. */
  | 'old'
  | 'current';

/** How a member has come by its copy. */
interface MemberOrigin {
  /** Set if it was a keeper with a current copy until its join. */
  readonly keptAs?: 'live' | 'unwitnessed';
  /** Set if it has become ready with its tables file, and without a ready holder's tables. */
  readonly isFromFileAlone?: true;
}

/** How a keeper has come by its copy. */
export type KeeperOrigin =
  | { readonly kind: 'leave' | 'file' | 'spare' | 'restore' }
  | {
      readonly kind: 'asked';
      readonly by: string;
      readonly isLast: boolean;
      readonly bytes: number;
    };

/** What the tables file said of its copy (`file-marks.ts`). The others are told until the copy is ready. */
type Mark = SavedCopy | undefined;

type MemberCopy = { readonly origin: MemberOrigin } & (
  | { readonly name: 'joining'; readonly worth: Worth; readonly mark: Mark }
  | { readonly name: 'ready'; readonly since: number }
  /** Another process has this node's name, or this node has started the network and then met an older cluster. */
  | { readonly name: 'rejoining' }
);

/** The names are those that a keeper announces. */
type KeeperCopy = { readonly origin: KeeperOrigin } & (
  | {
      readonly name: 'fetching';
      readonly isSaved: boolean;
      readonly mark: Mark;
      readonly wasLive: boolean;
    }
  | { readonly name: 'old'; readonly mark: Mark; readonly wasLive: boolean }
  | { readonly name: 'live' | 'unwitnessed'; readonly since: number }
);

/** The state of a copy. A `dormant` one is of a network that this node does not hold. */
export type CopyState =
  | { readonly name: 'dormant'; readonly isSaved: boolean; readonly mark: Mark }
  | MemberCopy
  | KeeperCopy;

/** The state of a network of which nothing speaks against the entries that are here, if there are any. */
export const DORMANT: CopyState = { name: 'dormant', isSaved: true, mark: undefined };

/** What can happen to a copy. */
export type CopyChange =
  /** The tables file is being read, or has been. `isSaved`: it has a whole copy. */
  | { readonly name: 'read'; readonly isSaved: boolean }
  /** The program joins. `here`: what entries it finds. Those of a `spare` copy were forgotten, and kept for others. */
  | {
      readonly name: 'join';
      readonly mark: Mark;
      readonly here: 'none' | 'spare' | 'some';
      readonly hasFile: boolean;
    }
  /** The program leaves, and this node stays as a keeper. */
  | { readonly name: 'keep'; readonly mark: Mark; readonly at: number }
  /** A dormant network gets a keeper: one that has to fetch it, or one of the entries that are here. */
  | { readonly name: 'asked' | 'wake'; readonly mark: Mark; readonly origin: KeeperOrigin }
  /** This node holds the network no more. */
  | { readonly name: 'leave' }
  /** A whole copy has arrived. `isOld`: others may have changed the entries since. */
  | { readonly name: 'copied'; readonly isOld: boolean; readonly at: number }
  /** Nothing is left to wait for. `isAlone`: no ready holder has sent its tables. */
  | {
      readonly name: 'ready';
      readonly at: number;
      readonly isAlone?: boolean;
      readonly as?: 'unwitnessed' | 'live';
    }
  /** Whether anybody can tell that this node was not cut off when it lost its last holder. */
  | { readonly name: 'witnessed'; readonly isWitnessed: boolean }
  /** The copy may have missed writes, was `doubted` because of an old file's entries, or has `refused` a write. */
  | { readonly name: 'away' | 'doubted' | 'refused' }
  /** The entries are gone: those of a dormant copy, or those that a joining member had come with. */
  | { readonly name: 'wiped' };

/** Returns the state after a change. */
export function nextCopy(copy: CopyState, change: CopyChange): CopyState {
  if (change.name === 'leave')
    return { name: 'dormant', isSaved: !lacksCopy(copy), mark: markOf(copy) };
  if (change.name === 'join') return joining(copy, change);
  if (copy.name !== 'dormant')
    return isKeeper(copy) ? nextOfKeeper(copy, change) : nextOfMember(copy, change);
  if (change.name === 'read') return { ...copy, isSaved: change.isSaved };
  if (change.name === 'wiped') return DORMANT;
  if (change.name !== 'asked' && change.name !== 'wake') return copy;
  const { mark, origin } = change;
  return change.name === 'wake' && copy.isSaved
    ? { name: 'old', mark, origin, wasLive: false }
    : { name: 'fetching', isSaved: false, mark, origin, wasLive: false };
}

function joining(
  copy: CopyState,
  { hasFile, here, mark }: CopyChange & { name: 'join' },
): CopyState {
  const as = (worth: Worth, origin: MemberOrigin = {}): CopyState => ({
    name: 'joining',
    worth,
    mark,
    origin,
  });
  if (copy.name === 'live' || copy.name === 'unwitnessed')
    return as('current', { keptAs: copy.name });
  if (copy.name === 'old' && (copy.wasLive || copy.origin.kind !== 'file')) return as('old');
  if (here === 'none') return as('none');
  if (hasFile && !lacksCopy(copy))
    return as(here === 'spare' || copy.name === 'fetching' ? 'oldFile' : 'file');
  const origin = keeperOrigin(copy);
  return as(
    origin?.kind === 'spare' || (origin?.kind === 'asked' && origin.isLast) ? 'part' : 'none',
  );
}

function nextOfMember(copy: MemberCopy, change: CopyChange): CopyState {
  const { origin } = copy;
  if (change.name === 'keep') return keeping(copy, change);
  if (change.name === 'away') return copy.name === 'ready' ? { name: 'rejoining', origin } : copy;
  if (change.name === 'doubted')
    return { name: 'joining', worth: worthOf(copy), mark: 'old', origin };
  if (change.name === 'witnessed')
    return { ...copy, origin: { ...origin, keptAs: change.isWitnessed ? 'live' : 'unwitnessed' } };
  if (change.name === 'ready') {
    const isFromFileAlone = change.isAlone === true && markOf(copy) !== undefined;
    return {
      name: 'ready',
      since: change.at,
      origin: isFromFileAlone ? { ...origin, isFromFileAlone } : origin,
    };
  }
  if (copy.name !== 'joining') return copy;
  if (change.name === 'wiped') return { ...copy, worth: 'none', mark: undefined };
  if (change.name === 'copied')
    return { ...copy, worth: change.isOld && !isLatest(copy) ? 'old' : 'current' };
  if (change.name !== 'read' || isWhole(copy) || change.isSaved !== lacksCopy(copy)) return copy;
  return { ...copy, worth: change.isSaved ? 'oldFile' : 'none' };
}

function keeping(copy: MemberCopy, { at, mark }: CopyChange & { name: 'keep' }): CopyState {
  const origin = { kind: isWhole(copy) || lacksCopy(copy) ? 'leave' : 'file' } as const;
  if (lacksCopy(copy)) return { name: 'fetching', isSaved: false, mark, origin, wasLive: false };
  if (worthOf(copy) !== 'current') return { name: 'old', mark, origin, wasLive: false };
  return {
    name: copy.name === 'ready' ? 'live' : (copy.origin.keptAs ?? 'live'),
    since: at,
    origin,
  };
}

function nextOfKeeper(copy: KeeperCopy, change: CopyChange): CopyState {
  const { origin } = copy;
  const past = { mark: markOf(copy), origin, wasLive: wasReady(copy) };
  if (change.name === 'refused')
    return copy.name === 'fetching' ? copy : { name: 'fetching', isSaved: false, ...past };
  if (copy.name === 'fetching' || copy.name === 'old') {
    if (change.name === 'read' && copy.name === 'fetching')
      return { ...copy, isSaved: change.isSaved };
    if (change.name === 'doubted') return { ...copy, mark: 'old' };
    if (change.name === 'copied' && change.isOld) return { name: 'old', ...past };
    if (change.name === 'copied') return { name: 'live', since: change.at, origin };
    return change.name === 'ready' ? { name: change.as ?? 'live', since: change.at, origin } : copy;
  }
  if (change.name === 'witnessed')
    return { ...copy, name: change.isWitnessed ? 'live' : 'unwitnessed' };
  if (change.name === 'doubted') return { name: 'old', mark: 'old', origin, wasLive: false };
  return change.name === 'away' ? { name: 'old', ...past } : copy;
}

function worthOf(copy: CopyState): Worth {
  if (copy.name === 'joining') return copy.worth;
  if (copy.name === 'dormant' || copy.name === 'fetching') return copy.isSaved ? 'oldFile' : 'none';
  return copy.name === 'old' ? 'old' : 'current';
}

/** Whether this node holds the network although its program has not joined it. */
export function isKeeper(copy: CopyState): copy is KeeperCopy {
  const { name } = copy;
  return name !== 'ready' && name !== 'joining' && name !== 'rejoining' && name !== 'dormant';
}

/** Whether this node is a member that is not ready. */
export function isJoining({ name }: CopyState): boolean {
  return name === 'joining' || name === 'rejoining';
}

/** What a keeper announces. */
export function keepsOf(copy: CopyState): KeeperState | undefined {
  return isKeeper(copy) ? copy.name : undefined;
}

export function keeperOrigin(copy: CopyState): KeeperOrigin | undefined {
  return isKeeper(copy) ? copy.origin : undefined;
}

export function memberOrigin(copy: CopyState): MemberOrigin {
  return copy.name === 'dormant' || isKeeper(copy) ? {} : copy.origin;
}

export function markOf(copy: CopyState): Mark {
  return 'mark' in copy ? copy.mark : undefined;
}

/** The clock time since which a member is ready, or a keeper live. Null if it is not. */
export function readySince(copy: CopyState | undefined): number | null {
  return copy !== undefined && 'since' in copy ? copy.since : null;
}

export function isReady(copy: CopyState | undefined): boolean {
  return readySince(copy) !== null;
}

/** Whether the copy has been ready in its present role, unless an old file has put that in doubt. */
export function wasReady(copy: CopyState | undefined): boolean {
  return (
    isReady(copy) ||
    copy?.name === 'rejoining' ||
    (copy !== undefined && 'wasLive' in copy && copy.wasLive)
  );
}

/** Whether the copy has been ready, or another holder has said that it is whole. */
export function isWhole(copy: CopyState | undefined): boolean {
  return copy !== undefined && (worthOf(copy) === 'current' || worthOf(copy) === 'old');
}

/** Whether there is a copy, and no reason to think that another member has changed the entries since. */
export function isLatest(copy: CopyState): boolean {
  return worthOf(copy) === 'current' || worthOf(copy) === 'file';
}

/** Whether the entries here must not pass for a copy, also after a restart (`tables/file/waiting-marks.ts`). */
export function lacksCopy(copy: CopyState): boolean {
  return worthOf(copy) === 'none' || worthOf(copy) === 'part';
}
