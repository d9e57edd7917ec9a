import type { Address, GossipError, Timer } from '../../runtime/index.ts';
import { formatAddress, parseJson } from '../../runtime/index.ts';
import type { Uses } from '../../memberlist/index.ts';
import { parseJoinTarget } from './join-targets.ts';
import { isMember } from '../../memberlist/index.ts';
import { checkVolume, ownFileRules } from '../own-files.ts';
import type { WarnContext } from '../warnings.ts';

/** A peers file in use. */
export interface PeersFile {
  /** Writes a pending change now. Resolves once all writes have ended, and never rejects. */
  flush(): Promise<void>;
  /** Writes a pending change as `flush()` does, and saves nothing afterwards. */
  close(): Promise<void>;
}

/**
 * Saves the last known members to a file, so that a restarted process finds its cluster even when
 * every seed it was configured with has moved.
 *
 * The whole file is rewritten a few seconds after a membership change, or when the node stops. A failed write
 * is repeated in the same way. An unreadable file is reported once and then ignored, since the node can run without it.
 *
 * @param onRead - gets the peers that an earlier process saved
 */
export function keepPeersFile(
  context: Uses<'counters' | 'delegates' | 'events' | 'local' | 'ports' | 'table'> & WarnContext,
  path: string,
  onRead: (peers: readonly Address[]) => void,
): PeersFile {
  const { counters, events, ports, table, warn } = context;
  let timer: Timer | null = null;
  let isOpen = true;
  let isVolumeChecked = false;
  let saved = '';
  /** The file's text for the latest member list that had at least one peer. */
  let latest: string | null = null;
  /** The queued texts, of which the first is being written. Two writes at once would share a temporary file. */
  const writes: string[] = [];
  let written = Promise.resolve();
  const write = (text: string, done: () => void): void => {
    if (text === saved) return done();
    ports.files.write(path, text, (error) => {
      if (error !== null) failed(error);
      else {
        saved = text;
        counters.add('rejoin.peersSaved');
        if (!isVolumeChecked) checkVolume(context, 'peers', path);
        isVolumeChecked = true;
      }
      done();
    });
  };
  const writeAll = (done: () => void): void => {
    const [text] = writes;
    if (text === undefined) return done();
    write(text, () => {
      writes.splice(0, Math.max(1, writes.length - 1));
      writeAll(done);
    });
  };
  const failed = (error: unknown): void => {
    warn.peersFile(path, 'write', error);
    saved = '';
    saveSoon();
  };
  const threw = (error: unknown): void => {
    writes.length = 0;
    failed(error);
  };
  const save = (): void => {
    timer?.cancel();
    timer = null;
    const members = table.all().filter((record) => !record.isLocal && isMember(record));
    const peers = members.map(({ address }) => formatAddress(address)).sort();
    const text = `${JSON.stringify({ version: 1, peers: peers.slice(0, MAX_PEERS) }, null, 2)}\n`;
    // Never save an empty list: this node may only be cut off.
    if (peers.length > 0) latest = text;
    if (latest === null) return;
    if (writes.push(latest) === 1) written = new Promise<void>(writeAll).catch(threw);
  };
  const saveSoon = (): void => {
    if (isOpen) timer ??= ports.clock.schedule(SAVE_DELAY_MS, save);
  };
  const load = (error: GossipError | null, text: string | null, warning?: string): void => {
    if (!isOpen) return;
    if (warning !== undefined) warn.peersFileExposed(path, warning);
    if (error !== null) warn.peersFile(path, 'read', error);
    for (const name of ['join', 'fail', 'leave'] as const) events.listeners.on(name, saveSoon);
    // The node may have joined before the file was read, and so before these listeners were added.
    if (table.memberCount() > 1) saveSoon();
    onRead(text === null ? [] : parsePeers(context, path, text));
  };
  ports.files.read(path, load, ownFileRules(context));
  const flush = async (): Promise<void> => {
    if (timer !== null) save();
    return written;
  };
  const close = async (): Promise<void> => {
    isOpen = false;
    return flush();
  };
  return { flush, close };
}

/** Parses the peers file. It skips an invalid entry with a warning, so that one typo does not lose the other peers. */
function parsePeers(
  { local, warn }: Uses<'local'> & WarnContext,
  path: string,
  text: string,
): Address[] {
  const orWarn = (what: 'format' | 'entry', parse: () => Address[]): Address[] => {
    try {
      return parse();
    } catch (error) {
      warn.peersFile(path, what, error);
      return [];
    }
  };
  const parsePeer = (peer: unknown): Address[] =>
    orWarn('entry', () => [parseJoinTarget(String(peer).trim(), local.address.port)]);
  return orWarn('format', () => {
    const { version, peers } = parseJson(text) as { version?: unknown; peers?: unknown };
    if (version !== 1 || !Array.isArray(peers)) throw new TypeError('unexpected format');
    return peers.slice(0, MAX_PEERS).flatMap(parsePeer);
  });
}

const SAVE_DELAY_MS = 5000;
const MAX_PEERS = 64;
