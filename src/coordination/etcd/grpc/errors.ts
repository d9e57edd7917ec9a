import { CodecError, TransportError } from '../../../runtime/index.ts';
import { GrpcError } from '../../../runtime/node/http2/index.ts';

/*
 * Maps etcd failures to four codes: unreachable, no quorum, access refused, or request failed.
 */

export type StoreCode =
  | 'ERR_STORE_UNREACHABLE'
  | 'ERR_STORE_NO_QUORUM'
  | 'ERR_STORE_REFUSED'
  | 'ERR_STORE_FAILED';

/** A failure at one endpoint. */
export interface Failure {
  readonly endpoint: string;
  readonly code: StoreCode;
  readonly text: string;
  /** Whether the request may have been applied despite the failure. */
  readonly isSent: boolean;
  /** Whether the same endpoint will probably succeed if it is asked again at once. */
  readonly isPassing?: boolean;
  /** Whether the request exceeds a size limit of the server, so that it can never succeed. */
  readonly isTooLarge?: boolean;
  readonly cause?: unknown;
}

/** Carries a {@link Failure} to the code that decides whether to try another endpoint. */
export class EndpointError extends Error {
  readonly failure: Failure;

  constructor(failure: Failure) {
    super(failure.text);
    this.failure = failure;
  }
}

/** gRPC's statuses that matter here. */
const STATUS = {
  cancelled: 1,
  deadlineExceeded: 4,
  permissionDenied: 7,
  unimplemented: 12,
  unavailable: 14,
  unauthenticated: 16,
} as const;

/** Messages after which the client must log in again: its token has expired, or predates a change of roles. */
export const TOKEN_LOST: RegExp = /invalid auth token|user name is empty|revision .* is old/;

/**
 * etcd's errors, by their text: their status differs between versions, and `grpc-proxy` loses it.
 * The first match counts.
 */
const ETCD_ERRORS: readonly (readonly [RegExp, Pick<Failure, 'code'> & Partial<Failure>])[] = [
  [
    /etcdserver: no leader/,
    { code: 'ERR_STORE_NO_QUORUM', text: 'it has no quorum', isSent: false },
  ],
  [/etcdserver: leader changed/, { code: 'ERR_STORE_NO_QUORUM', isPassing: true }],
  [
    /etcdserver: request timed out/,
    { code: 'ERR_STORE_NO_QUORUM', text: 'the request timed out: it has no quorum' },
  ],
  [/not supported for learner|too many requests/, { code: 'ERR_STORE_UNREACHABLE', isSent: false }],
  [
    /etcdserver: (server stopped|not capable|unhealthy cluster)|not a primary lessor/,
    { code: 'ERR_STORE_UNREACHABLE' },
  ],
  [/revision .* is old/, { code: 'ERR_STORE_UNREACHABLE', isSent: false, isPassing: true }],
  [/invalid auth token/, { code: 'ERR_STORE_REFUSED', isSent: false, isPassing: true }],
  [
    /user name is empty|auth token is not provided/,
    {
      code: 'ERR_STORE_REFUSED',
      text: 'it requires a user and a password',
      isSent: false,
      isPassing: true,
    },
  ],
  [/authentication failed|permission denied/, { code: 'ERR_STORE_REFUSED', isSent: false }],
  [
    // From etcd, from its gRPC server, and from a proxy.
    /request is too large|received message larger than max|HTTP 413/,
    {
      code: 'ERR_STORE_FAILED',
      text: "the request is too large: shorten its names, or raise etcd's --max-request-bytes and the limit of any proxy",
      isSent: false,
      isTooLarge: true,
    },
  ],
];

