import { isBytes } from '../runtime/index.ts';
import type { Address, LogFields, Logger } from '../runtime/index.ts';
import type { RunningHash } from '../runtime/node/index.ts';
import { nodeSha256 } from '../runtime/node/index.ts';
import { checkArgument, checkOptions } from './arguments.ts';

/*
 * The ordered record of a run. The hash covers the whole run, including every packet's bytes. Of the
 * readable lines, only the newest are kept.
 */

/**
 * The kind of a trace line: `process` lifecycle and notes, a `member` event, a `network` or name service
 * change, a node's `log` line, a scenario's `note` and, if enabled, a `packet`, `stream` or table `entry`.
 */
export type TraceKind =
  | 'process'
  | 'member'
  | 'network'
  | 'log'
  | 'note'
  | 'packet'
  | 'stream'
  | 'entry';

/** One thing that happened. */
export interface TraceLine {
  /** Virtual milliseconds since the start. */
  readonly atMs: number;
  readonly kind: TraceKind;
  /** The process it happened in; empty for network events. */
  readonly process: string;
  readonly text: string;
}

/** Selects trace lines. An omitted field matches every line. */
export interface TraceFilter {
  /** Only lines of this process. An unknown name matches nothing. */
  readonly process?: string;
  readonly kinds?: readonly TraceKind[];
  readonly fromMs?: number;
  readonly toMs?: number;
  /** Only lines that contain this text. */
  readonly text?: string;
}

/** Controls what the trace records. */
export interface TraceOptions {
  /** Lines kept; older ones are forgotten. Default 100000. */
  readonly maxLines?: number;
  /** A line for every packet too; the hash covers them anyway. Default false. */
  readonly packets?: boolean;
  /** A line for every stream opened: joins, push/pulls, bulk syncs and oversized messages. Default false. */
  readonly streams?: boolean;
  /** A line for every entry that a node writes, deletes or accepts from a peer. Default false. */
  readonly writes?: boolean;
  /** The minimum level of log lines to keep; `none` disables them. Default `info`. */
  readonly logLevel?: 'debug' | 'info' | 'warn' | 'error' | 'none';
}

const FILTER_FIELDS = ['process', 'kinds', 'fromMs', 'toMs', 'text'];
const KINDS: readonly TraceKind[] = [
  ...(['process', 'member', 'network', 'log'] as const),
  ...(['note', 'packet', 'stream', 'entry'] as const),
];
const UNHASHED_BYTES = 65_536;
/** Time, payload length, and each endpoint's host length and port. Hosts are IP literals. */
const PACKET_HEAD_BYTES = 8 + 4 + 2 * 3;

const encoder = new TextEncoder();

const LEVELS = ['debug', 'info', 'warn', 'error', 'none'] as const;

/** The record of one run. */
export class Trace {
  readonly #now: () => number;
  readonly #maxLines: number;
  readonly #hasPackets: boolean;
  /** Whether streams have lines. @internal */
  readonly hasStreams: boolean;
  /** Whether entries of tables have lines. @internal */
  readonly hasWrites: boolean;
  readonly #logLevel: number;
  readonly #hash: RunningHash = nodeSha256();
  /** Buffers hash input, because a call per packet costs more than the hashing. */
  readonly #unhashed = new Uint8Array(UNHASHED_BYTES);
  readonly #unhashedView = new DataView(this.#unhashed.buffer);
  #unhashedLength = 0;
  #lines: TraceLine[] = [];
  #packetCount = 0;

  constructor(now: () => number, options: TraceOptions = {}) {
    this.#now = now;
    this.#maxLines = options.maxLines ?? 100_000;
    this.#hasPackets = options.packets ?? false;
    this.hasStreams = options.streams ?? false;
    this.hasWrites = options.writes ?? false;
    this.#logLevel = LEVELS.indexOf(options.logLevel ?? 'info');
  }

  /** Records a line. */
  add(kind: TraceKind, who: string, text: string): void {
    this.#hashed(`${this.#now()} ${kind} ${who} ${text}\n`);
    this.#keep(kind, who, text);
  }

