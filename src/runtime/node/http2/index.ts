/*
 * A separate entry point, so that only store clients load HTTP/2.
 */

export type { GrpcRequest, TlsOptions } from './grpc.ts';
export { GrpcChannel, GrpcError, tlsProblem } from './grpc.ts';
