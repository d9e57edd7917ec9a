/*
 * A separate entry point, so that only store clients load HTTP/2.
 */

export type { GrpcRequest, TlsOptions } from './grpc.ts';
export { GrpcError } from './answer.ts';
export { GrpcChannel, tlsProblem } from './grpc.ts';
export { MAX_ANSWER_BYTES } from './answer.ts';
