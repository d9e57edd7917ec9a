import type { Call, Request, Response, Rpc } from '../../src/coordination/etcd/grpc/api.ts';
import { COMPARE, DELETED } from '../../src/coordination/etcd/grpc/api.ts';
import type { Clock, Timer } from '../../src/runtime/index.ts';
import { TransportError } from '../../src/runtime/index.ts';

/*
 * An in-memory single-member etcd for tests in virtual time. Revisions, leases, transactions, watches
 * and compaction behave as in the tests with a real etcd.
 */

interface Kept {
  readonly value: Uint8Array;
  readonly createRevision: bigint;
  readonly modRevision: bigint;
  readonly version: bigint;
  readonly lease: bigint;
}

interface Event {
  readonly revision: bigint;
  readonly type: number;
  readonly key: string;
  readonly kept: Kept | null;
}

interface TxnRequest {
  readonly compare?: readonly Record<string, unknown>[];
  readonly success?: readonly Record<string, unknown>[];
  readonly failure?: readonly Record<string, unknown>[];
}

const text = (bytes: unknown): string => Buffer.from(bytes as Uint8Array).toString('latin1');
const bytes = (key: string): Uint8Array => Buffer.from(key, 'latin1');

export class FakeEtcd {
  readonly clusterId: bigint;
  /** Every call by name, in order. */
  readonly calls: Call[] = [];
  /** Revisions that were compacted, with the time of each. */
  readonly compactions: { readonly at: number; readonly revision: bigint }[] = [];
  /** While true, every call fails and watches end. */
  isAway = false;
  readonly #clock: Clock;
  readonly #keys = new Map<string, Kept>();
  readonly #leases = new Map<bigint, { readonly ttl: bigint; timer: Timer }>();
  readonly #history: Event[] = [];
  readonly #wakers = new Set<() => void>();
  #revision = 1n;
  #compacted = 0n;
  #lastLease = 0n;

  constructor(clock: Clock, clusterId = 1n) {
    this.#clock = clock;
    this.clusterId = clusterId;
  }

