import type { ChangeLine } from '../../networkdb/index.ts';
import { GossipError } from '../../runtime/index.ts';
import type { Received } from '../survey/index.ts';
import { isOfRecords } from '../survey/index.ts';
import type { Cluster } from './connect.ts';
import type { Holder } from './holders.ts';

/** Gets a line of a member's watch. The next one waits for the result. */
export type OnChange = (line: Received<ChangeLine>) => Promise<void>;

interface Reading {
  /** The fields of the query `watch`. */
  readonly about: Readonly<Record<string, unknown>>;
  /** Ends the reading when it is aborted, and is aborted when the reading ends. */
  readonly over: AbortController;
  readonly onChange: OnChange;
  /** Is asked every few seconds whether the member should be given up, although it answers. */
  readonly isUseless?: () => Promise<boolean>;
}

/** Reads the entries and changes of one member until it goes away. @throws GossipError if it refuses */
export async function readChanges(
  { client }: Cluster,
  { via }: Pick<Holder, 'via'>,
  { about, over, onChange, isUseless }: Reading,
): Promise<void> {
  // A machine that vanishes closes no connection, and a quiet table sends nothing.
  const guard = async (): Promise<void> => {
    for (let misses = 0; misses < MAX_MISSES;) {
      await client.pause(CHECK_MS);
      if (over.signal.aborted) return;
      const outcome = await client.streamPing({ name: '', address: via }, CHECK_MS);
      misses = outcome === 'answered' ? 0 : misses + 1;
      if (misses === 0 && (await isUseless?.()) === true) return;
    }
  };
  const end = (): void => over.abort();
  guard().then(end, end);
  try {
    const changes = client.ask(via, { ask: 'watch', ...about }, null, { signal: over.signal });
    for await (const line of changes) if (!isOfRecords(line)) await onChange(line);
  } catch (error) {
    if (!(error instanceof GossipError) || error.message.includes('refuses to answer')) throw error;
  } finally {
    end();
  }
}

/** How often a watched member is checked, and how long it may take to answer. */
export const CHECK_MS = 3_000;
const MAX_MISSES = 2;
