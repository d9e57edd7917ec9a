import { sleep } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { StoredEntry } from '../../store/entry.ts';
import { keyspacesFor } from '../../store/keyspaces.ts';
import { payloadText } from '../../tables/file/tables-file-text.ts';
import { networkChecksum } from './digests.ts';
import type { ChangeLine } from './lines.ts';
import { walk } from './walk.ts';

/*
 * Answers `watch` for a network without members. Kept entries raise no events, and only an operator or a visitor
 * changes them. So the keeper looks at its copy a few times a second, and reports what differs.
 */

type Context = Uses<'attachments' | 'clock' | 'expiry' | 'store'>;

interface Scope {
  readonly network: string;
  readonly table: string | undefined;
  readonly prefix: string | undefined;
}

/** The live entries, by table and key. */
type Copy = Map<string, StoredEntry>;

const LOOK_MS = 250;

/** Whether this node keeps a network that has no member. */
export function keepsIdle({ attachments }: Uses<'attachments'>, network: string): boolean {
  return attachments.keptNetworks.has(network) && attachments.memberCount(network) === 0;
}

/** Yields the entries and then their changes, until the network gets a member or this node gives up its copy. */
export async function* keptChangeLines(
  state: Context,
  scope: Scope,
  signal: AbortSignal,
): AsyncGenerator<ChangeLine, void> {
  const { network } = scope;
  let shown: Copy = new Map();
  let shownState = '';
  while (keepsIdle(state, network)) {
    // An entry keeps its checksum when it expires.
    const current = `${networkChecksum(state, network)} ${state.store.deadlines.first?.deadline}`;
    if (current !== shownState) {
      const copy = await readCopy(state, scope, signal);
      // A copy that this node was dropping meanwhile would look like deletes.
      if (!keepsIdle(state, network)) return;
      for (const [id, entry] of shown) if (!copy.has(id)) yield lineOf('delete', network, entry);
      for (const [id, entry] of copy) {
        const former = shown.get(id);
        if (former?.time !== entry.time || former.owner !== entry.owner)
          yield lineOf(former === undefined ? 'create' : 'update', network, entry);
      }
      [shown, shownState] = [copy, current];
    }
    await sleep(state.clock, LOOK_MS, signal);
  }
}

async function readCopy(
  { clock, expiry, store }: Context,
  { network, table, prefix }: Scope,
  signal: AbortSignal,
): Promise<Copy> {
  const copy: Copy = new Map();
  const now = expiry.now();
  const parts = keyspacesFor(network, 'network').flatMap((keyspace) =>
    store.snapshot({ keyspace, table }),
  );
  for (const { entries } of parts)
    await walk({ clock, signal }, entries.range({ prefix }), (entry) => {
      if (entry.isLive && entry.group.state !== 'gone' && (entry.deadline ?? Infinity) > now)
        copy.set(`${entry.table}\0${entry.key}`, entry);
      return true;
    });
  return copy;
}

function lineOf(
  change: 'create' | 'update' | 'delete',
  network: string,
  entry: StoredEntry,
): ChangeLine {
  const { table, key, owner } = entry;
  const value = change === 'delete' ? null : payloadText(entry);
  return { change, network, table, key, owner, value };
}