  /** A connection of one client; each call takes 5 ms. */
  connect(): Rpc {
    return {
      call: async <C extends Call>(call: C, request: Request<C>, signal?: AbortSignal) => {
        signal?.throwIfAborted();
        await new Promise<void>((resolve) => this.#clock.schedule(5, resolve));
        signal?.throwIfAborted();
        if (this.isAway) throw new TransportError('ERR_STORE_UNREACHABLE', 'etcd is away');
        this.calls.push(call);
        return this.#answer(call, request) as Response<C>;
      },
      watch: (request, signal) => this.#watch(request, signal),
      close: () => undefined,
    };
  }

  get(key: string): string | null {
    const kept = this.#keys.get(key);
    return kept === undefined ? null : text(kept.value);
  }

  put(key: string, value: string, lease = 0n): void {
    const old = this.#keys.get(key);
    this.#revision += 1n;
    const kept = {
      value: bytes(value),
      createRevision: old?.createRevision ?? this.#revision,
      modRevision: this.#revision,
      version: (old?.version ?? 0n) + 1n,
      lease,
    };
    this.#keys.set(key, kept);
    this.#tell({ revision: this.#revision, type: 0, key, kept });
  }

  delete(key: string): boolean {
    if (!this.#keys.delete(key)) return false;
    this.#revision += 1n;
    this.#tell({ revision: this.#revision, type: DELETED, key, kept: null });
    return true;
  }

  /** Revokes all leases, as an operator can. */
  revokeAll(): void {
    for (const id of [...this.#leases.keys()]) this.#expire(id);
  }

  /** Clears all state, like a restart with an empty disk. */
  wipe(): void {
    for (const { timer } of this.#leases.values()) timer.cancel();
    this.#leases.clear();
    this.#keys.clear();
    this.#history.length = 0;
    this.#revision = 1n;
  }

  #tell(event: Event): void {
    this.#history.push(event);
    this.wake();
  }

  /** Makes watches check for changes. */
  wake(): void {
    for (const wake of [...this.#wakers]) wake();
  }

  #answer(call: Call, request: object): unknown {
    const header = { clusterId: this.clusterId, revision: this.#revision };
    const fields = request as Record<string, unknown>;
    const id = fields['id'] as bigint;
    switch (call) {
      case 'range':
        return { header, ...this.#range(fields) };
      case 'txn':
        return this.#txn(request);
      case 'compact':
        if ((fields['revision'] as bigint) > this.#revision) {
          throw new TransportError('ERR_STORE_FAILED', 'required revision is a future revision');
        }
        this.#compacted = fields['revision'] as bigint;
        this.compactions.push({ at: this.#clock.now(), revision: this.#compacted });
        return { header };
      case 'leaseGrant': {
        const asked = fields['ttl'] as bigint;
        const ttl = asked < 2n ? 2n : asked;
        const lease = (this.#lastLease += 1n);
        this.#leases.set(lease, { ttl, timer: this.#expireIn(lease, ttl) });
        return { id: lease, ttl };
      }
      case 'leaseKeepAlive': {
        const lease = this.#leases.get(id);
        if (lease === undefined) return { ttl: 0n };
        lease.timer.cancel();
        lease.timer = this.#expireIn(id, lease.ttl);
        return { ttl: lease.ttl };
      }
      case 'leaseRevoke':
        this.#expire(id);
        return { header };
      case 'authenticate':
      case 'watch':
        throw new Error(`no answer to ${call}`);
    }
  }

  #expireIn(id: bigint, ttl: bigint): Timer {
    return this.#clock.schedule(Number(ttl) * 1_000, () => {
      this.#expire(id);
    });
  }

  #expire(id: bigint): void {
    this.#leases.get(id)?.timer.cancel();
    this.#leases.delete(id);
    for (const [key, { lease }] of [...this.#keys]) if (lease === id) this.delete(key);
  }

  #range({ key, rangeEnd }: Record<string, unknown>): { kvs: unknown[]; more: boolean } {
    const [from, end] = [text(key), rangeEnd === undefined ? null : text(rangeEnd)];
    const isWanted = (each: string): boolean =>
      end === null ? each === from : each >= from && each < end;
    const found = [...this.#keys].filter(([each]) => isWanted(each));
    found.sort(([a], [b]) => (a < b ? -1 : 1));
    return { kvs: found.map(([each, kept]) => ({ key: bytes(each), ...kept })), more: false };
  }

  #txn({ compare = [], success = [], failure = [] }: TxnRequest): unknown {
    const succeeded = compare.every(({ key, target, version, createRevision }) => {
      const kept = this.#keys.get(text(key));
      if (target === COMPARE.version) return (kept?.version ?? 0n) === version;
      return (kept?.createRevision ?? 0n) === createRevision;
    });
    const responses = (succeeded ? success : failure).map((operation) => {
      const { range, put, delete: gone } = operation as Record<string, Record<string, unknown>>;
      if (range !== undefined) return { range: this.#range(range) };
      if (put !== undefined) {
        const lease = (put['lease'] ?? 0n) as bigint;
        if (lease !== 0n && !this.#leases.has(lease))
          throw new TransportError('ERR_STORE_FAILED', 'requested lease not found');
        this.put(text(put['key']), text(put['value']), lease);
      }
      return {
        delete: { deleted: gone !== undefined && this.delete(text(gone['key'])) ? 1n : 0n },
      };
    });
    return {
      header: { clusterId: this.clusterId, revision: this.#revision },
      succeeded,
      responses,
    };
  }

  async *#watch(
    { create }: Request<'watch'>,
    signal: AbortSignal,
  ): AsyncGenerator<Response<'watch'>, void, undefined> {
    let next = create?.startRevision ?? 0n;
    const [from, end] = [
      text(create?.key),
      text(create?.rangeEnd ?? bytes(`${text(create?.key)}\0`)),
    ];
    const said = { header: null, created: false, canceled: false, compactRevision: 0n, events: [] };
    yield { ...said, cancelReason: '', created: true };
    for (;;) {
      if (signal.aborted || this.isAway) break;
      if (next <= this.#compacted) {
        yield {
          ...said,
          cancelReason: 'compacted',
          canceled: true,
          compactRevision: this.#compacted,
        };
        return;
      }
      const news = this.#history.filter(({ revision, key }) => {
        return revision >= next && key >= from && key < end;
      });
      next = this.#revision + 1n;
      const events = news.map(({ type, key, kept, revision }) => {
        const gone = { value: bytes(''), createRevision: 0n, version: 0n, lease: 0n };
        return { type, kv: { ...gone, modRevision: revision, ...kept, key: bytes(key) } };
      });
      if (events.length > 0) yield { ...said, cancelReason: '', events };
      else await this.#news(signal);
    }
    signal.throwIfAborted();
    throw new TransportError('ERR_STORE_UNREACHABLE', 'etcd is away');
  }

  #news(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#wakers.delete(wake);
        signal.removeEventListener('abort', wake);
        resolve();
      };
      this.#wakers.add(wake);
      signal.addEventListener('abort', wake, { once: true });
    });
  }
}
