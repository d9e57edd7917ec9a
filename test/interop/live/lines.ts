/*
 * The protocol between the runner and the programs that host members: one JSON object per line.
 * `../go/line/line.go` and `our-peer.ts` implement the same verbs, so a scenario can run with the
 * roles swapped.
 */

/** Any extra fields of a line. */
export type Fields = Readonly<Record<string, unknown>>;

/** Member options, named as in the Go program. Keys are hexadecimal, durations milliseconds. */
export interface NodeOptions {
  readonly address: string;
  /** 0 picks a free one. */
  readonly port: number;
  readonly keys: readonly string[];
  readonly label: string;
  readonly compression: boolean;
  readonly protocolVersion: number;
  readonly delegateVersion: number;
  readonly metadata: string;
  /** Length of the user state sent in each push/pull. */
  readonly stateBytes: number;
  readonly probeIntervalMs: number;
  readonly probeTimeoutMs: number;
  readonly pushPullIntervalMs: number;
  readonly gossipIntervalMs: number;
  readonly suspicionMult: number;
}

/** One request. Each verb reads the fields it needs. */
export interface Request {
  readonly id: number;
  readonly node: string;
  readonly do: string;
  readonly targets?: readonly string[];
  readonly to?: string;
  readonly text?: string;
  readonly bytes?: number;
  readonly key?: string;
  readonly network?: string;
  readonly table?: string;
  readonly value?: string;
  readonly count?: number;
  readonly options?: NodeOptions;
}

/** The reply to the request with the same id. `error` is set on failure. */
export interface Reply extends Fields {
  readonly id: number;
  readonly error?: string;
  /** The error code, from our members only. */
  readonly code?: string;
}

/** An unsolicited event. */
export interface PeerEvent extends Fields {
  readonly event: string;
  readonly node: string;
}

/** A member as a program lists it. */
export interface ListedMember {
  readonly name: string;
  readonly metadata: string;
}
