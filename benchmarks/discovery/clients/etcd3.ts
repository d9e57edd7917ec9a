import { createRequire } from 'node:module';
import { join } from 'node:path';

import { retry, RETRY_MS } from './client.ts';

/* The part of the npm package etcd3 that the benchmarks use. */

export interface Pair {
  readonly key: Buffer;
  readonly value: Buffer;
}

export interface Put {
  value(text: string): { exec(): Promise<unknown> };
}

export interface Lease {
  grant(): Promise<string>;
  put(key: string): Put;
  on(event: 'lost', listener: () => void): void;
  /** Stops renewing it. */
  release(): void;
}

interface Watcher {
  on(event: 'put' | 'delete', listener: (pair: Pair) => void): void;
}

interface WatchBuilder {
  prefix(prefix: string): WatchBuilder;
  startRevision(revision: string): WatchBuilder;
  watcher(): Watcher;
}

export interface Etcd {
  readonly kv: {
    range(request: { key: Buffer; range_end?: Buffer; serializable?: boolean }): Promise<Range>;
  };
  put(key: string): Put;
  delete(): { key(key: string): { exec(): Promise<unknown> } };
  lease(seconds: number): Lease;
  watch(): WatchBuilder;
}

interface Range {
  readonly kvs: readonly Pair[];
  readonly header: { readonly revision: string };
}

/** Imports the package. @returns a function that makes a client, which finds a restarted server within a second */
export function importEtcd3(folder: string): (port: number, host?: string) => Etcd {
  const require = createRequire(join(folder, 'index.js'));
  const { Etcd3 } = require('etcd3') as { Etcd3: new (options: object) => Etcd };
  const { ConstantBackoff, noop } = require('cockatiel') as {
    ConstantBackoff: new (ms: number) => object;
    noop: object;
  };
  return (port, host = '127.0.0.1') =>
    new Etcd3({
      hosts: `http://${host}:${port}`,
      grpcOptions: {
        'grpc.initial_reconnect_backoff_ms': RETRY_MS,
        'grpc.max_reconnect_backoff_ms': RETRY_MS,
      },
      // The default circuit breaker would stay open for 5 s.
      faultHandling: {
        host: () => noop,
        global: noop,
        watchBackoff: new ConstantBackoff(RETRY_MS),
      },
    });
}

/** Reads all keys of a folder, without a round of consensus. */
export function readFolder(etcd: Etcd, folder: string): Promise<Range> {
  // `0` is the character after `/`.
  const [key, end] = [Buffer.from(`${folder}/`), Buffer.from(`${folder}0`)];
  return etcd.kv.range({ key, range_end: end, serializable: true });
}

/** Keeps a copy of a folder: reads it, and watches it from that revision on. @returns the copy */
export async function copyFolder<T>(
  etcd: Etcd,
  folder: string,
  decode: (text: string) => T,
  onChange: (copy: ReadonlyMap<string, T>) => void = () => undefined,
): Promise<ReadonlyMap<string, T>> {
  const { kvs, header } = await retry(() => readFolder(etcd, folder));
  const copy = new Map(kvs.map(({ key, value }) => [String(key), decode(String(value))]));
  const next = `${BigInt(header.revision) + 1n}`;
  const watcher = etcd.watch().prefix(`${folder}/`).startRevision(next).watcher();
  watcher.on('put', ({ key, value }) => onChange(copy.set(String(key), decode(String(value)))));
  watcher.on('delete', ({ key }) => {
    copy.delete(String(key));
    onChange(copy);
  });
  onChange(copy);
  return copy;
}
