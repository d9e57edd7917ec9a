import type { Canary } from './canary.ts';

/**
 * IPC messages between the demo's main process and its members. The channel carries only commands and observations:
 * members learn about each other through the cluster. Keys are sent over IPC to keep them off the command line.
 */

/** The network that all members join. */
export const NETWORK = 'demo';

/** The service that the backends register. */
export const SERVICE = 'orders';

/** The header by which the gateway knows the user. */
export const USER_HEADER = 'x-user';

/** The body of a backend's answer. */
export interface Answer {
  readonly name: string;
  readonly version: string;
}

/** The gateway in a {@link Snapshot}. */
export interface GatewayView {
  /** The backends in its registry's list. */
  readonly listed: readonly string[];
  /** How many requests it has sent to each backend, with retries. */
  readonly tries: Readonly<Record<string, number>>;
}

/** The tables that the demo compares with what was written. */
export const TABLES = ['endpoints', 'dataset', 'writes'] as const;

/** The name of a demo table. */
export type TableName = (typeof TABLES)[number];

/** What a member publishes about itself. */
export interface Endpoint {
  readonly host: string;
  readonly addresses: readonly string[];
  readonly ports: { readonly gossip: number };
  readonly pid: number;
  readonly node: string;
  readonly memory: { readonly rssBytes: number; readonly hostBytes: number };
}

/** A write that a member has made; `digest` is null for a delete. */
export interface Written {
  readonly table: TableName;
  readonly key: string;
  readonly digest: string | null;
}

/** The id of a payment, and its amount in cents. */
export type Payment = readonly [id: string, cents: number];

/** An entry as a member sees it, its value as a digest. */
export interface SeenEntry {
  readonly key: string;
  readonly owner: string;
  readonly digest: string;
}

/** Every entry a member sees. */
export type Dump = Readonly<Record<TableName, readonly SeenEntry[]>>;

/** A table in a {@link Snapshot}. */
export interface TableView {
  readonly entries: number;
  readonly hash: string;
}

/** A key of the cluster in a {@link Snapshot}. */
export interface KeyView {
  readonly fingerprint: string;
  readonly isPrimary: boolean;
  readonly heardMembers: number;
}

/** A member in a {@link Snapshot}. */
export interface MemberView {
  readonly name: string;
  readonly state: string;
  readonly port: number;
}

/** One member's view of everything, at one moment. */
export interface Snapshot {
  readonly members: readonly MemberView[];
  /** Members on the network of the demo, this one included. */
  readonly peers: number;
  readonly tables: Readonly<Record<TableName, TableView>>;
  /** Process id by member, from the endpoint records this member holds. */
  readonly pids: Readonly<Record<string, number>>;
  readonly keys: readonly KeyView[];
  /** Only on the gateway. */
  readonly gateway?: GatewayView;
  readonly healthScore: number;
  /** Number of writes by this member's write load so far. */
  readonly writes: number;
  readonly rssBytes: number;
  /** Processor time used since the start, user and system together. */
  readonly cpuMs: number;
}

/** The calls that a member accepts, with their inputs and replies. */
export interface Calls {
  /** Binds the sockets on loopback; the member is alone until it joins. */
  start: {
    input: {
      readonly name: string;
      readonly port: number;
      readonly key: Uint8Array;
      readonly file: string;
    };
    reply: { readonly port: number };
  };
  /** Joins the cluster. */
  join: { input: { readonly targets: readonly string[] }; reply: number };
  /** Joins the network and opens the tables. */
  enter: { input: null; reply: null };
  /** Starts an HTTP server, and registers it. */
  serve: { input: { readonly version: string }; reply: null };
  /** Has that server answer 503. */
  break: { input: null; reply: null };
  /** Ends the registration, and then closes the server. */
  withdraw: { input: null; reply: null };
  /** Starts a proxy to the backends, and replies with its URL. */
  openGateway: { input: null; reply: string };
  setCanary: { input: Canary; reply: null };
  /** Blocks the process, and replies once this file exists. */
  freeze: { input: { readonly until: string }; reply: null };
  publishEndpoint: { input: null; reply: readonly Written[] };
  publishDataset: { input: null; reply: readonly Written[] };
  startWrites: { input: null; reply: null };
  /** Stops the write load and returns all its writes, in order. */
  stopWrites: { input: null; reply: readonly Written[] };
  key: {
    input: { readonly step: 'add' | 'use' | 'remove'; readonly key: Uint8Array };
    reply: null;
  };
  /** Makes payments, and replies as soon as the last is confirmed. */
  pay: { input: { readonly count: number }; reply: readonly Payment[] };
  payments: { input: null; reply: readonly Payment[] };
  snapshot: { input: null; reply: Snapshot };
  dump: { input: null; reply: Dump };
  /** Leaves the cluster. The process keeps running until `close`. */
  leave: { input: null; reply: null };
  /** Closes without notifying the cluster. The process then exits on its own. */
  close: { input: null; reply: null };
}

/** Name of a call. */
export type CallName = keyof Calls;

/** A call on its way to a member. */
export type Request = {
  [Name in CallName]: {
    readonly id: number;
    readonly call: Name;
    readonly input: Calls[Name]['input'];
  };
}[CallName];

/** A membership event that a member reports. */
export type MemberEvent = 'join' | 'suspect' | 'fail' | 'leave' | 'nameConflict';

/** A message from a member: a reply, an error or an event. */
export type Report =
  | { readonly kind: 'reply'; readonly id: number; readonly reply: unknown }
  | { readonly kind: 'refusal'; readonly id: number; readonly reason: string }
  | { readonly kind: 'event'; readonly event: MemberEvent; readonly subject: string };
