import type { Address, Timer } from '../../runtime/index.ts';
import { formatAddress, parseJson } from '../../runtime/index.ts';
import type { MemberContext } from '../member-context.ts';
import { parseJoinTarget } from './join-targets.ts';
import { isMember } from '../members/member.ts';

/**
 * Saves the last known members to a file, so that a restarted process finds its cluster even when
 * every seed it was configured with has moved.
 *
 * The whole file is rewritten a few seconds after a membership change. An unreadable file is reported
 * once and then ignored, since the node can run without it.
 *
 * @param onRead - gets the peers that an earlier process saved
 * @returns a function that stops saving
 */
export function keepPeersFile(
  context: MemberContext,
  path: string,
  onRead: (peers: readonly Address[]) => void,
): () => void {
  const { counters, events, ports, table, warn } = context;
  let timer: Timer | null = null;
  let isOpen = true;
  let saved = '';
  const save = (): void => {
    timer = null;
    const members = table.all().filter((record) => !record.isLocal && isMember(record));
    const peers = members.map(({ address }) => formatAddress(address)).sort();
    const text = `${JSON.stringify({ version: 1, peers: peers.slice(0, MAX_PEERS) }, null, 2)}\n`;
    // Never save an empty list: this node may only be cut off.
    if (peers.length === 0 || text === saved) return;
    ports.files.write(path, text, (error) => {
      if (error !== null) return warn.peersFile(path, 'write', error);
      saved = text;
      counters.add('rejoin.peersSaved');
    });
  };
  const saveSoon = (): void => {
    if (isOpen) timer ??= ports.clock.schedule(SAVE_DELAY_MS, save);
  };
  ports.files.read(path, (error, text, warning) => {
    if (!isOpen) return;
    if (warning !== undefined) warn.peersFileExposed(path, warning);
    if (error !== null) warn.peersFile(path, 'read', error);
    for (const name of ['join', 'fail', 'leave'] as const) events.listeners.on(name, saveSoon);
    onRead(text === null ? [] : parsePeers(context, path, text));
  });
  return () => {
    isOpen = false;
    timer?.cancel();
  };
}

/** Skips an invalid entry, so that one typo does not lose the other peers. */
function parsePeers({ local, warn }: MemberContext, path: string, text: string): Address[] {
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