  /** Records a packet as it is sent. */
  addPacket(from: Address, to: Address, bytes: Uint8Array): void {
    this.#packetCount += 1;
    this.#hashPacket(from, to, bytes);
    if (!this.#hasPackets) return;
    const text = `${from.host}:${from.port} > ${to.host}:${to.port} ${bytes.length} bytes`;
    this.#keep('packet', '', text);
  }

  /** Records a stream as it opens. */
  addStream(from: Address, to: Address): void {
    this.add('stream', '', `${from.host}:${from.port} > ${to.host}:${to.port}`);
  }

  /** Returns a logger that writes to this trace. */
  logger(who: string): Logger {
    const at = (level: (typeof LEVELS)[number]) => {
      if (LEVELS.indexOf(level) < this.#logLevel) return () => undefined;
      return (fields: LogFields, message: string) => {
        this.add('log', who, `${level} ${message}${shownFields(fields)}`);
      };
    };
    return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
  }

  /** Packets sent so far. */
  get packetCount(): number {
    return this.#packetCount;
  }

  /** The hex SHA-256 of the run so far, including packet bytes. The same seed gives the same hash. */
  get hash(): string {
    this.#flush();
    return this.#hash.digest();
  }

  /** Returns the kept lines, oldest first. @throws StateError with `ERR_ARGUMENT_INVALID` for a bad filter */
  lines(filter: TraceFilter = {}): readonly TraceLine[] {
    checkFilter(filter);
    const kept = this.#lines.slice(-this.#maxLines);
    return kept.filter((line) => matches(line, filter)).map((line) => Object.freeze(line));
  }

  /** Formats the kept lines as text. @throws as {@link Trace.lines} */
  toText(filter: TraceFilter = {}): string {
    return this.lines(filter)
      .map((line) => {
        const at = (line.atMs / 1000).toFixed(3).padStart(10);
        return `${at} ${line.kind.padEnd(7)} ${line.process.padEnd(8)} ${line.text}`;
      })
      .join('\n');
  }

  /** Adds a line to the hash as UTF-8. */
  #hashed(text: string): void {
    const maxBytes = 3 * text.length;
    if (this.#unhashedLength + maxBytes > UNHASHED_BYTES) this.#flush();
    if (maxBytes > UNHASHED_BYTES) this.#hash.update(text);
    else this.#unhashedLength += this.#writeText(text);
  }

  /** Returns the bytes written. Most lines are short ASCII, where a loop is faster than the encoder. */
  #writeText(text: string): number {
    const bytes = this.#unhashed;
    const start = this.#unhashedLength;
    for (let i = 0; i < text.length; i += 1) {
      const code = text.charCodeAt(i);
      if (code > 0x7f) return encoder.encodeInto(text, bytes.subarray(start)).written;
      bytes[start + i] = code;
    }
    return text.length;
  }

  /** Hashes the time, both endpoints and the bytes. Every field has a fixed or prefixed length. */
  #hashPacket(from: Address, to: Address, bytes: Uint8Array): void {
    const headBytes = PACKET_HEAD_BYTES + from.host.length + to.host.length;
    if (this.#unhashedLength + headBytes + bytes.length > UNHASHED_BYTES) this.#flush();
    this.#unhashedView.setFloat64(this.#unhashedLength, this.#now());
    this.#unhashedView.setUint32(this.#unhashedLength + 8, bytes.length);
    this.#unhashedLength += 12;
    this.#addEndpoint(from);
    this.#addEndpoint(to);
    if (this.#unhashedLength + bytes.length > UNHASHED_BYTES) {
      this.#flush();
      this.#hash.update(bytes);
      return;
    }
    this.#unhashed.set(bytes, this.#unhashedLength);
    this.#unhashedLength += bytes.length;
  }

  #addEndpoint({ host, port }: Address): void {
    let at = this.#unhashedLength;
    this.#unhashed[at] = host.length;
    for (let i = 0; i < host.length; i += 1) this.#unhashed[(at += 1)] = host.charCodeAt(i);
    this.#unhashedView.setUint16(at + 1, port);
    this.#unhashedLength = at + 3;
  }

