import { TransportError, utf8 } from '../../runtime/index.ts';
import type { Response, Rpc } from './grpc/api.ts';
import { DELETED } from './grpc/api.ts';

/** The values under a prefix at one revision, in key order, with the prefix stripped from the keys. */
export interface Listing {
  readonly revision: bigint;
  readonly values: Map<string, string>;
  /** The revision at which each key was last written. */
  readonly writtenAt: ReadonlyMap<string, bigint>;
}

/** Returns the half-open etcd key range that covers a prefix. */
export function rangeOf(prefix: string): {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
} {
  const key = utf8(prefix);
  const end = key.slice();
  // The last byte of UTF-8 is never 255.
  end[end.length - 1] = (end.at(-1) ?? 0) + 1;
  return { key, rangeEnd: end };
}

/**
 * Reads every key under a prefix in one call.
 *
 * @param isStale - accept an answer from a server that has lost quorum
 * @throws TransportError with `ERR_STORE_…`
 */
export async function list(
  rpc: Rpc,
  prefix: string,
  { signal, isStale = false }: { readonly signal?: AbortSignal; readonly isStale?: boolean } = {},
): Promise<Listing> {
  const range = { ...rangeOf(prefix), limit: BigInt(MAX_KEYS), serializable: isStale };
  const { header, kvs, more } = await rpc.call('range', range, signal);
  if (more) throw tooMany(prefix);
  const [values, writtenAt] = [new Map<string, string>(), new Map<string, bigint>()];
  for (const { key, value, modRevision } of kvs) {
    const name = text(key).slice(prefix.length);
    values.set(name, text(value));
    writtenAt.set(name, modRevision);
  }
  return { revision: header?.revision ?? 0n, values, writtenAt };
}

/** Applies watch events to a listing. @throws TransportError with `ERR_STORE_FAILED` */
export function apply(
  values: Map<string, string>,
  prefix: string,
  { events }: Pick<Response<'watch'>, 'events'>,
): void {
  for (const { type, kv } of events) {
    if (kv === null) continue;
    const name = text(kv.key).slice(prefix.length);
    if (type === DELETED) values.delete(name);
    else values.set(name, text(kv.value));
  }
  if (values.size > MAX_KEYS) throw tooMany(prefix);
}

function tooMany(prefix: string): TransportError {
  const message = `there are more than ${MAX_KEYS} keys under ${JSON.stringify(prefix)} in etcd`;
  return new TransportError('ERR_STORE_FAILED', message, { prefix, limit: MAX_KEYS });
}

const decoder = new TextDecoder();
function text(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** Maximum keys read under one prefix. A cluster has a few keys per node. */
const MAX_KEYS = 65_536;
