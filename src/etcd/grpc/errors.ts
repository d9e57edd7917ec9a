import { CodecError, TransportError } from '../../runtime/index.ts';
import { GrpcError } from '../../runtime/node/http2/index.ts';

/*
 * Maps etcd failures to four codes: unreachable, no quorum, access refused, or request failed.
 */

export type StoreCode =
  'ERR_STORE_UNREACHABLE' | 'ERR_STORE_NO_QUORUM' | 'ERR_STORE_REFUSED' | 'ERR_STORE_FAILED';

/** A failure at one endpoint. */
export interface Failure {
  readonly endpoint: string;
  readonly code: StoreCode;
  readonly text: string;
  /** Whether the request may have been applied despite the failure. */
  readonly isSent: boolean;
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
export const STATUS = {
  invalidArgument: 3,
  permissionDenied: 7,
  failedPrecondition: 9,
  unimplemented: 12,
  unavailable: 14,
  unauthenticated: 16,
} as const;

/** Classifies a failed request. @throws the error itself unless it is a gRPC or codec error */
export function failureOf(endpoint: string, error: unknown): Failure {
  if (error instanceof CodecError) {
    const text = `${error.message}: this is not etcd`;
    return { endpoint, code: 'ERR_STORE_REFUSED', text, isSent: true, cause: error };
  }
  if (!(error instanceof GrpcError)) throw error;
  const { message, status, isSent, cause } = error;
  const told = { endpoint, isSent, cause: cause ?? error };
  if (status === null) return { ...told, ...connectionFailure(endpoint, error) };
  const text = message.replace(/^etcdserver: /, '');
  if (status === STATUS.unavailable && /^etcdserver: no leader/.test(message)) {
    return {
      ...told,
      code: 'ERR_STORE_NO_QUORUM',
      text: 'it has no quorum',
      isSent: false,
    };
  }
  if (status === STATUS.unavailable && /timed out|leader changed/.test(message)) {
    return { ...told, code: 'ERR_STORE_NO_QUORUM', text: `it has no quorum: ${text}` };
  }
  if (status === STATUS.unavailable || /too many requests/.test(message)) {
    return { ...told, code: 'ERR_STORE_UNREACHABLE', text };
  }
  if (status === STATUS.unimplemented) {
    return { ...told, code: 'ERR_STORE_REFUSED', text: `this is not etcd 3.4 or later: ${text}` };
  }
  if (isAboutCredentials(status, message)) {
    const isMissing = /user name is empty|auth token is not provided/.test(message);
    const hint = isMissing ? 'it requires a user and a password' : text;
    return { ...told, code: 'ERR_STORE_REFUSED', text: hint };
  }
  return { ...told, code: 'ERR_STORE_FAILED', text };
}

function isAboutCredentials(status: number, message: string): boolean {
  const isStatus = status === STATUS.permissionDenied || status === STATUS.unauthenticated;
  return isStatus || /authentication failed|user name is empty|permission denied/.test(message);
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
  { message, cause }: GrpcError,
): Pick<Failure, 'code' | 'text'> {
  const about = [cause, (cause as { cause?: unknown } | undefined)?.cause]
    .map((error) => (error instanceof Error ? `${codeOf(error)} ${error.message}` : ''))
    .join(' ');
  const [, problem] = TLS_PROBLEMS.find(([pattern]) => pattern.test(about)) ?? [];
  if (problem !== undefined) return { code: 'ERR_STORE_REFUSED', text: `${problem} (${message})` };
  if (/protocol error/i.test(about)) {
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
  return new TransportError(code ?? 'ERR_STORE_UNREACHABLE', message, { mayHaveHappened, cause });
}

const CODES: readonly StoreCode[] = [
  'ERR_STORE_FAILED',
  'ERR_STORE_NO_QUORUM',
  'ERR_STORE_REFUSED',
  'ERR_STORE_UNREACHABLE',
];
