import type { Input, Kind, Message } from './protobuf.ts';

/*
 * The part of etcd's API v3 that is used here (etcdserverpb/rpc.proto), with its own field numbers.
 */

const header = { clusterId: [1, 'long'], revision: [3, 'long'] } as const;
const keyValue = {
  key: [1, 'bytes'],
  createRevision: [2, 'long'],
  modRevision: [3, 'long'],
  version: [4, 'long'],
  value: [5, 'bytes'],
  lease: [6, 'long'],
} as const;
const rangeRequest = {
  key: [1, 'bytes'],
  rangeEnd: [2, 'bytes'],
  limit: [3, 'long'],
  serializable: [7, 'bool'],
} as const;
const putRequest = { key: [1, 'bytes'], value: [2, 'bytes'], lease: [3, 'long'] } as const;
const deleteRequest = { key: [1, 'bytes'], rangeEnd: [2, 'bytes'] } as const;
const compare = {
  result: [1, 'int'],
  target: [2, 'int'],
  key: [3, 'bytes'],
  version: [4, 'long'],
  createRevision: [5, 'long'],
  lease: [8, 'long'],
} as const;
const watchRequest = {
  key: [1, 'bytes'],
  rangeEnd: [2, 'bytes'],
  startRevision: [3, 'long'],
} as const;

type Field<Id extends number, K extends Kind> = readonly [Id, K];
type Answer<Fields = unknown> = { readonly header: Field<1, typeof header> } & Readonly<Fields>;
type Event = Readonly<{ type: Field<1, 'int'>; kv: Field<2, typeof keyValue> }>;
type RangeResponse = Answer<{ kvs: Field<2, readonly [typeof keyValue]>; more: Field<3, 'bool'> }>;
type DeleteResponse = Answer<{ deleted: Field<2, 'long'> }>;
type RequestOp = Readonly<{
  range: Field<1, typeof rangeRequest>;
  put: Field<2, typeof putRequest>;
  delete: Field<3, typeof deleteRequest>;
}>;
type ResponseOp = Readonly<{ range: Field<1, RangeResponse>; delete: Field<3, DeleteResponse> }>;

const answer: Answer = { header: [1, header] };
const event: Event = { type: [1, 'int'], kv: [2, keyValue] };
const rangeResponse: RangeResponse = { ...answer, kvs: [2, [keyValue]], more: [3, 'bool'] };
const requestOp: RequestOp = {
  range: [1, rangeRequest],
  put: [2, putRequest],
  delete: [3, deleteRequest],
};
const responseOp: ResponseOp = {
  range: [1, rangeResponse],
  delete: [3, { ...answer, deleted: [2, 'long'] }],
};

/** The path, request and response of each call. */
interface Calls {
  readonly range: readonly ['KV/Range', typeof rangeRequest, RangeResponse];
  readonly txn: readonly [
    'KV/Txn',
    Readonly<{
      compare: Field<1, readonly [typeof compare]>;
      success: Field<2, readonly [RequestOp]>;
      failure: Field<3, readonly [RequestOp]>;
    }>,
    Answer<{ succeeded: Field<2, 'bool'>; responses: Field<3, readonly [ResponseOp]> }>,
  ];
  readonly compact: readonly ['KV/Compact', Readonly<{ revision: Field<1, 'long'> }>, Answer];
  readonly leaseGrant: readonly [
    'Lease/LeaseGrant',
    Readonly<{ ttl: Field<1, 'long'> }>,
    Readonly<{ id: Field<2, 'long'>; ttl: Field<3, 'long'> }>,
  ];
  readonly leaseRevoke: readonly ['Lease/LeaseRevoke', Readonly<{ id: Field<1, 'long'> }>, Answer];
  readonly leaseKeepAlive: readonly [
    'Lease/LeaseKeepAlive',
    Readonly<{ id: Field<1, 'long'> }>,
    Readonly<{ ttl: Field<3, 'long'> }>,
  ];
  readonly watch: readonly [
    'Watch/Watch',
    Readonly<{ create: Field<1, typeof watchRequest> }>,
    Answer<{
      created: Field<3, 'bool'>;
      canceled: Field<4, 'bool'>;
      compactRevision: Field<5, 'long'>;
      cancelReason: Field<6, 'text'>;
      events: Field<11, readonly [Event]>;
    }>,
  ];
  readonly authenticate: readonly [
    'Auth/Authenticate',
    Readonly<{ name: Field<1, 'text'>; password: Field<2, 'text'> }>,
    Readonly<{ token: Field<2, 'text'> }>,
  ];
}

export const CALLS: Calls = {
  range: ['KV/Range', rangeRequest, rangeResponse],
  txn: [
    'KV/Txn',
    { compare: [1, [compare]], success: [2, [requestOp]], failure: [3, [requestOp]] },
    { ...answer, succeeded: [2, 'bool'], responses: [3, [responseOp]] },
  ],
  compact: ['KV/Compact', { revision: [1, 'long'] }, answer],
  leaseGrant: ['Lease/LeaseGrant', { ttl: [1, 'long'] }, { id: [2, 'long'], ttl: [3, 'long'] }],
  leaseRevoke: ['Lease/LeaseRevoke', { id: [1, 'long'] }, answer],
  leaseKeepAlive: ['Lease/LeaseKeepAlive', { id: [1, 'long'] }, { ttl: [3, 'long'] }],
  watch: [
    'Watch/Watch',
    { create: [1, watchRequest] },
    {
      ...answer,
      created: [3, 'bool'],
      canceled: [4, 'bool'],
      compactRevision: [5, 'long'],
      cancelReason: [6, 'text'],
      events: [11, [event]],
    },
  ],
  authenticate: [
    'Auth/Authenticate',
    { name: [1, 'text'], password: [2, 'text'] },
    { token: [2, 'text'] },
  ],
};

/** Name of a call. */
export type Call = keyof typeof CALLS;
export type Request<C extends Call> = Input<(typeof CALLS)[C][1]>;
export type Response<C extends Call> = Message<(typeof CALLS)[C][2]>;

/** The etcd client interface that the store uses. */
export interface Rpc {
  /** @throws TransportError with `ERR_STORE_…`; the signal's reason */
  call<C extends Call>(call: C, request: Request<C>, signal?: AbortSignal): Promise<Response<C>>;
  /** Yields responses until the server ends the stream or the signal aborts. @throws as `call` */
  watch(request: Request<'watch'>, signal: AbortSignal): AsyncIterable<Response<'watch'>>;
  close(): void;
}

/** Enum values from the etcd API. */
export const COMPARE = { equal: 0, version: 0, createRevision: 1, lease: 4 } as const;
export const DELETED = 1;
