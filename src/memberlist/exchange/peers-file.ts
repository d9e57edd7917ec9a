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
 */
export class PeersFile {
  readonly #context: MemberContext;
  readonly #path: string;
  #timer: Timer | null = null;
  #isOpen = false;
  #saved = '';

  constructor(context: MemberContext, path: string) {
    this.#context = context;
    this.#path = path;
  }

  /** Reads the peers saved by an earlier process, then saves again whenever the membership changes. */
  start(done: (peers: readonly Address[]) => void): void {
    const { ports, events } = this.#context;
    this.#isOpen = true;
    ports.files.read(this.#path, (error, text, warning) => {
      if (!this.#isOpen) return;
      if (warning !== undefined) this.#context.warn.peersFileExposed(this.#path, warning);
      for (const name of ['join', 'fail', 'leave'] as const) {
        events.listeners.on(name, () => {
          this.#saveSoon();
        });
      }
      if (error !== null) this.#context.warn.peersFile(this.#path, 'read', error);
      done(text === null ? [] : this.#parse(text));
    });
  }

  stop(): void {
    this.#isOpen = false;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #saveSoon(): void {
    if (!this.#isOpen || this.#timer !== null) return;
    this.#timer = this.#context.ports.clock.schedule(SAVE_DELAY_MS, () => {
      this.#timer = null;
      this.#save();
    });
  }

  #save(): void {
    const { table, ports, counters } = this.#context;
    const peers = table
      .all()
      .filter((record) => !record.isLocal && isMember(record))
      .map((record) => formatAddress(record.address))
      .sort()
      .slice(0, MAX_PEERS);
    const text = `${JSON.stringify({ version: 1, peers }, null, 2)}\n`;
    // Never save an empty list: this node may only be cut off.
    if (peers.length === 0 || text === this.#saved) return;
    ports.files.write(this.#path, text, (error) => {
      if (error === null) {
        this.#saved = text;
        counters.add('rejoin.peersSaved');
      } else {
        this.#context.warn.peersFile(this.#path, 'write', error);
      }
    });
  }

  #parse(text: string): readonly Address[] {
    try {
      const { version, peers } = parseJson(text) as { version?: unknown; peers?: unknown };
      if (version !== 1 || !Array.isArray(peers)) throw new TypeError('unexpected format');
      return peers.slice(0, MAX_PEERS).flatMap((peer) => this.#parsePeer(String(peer)));
    } catch (error) {
      this.#context.warn.peersFile(this.#path, 'format', error);
      return [];
    }
  }

  /** Skips an invalid entry, so that one typo does not lose the other peers. */
  #parsePeer(peer: string): readonly Address[] {
    try {
      return [parseJoinTarget(peer.trim(), this.#context.local.address.port)];
    } catch (error) {
      this.#context.warn.peersFile(this.#path, 'entry', error);
      return [];
    }
  }
}

const SAVE_DELAY_MS = 5000;
const MAX_PEERS = 64;
