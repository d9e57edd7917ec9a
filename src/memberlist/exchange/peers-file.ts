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
      if (warning !== undefined) events.warn('WARN_PEERS_FILE', warning, { path: this.#path });
      for (const name of ['join', 'fail', 'leave'] as const) {
        events.listeners.on(name, () => {
          this.#saveSoon();
        });
      }
      if (error !== null) this.#warn('cannot be read', error);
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
        this.#warn('cannot be written', error);
      }
    });
  }

  #parse(text: string): readonly Address[] {
    try {
      const { version, peers } = parseJson(text) as { version?: unknown; peers?: unknown };
      if (version !== 1 || !Array.isArray(peers)) throw new TypeError('unexpected format');
      return peers.slice(0, MAX_PEERS).flatMap((peer) => this.#parsePeer(String(peer)));
    } catch (error) {
      this.#warn('is not a peers file', error);
      return [];
    }
  }

  /** Skips an invalid entry, so that one typo does not lose the other peers. */
  #parsePeer(peer: string): readonly Address[] {
    try {
      return [parseJoinTarget(peer.trim(), this.#context.local.address.port)];
    } catch (error) {
      this.#warn('has an invalid entry, which is skipped', error);
      return [];
    }
  }

  #warn(what: string, error: unknown): void {
    const { events, throttle } = this.#context;
    if (!throttle.isDue('peers file')) return;
    const reason = error instanceof Error ? error.message : String(error);
    const text = `the peers file ${this.#path} ${what}: ${reason}`;
    events.warn('WARN_PEERS_FILE', text, { path: this.#path });
  }
}

const SAVE_DELAY_MS = 5000;
const MAX_PEERS = 64;
