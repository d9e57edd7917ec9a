import type { Refusal } from '../../codec/index.ts';
import type { Address, Timer } from '../../runtime/index.ts';
import type { Uses } from '../../memberlist/index.ts';
import type { KeyRequests } from './key-requests.ts';
import type { KeyStore } from './key-store.ts';
import type { WarnContext } from '../warnings.ts';

export type ForeignTrafficContext = Uses<
  'config' | 'endpoints' | 'loopHealth' | 'ports' | 'reachability' | 'table'
> &
  WarnContext & {
    readonly journal: { excuse(host: string): void };
    readonly seeds: { readonly hasAny: boolean };
  };

/** A warning that waits for a key exchange. */
interface Pending {
  readonly what: 'packets' | 'streams';
  readonly timer: Timer;
  warn(): void;
}

/** Delay before warning about an unknown key. A key request takes up to 1.6 s. */
const WARNING_DELAY_MS = 3000;
/** A rotation waits for a live member, and none is declared failed sooner than this. */
const MISSED_ROTATION_MS = 3000;
/** Maximum number of hosts that are remembered. */
const MAX_HOSTS = 64;

/**
 * Warns of refused traffic. If a rotation could explain an unknown key, it warns only if no key exchange follows. A
 * rotation could explain it in three cases:
 *
 * - A member sent it, so we may have missed a rotation.
 * - We have rotated, so it may come from a new member that has only the operator's key.
 * - We still look for our cluster, whose members may be sending to an earlier process at our address.
 */
export class ForeignTraffic {
  /** The latest sender whose key we did not know, and the clock time of its traffic. */
  stranger: { readonly host: string; readonly at: number } | null = null;
  readonly #context: ForeignTrafficContext;
  readonly #store: KeyStore;
  readonly #requests: KeyRequests;
  /** Hosts whose traffic we could not decrypt, each with its warning and the timer for it. */
  readonly #pending = new Map<string, Pending>();
  /** Hosts whose key we did not know before we had joined. */
  readonly #refusedAlone = new Set<string>();

  constructor(context: ForeignTrafficContext, store: KeyStore, requests: KeyRequests) {
    this.#context = context;
    this.#store = store;
    this.#requests = requests;
  }

  refused(what: 'packets' | 'streams', from: Address, refusal: Refusal): void {
    const { config, endpoints, ports, reachability, seeds, table } = this.#context;
    const warn = (): void => {
      if (this.#context.warn.foreignTraffic(what, from, refusal)) return;
      ports.logger.warn({ what, code: refusal.code, ...from }, 'invalid traffic was refused');
    };
    if (refusal.code !== 'ERR_KEY_MISMATCH') return warn();
    this.stranger = { host: from.host, at: ports.clock.now() };
    const member = endpoints.find(from);
    const isMember = member !== undefined;
    if (isMember) reachability.undecryptable(member);
    const hasRotated = this.#store.keys.state.rotation > 0;
    const isNew = !hasRotated && table.memberCount() <= 1;
    const isLooking = isNew && (seeds.hasAny || config.bindPorts !== null);
    if (isMember) this.#requests.ask(from);
    if (isNew && this.#refusedAlone.size < MAX_HOSTS) this.#refusedAlone.add(from.host);
    if (this.#hasJustWoken()) return;
    if (!isMember && !hasRotated && !isLooking) return warn();
    if (this.#pending.has(from.host) || this.#pending.size >= MAX_HOSTS) return;
    const timer = ports.clock.schedule(WARNING_DELAY_MS, () => this.warnNow(from.host));
    this.#pending.set(from.host, { what, timer, warn });
  }

  /**
   * After a long stall, we read traffic that has waited, from members whose rotations we have missed. It says nothing
   * about their keys. A sender that really has another key tries again.
   */
  #hasJustWoken(): boolean {
    const { loopHealth, ports } = this.#context;
    const { endedAt = 0, stallMs = 0 } = loopHealth.lastLong ?? {};
    return stallMs >= MISSED_ROTATION_MS && ports.clock.now() - endedAt < WARNING_DELAY_MS;
  }

  /** Drops the warning that waits for a key exchange with this host. */
  exchanged(host: string): void {
    this.#pending.get(host)?.timer.cancel();
    this.#pending.delete(host);
  }

  /**
   * Drops the pending warning about a peer that now asks for the current key, as a peer does right after its stream was
   * refused. On a host with several addresses, the stream and the request may come from different ones. So if no
   * warning is pending for this address, the one about the latest refused stream is dropped.
   */
  askedBy(host: string): void {
    const streams = [...this.#pending].filter(([, { what }]) => what === 'streams');
    this.exchanged(this.#pending.has(host) ? host : (streams.at(-1)?.[0] ?? host));
  }

  /**
   * Called at each step of a rotation. Withdraws the warnings about senders that we refused before we joined: the
   * cluster rotates its key, so they were probably members that used a key which we did not have yet.
   */
  rotated(): void {
    for (const host of this.#refusedAlone) {
      this.exchanged(host);
      this.#context.journal.excuse(host);
    }
    this.#refusedAlone.clear();
  }

  /** Raises the warning about a host's traffic that still waits for a key exchange, if there is one. */
  warnNow(host: string): void {
    const pending = this.#pending.get(host);
    this.exchanged(host);
    pending?.warn();
  }

  stop(): void {
    for (const { timer } of this.#pending.values()) timer.cancel();
  }
}