  #flush(): void {
    if (this.#unhashedLength === 0) return;
    this.#hash.update(this.#unhashed.subarray(0, this.#unhashedLength));
    this.#unhashedLength = 0;
  }

  #keep(kind: TraceKind, who: string, text: string): void {
    this.#lines.push({ atMs: this.#now(), kind, process: who, text });
    if (this.#lines.length > 2 * this.#maxLines) this.#lines = this.#lines.slice(-this.#maxLines);
  }
}

/** The point where two runs diverge. */
export interface TraceDifference {
  /** Index among the kept lines. */
  readonly index: number;
  readonly left: TraceLine | null;
  readonly right: TraceLine | null;
}

/**
 * Returns the first line where two traces differ, or null if all kept lines match. The hashes may
 * still differ, because packets have lines only with the `packets` option.
 *
 * @throws StateError with `ERR_ARGUMENT_INVALID` unless both are traces, such as `result.trace`
 */
export function compareTraces(left: Trace, right: Trace): TraceDifference | null {
  checkTrace('left', left);
  checkTrace('right', right);
  const [a, b] = [left.lines(), right.lines()];
  const length = Math.max(a.length, b.length);
  for (let index = 0; index < length; index += 1) {
    const [one, other] = [a[index] ?? null, b[index] ?? null];
    if (JSON.stringify(one) !== JSON.stringify(other)) return { index, left: one, right: other };
  }
  return null;
}

/** Returns a short hex SHA-256 of the parts. */
export function digestOf(...parts: readonly (string | Uint8Array)[]): string {
  const hash = nodeSha256();
  for (const part of parts) hash.update(part);
  return hash.digest().slice(0, 16);
}

function checkTrace(argument: string, value: unknown): void {
  checkArgument(value instanceof Trace, argument, value, 'a Trace, such as `result.trace`');
}

function checkFilter(filter: TraceFilter): void {
  checkOptions('trace filter', filter, FILTER_FIELDS);
  const { kinds } = filter;
  for (const field of ['process', 'text'] as const) {
    const value: unknown = filter[field];
    checkArgument(value === undefined || typeof value === 'string', field, value, 'text');
  }
  for (const field of ['fromMs', 'toMs'] as const) {
    const value: unknown = filter[field];
    const isTime = typeof value === 'number' && !Number.isNaN(value);
    checkArgument(value === undefined || isTime, field, value, 'a number of milliseconds');
  }
  const { fromMs = -Infinity, toMs = Infinity } = filter;
  checkArgument(fromMs <= toMs, 'toMs', toMs, `no less than fromMs, which is ${fromMs}`);
  const isList = kinds === undefined || Array.isArray(kinds);
  checkArgument(isList, 'kinds', kinds, 'an array');
  for (const kind of kinds ?? []) {
    checkArgument(KINDS.includes(kind), 'kinds', kind, `some of ${KINDS.join(', ')}`);
  }
}

function matches(line: TraceLine, filter: TraceFilter): boolean {
  const { kinds, fromMs = -Infinity, toMs = Infinity, text = '' } = filter;
  if (filter.process !== undefined && line.process !== filter.process) return false;
  if (kinds !== undefined && !kinds.includes(line.kind)) return false;
  return line.atMs >= fromMs && line.atMs <= toMs && line.text.includes(text);
}

function shownFields(fields: LogFields): string {
  const parts = Object.entries(fields).map(([name, value]) => `${name}=${shown(value)}`);
  return parts.length === 0 ? '' : ` (${parts.join(', ')})`;
}

/** Formats a value without stack traces, which differ between Node versions. */
function shown(value: unknown): string {
  if (value instanceof Error) return JSON.stringify(value.message);
  if (isBytes(value)) return `${value.length} bytes`;
  return JSON.stringify(value, (_key, inner: unknown) =>
    inner instanceof Error ? inner.message : typeof inner === 'bigint' ? String(inner) : inner,
  );
}
