/* What a process of the benchmark needs from a system. */

export const HOST = '127.0.0.1';

/** A setting, or the address of a backend. */
export interface Value {
  readonly host: string;
  readonly port: number;
}

/** Where a process finds its library and the others. */
export interface Place {
  /** The folder with our compiled package, or with the peers' `node_modules`. */
  readonly folder: string;
  /** Of the server, or of the first member. It is 0 in that member. */
  readonly port: number;
  readonly certificate: string;
}

/** What Keyv asks of a store. */
export interface Store {
  get(key: string): unknown;
  set(key: string, text: string): unknown;
}

type Found = Value | undefined;

/** A local copy may answer at once. */
export interface Client {
  /** The port for the other members to join. */
  readonly port?: number;
  getSetting(key: string): Found | Promise<Found>;
  setSetting(key: string, value: Value): unknown;
  /** Lists this process as a backend. */
  register(address: Value): unknown;
  /** One of the backends. */
  pick(): Found | Promise<Found>;
  readonly store: Store;
}

export function parse(text: string | null | undefined): Found {
  return text === null || text === undefined ? undefined : (JSON.parse(text) as Value);
}

/** @returns a function that takes the items of a list in turn */
export function inTurn(): <T>(list: readonly T[]) => T | undefined {
  let turn = 0;
  return (list) => list[(turn += 1) % list.length];
}
