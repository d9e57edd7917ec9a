import type { NetworkDBOptions } from '../networkdb/index.ts';
import type { Address } from '../runtime/index.ts';
import type { LinkSettings } from './network/paths.ts';
import type { SimNode, SimProcess } from './process.ts';
import type { TraceOptions } from './trace.ts';

/*
 * Argument types of `World` methods, and helpers that format them.
 */

/** Options for creating a world. */
export interface WorldOptions {
  /** Seeds all randomness; any integer. */
  readonly seed: number;
  /** Options of every node that `spawn` starts. */
  readonly config: NetworkDBOptions;
  /** Settings of every link. */
  readonly network: Partial<LinkSettings>;
  /** What the trace records. */
  readonly trace: TraceOptions;
  /** Whether checkers watch every node. Default false. */
  readonly checks?: boolean;
}

/** How long to wait for a condition. */
export interface UntilOptions {
  /** Virtual milliseconds after which the wait fails. Default 60000. */
  readonly withinMs?: number;
  /** Describes the condition in the timeout error. */
  readonly what?: string;
  /** Lets the scenario end while this wait is pending, which otherwise fails the simulation. Default false. */
  readonly mayOutlast?: boolean;
}

/** A place in the simulated network: a process, its name, or the address of a host. */
export type Place = SimProcess | string;

const SOURCE_LENGTH = 80;

/** Returns a condition's source code on one line, for error messages. */
export function sourceOf(condition: () => boolean): string {
  const source = String(condition).replaceAll(/\s+/g, ' ');
  const isLong = source.length > SOURCE_LENGTH;
  return `the condition ${isLong ? `${source.slice(0, SOURCE_LENGTH - 1)}…` : source}`;
}

/** Converts a note to text, even if it is not valid JSON, so that tracing does not fail a test. */
export function textOf(given: unknown): string {
  if (typeof given === 'string') return given;
  try {
    const text = JSON.stringify(given) as string | undefined;
    return text ?? String(given);
  } catch {
    return String(given);
  }
}

/** Returns the given join targets, or the oldest open node by default. */
export function joinTargets(
  join: readonly (SimNode | string)[] | false | undefined,
  nodes: readonly SimNode[],
): string[] {
  if (join === false) return [];
  if (join !== undefined) return join.map(targetOf);
  const oldest = nodes.find(({ openDb }) => openDb !== null);
  return oldest === undefined ? [] : [targetOf(oldest)];
}

/** Formats a target for `NetworkDB.join`. */
function targetOf(target: SimNode | string): string {
  if (typeof target === 'string') return target;
  const { host, port } = target.db.localMember;
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Parses `host:port` or `[v6]:port`. */
export function addressOf(endpoint: string): Address {
  const at = endpoint.lastIndexOf(':');
  return {
    host: endpoint.slice(0, at).replace(/^\[|\]$/g, ''),
    port: Number(endpoint.slice(at + 1)),
  };
}

/** Returns the name of a place for the trace. */
export function placeName(place: Place): string {
  return typeof place === 'string' ? place : place.name;
}
