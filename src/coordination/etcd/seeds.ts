import { isAborted } from '../leadership/index.ts';
import type { JoinTarget, Seeds, Seeker } from '../../cluster/index.ts';
import { parseJoinTarget, withOrigin } from '../../cluster/index.ts';
import { formatAddress, messageOf, randomFraction, sleep, utf8 } from '../../runtime/index.ts';
import type { Rpc } from './grpc/api.ts';
import { COMPARE } from './grpc/api.ts';
import type { StoreParts } from './follow.ts';
import { follow, retryMs } from './follow.ts';
import type { HeartbeatOptions } from './heartbeat.ts';
import { Lease } from './lease.ts';
import type { NodeRecord } from './node-records.ts';
import { encodeNode } from './node-records.ts';
import { Registration } from './registration.ts';

/** The store's dependencies plus a wall clock. */
export interface SeedParts extends StoreParts {
  /** Milliseconds since 1970. */
  readonly today: () => number;
}

/**
 * Keeps this node registered under a lease and finds the other registered nodes.
 *
 *     live/NAME    address, under the lease: expires with the node
 *     nodes/NAME   record for the node list: kept until removed
 */
export function registeredSeeds(parts: SeedParts, heartbeat: Required<HeartbeatOptions>): Seeds {
  return async function* (node, signal) {
    const own = new AbortController();
    const end = (): void => {
      own.abort(signal.reason);
    };
    signal.addEventListener('abort', end, { once: true });
    const told = { ...parts, onProblem: (error: unknown) => warn(node, error) };
    const registration = new Registration(parts.clock);
    const registered = register(told, heartbeat, node, registration, own.signal);
    try {
      const live = `${parts.prefix}live/`;
      for await (const addresses of follow(told, live, own.signal)) {
        registration.gotList();
        const unregistered = () => registration.doubt(addresses.has(node.name));
        yield withOrigin(seedsOf(addresses, live, node), { isDiscovered: true, unregistered });
      }
    } finally {
      signal.removeEventListener('abort', end);
      end();
      await registered;
    }
  };
}

function warn(node: Seeker, error: unknown): void {
  const text = messageOf(error);
  node.warn(`${text}; the cluster keeps running without etcd`, { error });
}

/** Returns the other nodes' addresses. Skips invalid records with a warning. */
function seedsOf(
  addresses: ReadonlyMap<string, string>,
  prefix: string,
  node: Seeker,
): readonly JoinTarget[] {
  const seeds: JoinTarget[] = [];
  for (const [name, text] of addresses) {
    if (name === node.name) continue;
    try {
      seeds.push({ name, ...parseJoinTarget(text, node.port) });
    } catch {
      node.warn(`etcd: the value of ${JSON.stringify(prefix + name)} is not an address`, { name });
    }
  }
  return seeds;
}

/** Renews the lease and restores lost records until aborted, then deregisters the node. */
async function register(
  parts: SeedParts,
  { heartbeatMs, ttlMs }: Required<HeartbeatOptions>,
  node: Seeker,
  registration: Registration,
  signal: AbortSignal,
): Promise<void> {
  const { clock, random, onProblem } = parts;
  const since = parts.today();
  if (ttlMs < 2 * heartbeatMs) {
    node.warn(
      `a ttl of ${ttlMs} ms expires after one lost heartbeat: make it twice heartbeatMs or more`,
    );
  }
  let lease: Lease | null = null;
  /** The address in the stored records; null if they need to be written. */
  let written: string | null = null;
  let checkAt = 0;
  for (let tries = 0; !signal.aborted;) {
    let pauseMs = heartbeatMs * (0.9 + randomFraction(random) / 10);
    try {
      if (lease !== null && !(await lease.renew(signal))) lease = null;
      if (lease === null) {
        lease = await Lease.grant(parts, ttlMs, signal);
        written = null;
      }
      const address = formatAddress(node);
      if (address !== written || clock.now() >= checkAt) {
        for (const record of recordsOf(parts.prefix, node.name, {
          role: 'member',
          address,
          since,
        })) {
          await write(parts.rpc, record, { lease, isOnlyIfMissing: address === written }, signal);
          registration.wrote();
        }
        written = address;
        checkAt = clock.now() + ttlMs;
      }
      tries = 0;
    } catch (error) {
      if (isAborted(signal)) break;
      registration.failed(error);
      onProblem(error);
      pauseMs = Math.min(pauseMs, retryMs(random, tries));
      tries += 1;
    }
    await sleep(clock, pauseMs, signal).catch(() => undefined);
  }
  await lease?.revoke();
}

interface Record {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly isLeased: boolean;
}

function recordsOf(prefix: string, name: string, node: NodeRecord): readonly Record[] {
  return [
    { key: utf8(`${prefix}nodes/${name}`), value: utf8(encodeNode(node)), isLeased: false },
    { key: utf8(`${prefix}live/${name}`), value: utf8(node.address), isLeased: true },
  ];
}

/** A lease renews even if its keys were deleted, so missing keys are rewritten once per TTL. */
async function write(
  rpc: Rpc,
  { key, value, isLeased }: Record,
  o: { readonly lease: Lease; readonly isOnlyIfMissing: boolean },
  signal: AbortSignal,
): Promise<void> {
  const put = { key, value, lease: isLeased ? o.lease.id : 0n };
  const isMissing = { key, target: COMPARE.createRevision, createRevision: 0n };
  await rpc.call(
    'txn',
    { compare: o.isOnlyIfMissing ? [isMissing] : [], success: [{ put }] },
    signal,
  );
}
