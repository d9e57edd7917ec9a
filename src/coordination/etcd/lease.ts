import type { Clock } from '../../runtime/index.ts';
import type { Rpc } from './grpc/api.ts';

/**
 * An etcd lease. Its keys are deleted unless it is renewed in time.
 *
 * We count the TTL from sending a renewal and the server counts from receiving it, so the lease
 * expires here first.
 */
export class Lease {
  readonly id: bigint;
  readonly #rpc: Rpc;
  readonly #clock: Clock;
  #expiresAt: number;

  private constructor(rpc: Rpc, clock: Clock, id: bigint, expiresAt: number) {
    this.#rpc = rpc;
    this.#clock = clock;
    this.id = id;
    this.#expiresAt = expiresAt;
  }

  /** @param ttlMs - rounded up to whole seconds; etcd makes it 2 s at least */
  static async grant(
    { rpc, clock }: { readonly rpc: Rpc; readonly clock: Clock },
    ttlMs: number,
    signal: AbortSignal,
  ): Promise<Lease> {
    const since = clock.now();
    const seconds = BigInt(Math.ceil(ttlMs / 1_000));
    const { id, ttl } = await rpc.call('leaseGrant', { ttl: seconds }, signal);
    return new Lease(rpc, clock, id, since + Number(ttl) * 1_000);
  }

  /** The earliest time it can expire, on the local clock. */
  get expiresAt(): number {
    return this.#expiresAt;
  }

  /** Restarts the TTL. @returns false if the lease has expired and its keys are gone */
  async renew(signal: AbortSignal): Promise<boolean> {
    const since = this.#clock.now();
    const { ttl } = await this.#rpc.call('leaseKeepAlive', { id: this.id }, signal);
    if (ttl <= 0n) return false;
    this.#expiresAt = since + Number(ttl) * 1_000;
    return true;
  }

  /** Revokes the lease and deletes its keys. Ignores failures, because the lease expires anyway. */
  async revoke(): Promise<void> {
    const stop = new AbortController();
    const timer = this.#clock.schedule(REVOKE_LIMIT_MS, () => {
      stop.abort();
    });
    await this.#rpc.call('leaseRevoke', { id: this.id }, stop.signal).catch(() => undefined);
    timer.cancel();
  }
}

/** Keeps an unreachable server from delaying shutdown. */
const REVOKE_LIMIT_MS = 800;