/** Classifies a failed request. @throws the error itself unless it is a gRPC or codec error */
export function failureOf(endpoint: string, error: unknown): Failure {
  if (error instanceof CodecError) {
    const text = `${error.message}: this is not etcd`;
    return { endpoint, code: 'ERR_STORE_REFUSED', text, isSent: true, cause: error };
  }
  if (!(error instanceof GrpcError)) throw error;
  const { message, status, isSent, isPassing, cause } = error;
  const text = message.replace(/^etcdserver: /, '');
  const told = { endpoint, text, isSent, isPassing, cause: cause ?? error };
  if (status === null) return { ...told, ...connectionFailure(endpoint, error) };
  const [, known] = ETCD_ERRORS.find(([pattern]) => pattern.test(message)) ?? [];
  if (known !== undefined) return { ...told, ...known };
  switch (status) {
    case STATUS.cancelled:
    case STATUS.deadlineExceeded:
    case STATUS.unavailable:
      return { ...told, code: 'ERR_STORE_UNREACHABLE' };
    case STATUS.unimplemented:
      return { ...told, code: 'ERR_STORE_REFUSED', text: `this is not etcd 3.4 or later: ${text}` };
    case STATUS.permissionDenied:
    case STATUS.unauthenticated:
      return { ...told, code: 'ERR_STORE_REFUSED' };
    default:
      return { ...told, code: 'ERR_STORE_FAILED' };
  }
}

/** Patterns in Node and OpenSSL errors, and their explanations. */
const TLS_PROBLEMS: readonly (readonly [RegExp, string])[] = [
  [/ALTNAME/, "the server's certificate is for another name"],
  [/CERT_HAS_EXPIRED/, "the server's certificate has expired"],
  [
    /SELF_SIGNED|UNABLE_TO|DEPTH_ZERO/,
    "the server's certificate is signed by an unknown authority: give it as ca",
  ],
  [
    /ALERT.*(CERTIFICATE|UNKNOWN_CA)|alert.*(certificate|unknown ca)/i,
    "it refuses the client's certificate",
  ],
  [/WRONG_VERSION|wrong version|packet length too long/, 'it does not speak TLS: use http://'],
];

function connectionFailure(
  endpoint: string,
  { message, cause, isPassing }: GrpcError,
): Pick<Failure, 'code' | 'text'> {
  const about = [cause, (cause as { cause?: unknown } | undefined)?.cause]
    .map((error) => (Error.isError(error) ? `${codeOf(error)} ${error.message}` : ''))
    .join(' ');
  const [, problem] = TLS_PROBLEMS.find(([pattern]) => pattern.test(about)) ?? [];
  if (problem !== undefined) return { code: 'ERR_STORE_REFUSED', text: `${problem} (${message})` };
  if (!isPassing && /protocol error/i.test(about)) {
    const other = endpoint.startsWith('http:') ? ', or it requires https://' : '';
    return {
      code: 'ERR_STORE_REFUSED',
      text: `it does not speak HTTP/2: this is not etcd${other}`,
    };
  }
  const isPlain = endpoint.startsWith('http:') && message.includes('at once');
  const hasNoTls = message.includes('before secure TLS connection');
  const hint = isPlain ? ': it may require https://' : hasNoTls ? ': it may require http://' : '';
  return { code: 'ERR_STORE_UNREACHABLE', text: `${message}${hint}` };
}

function codeOf(error: Error): string {
  return 'code' in error && typeof error.code === 'string' ? error.code : '';
}

/** Builds the error for a failed call. The most informative failure determines the code. */
export function storeError(failures: readonly Failure[], isWrite: boolean): TransportError {
  const code = CODES.find((each) => failures.some((failure) => failure.code === each));
  const lines = failures.map(({ endpoint, text }) => `${endpoint}: ${text}`);
  const mayHaveHappened = isWrite && failures.some(({ isSent }) => isSent);
  const warning = mayHaveHappened ? ' (the write may have been applied)' : '';
  const message = `etcd at ${lines.join('; ')}${warning}`;
  const cause = failures.at(-1)?.cause;
  const size = failures.some(({ isTooLarge }) => isTooLarge === true) ? { isTooLarge: true } : {};
  const fields = { mayHaveHappened, ...size, cause };
  return new TransportError(code ?? 'ERR_STORE_UNREACHABLE', message, fields);
}

const CODES: readonly StoreCode[] = [
  'ERR_STORE_FAILED',
  'ERR_STORE_NO_QUORUM',
  'ERR_STORE_REFUSED',
  'ERR_STORE_UNREACHABLE',
];
