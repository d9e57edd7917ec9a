import { CALLS } from '../../../src/coordination/etcd/grpc/api.ts';
import { decode, encode } from '../../../src/coordination/etcd/grpc/protobuf.ts';
import type { FuzzTarget } from '../target.ts';

/** Responses from etcd, or from any other server at its address. */

const KV = { key: Uint8Array.of(97), value: Uint8Array.of(49), modRevision: 2n ** 40n, lease: -5n };
const header = { clusterId: -1n, revision: 7n };

/** Targets for etcd responses. */
export function storeTargets(): FuzzTarget[] {
  const [, , range] = CALLS.range;
  const [, , watch] = CALLS.watch;
  const [, , txn] = CALLS.txn;
  const bound = { perByte: 600, base: 16_384 };
  return [
    {
      name: 'answer of etcd: a range',
      seeds: [encode(range, { header, kvs: [KV, KV], more: true })],
      run: (bytes) => decode(range, bytes),
      bound,
    },
    {
      name: 'answer of etcd: a watch',
      seeds: [encode(watch, { header, events: [{ type: 1, kv: KV }], cancelReason: 'x' })],
      run: (bytes) => decode(watch, bytes),
      bound,
    },
    {
      name: 'answer of etcd: a transaction',
      seeds: [encode(txn, { header, succeeded: true, responses: [{ range: { kvs: [KV] } }] })],
      run: (bytes) => decode(txn, bytes),
      bound,
    },
  ];
}
