import { decodeBody, encodeBody } from '../bytes/protobuf.ts';
import { requireName } from '../field-checks.ts';
import { malformedError } from '../errors.ts';
import { networkdb as schema } from '../generated/networkdb.js';

/*
 * The handshake and receipts of a channel session with a member of release 0.2. Batches are numbered from 1, modulo 2^32.
 */

/** Size of the random id of a process. */
export const PROCESS_ID_BYTES = 8;

/** The sender's request to start or resume a session. */
export interface ChannelGreeting {
  /** The sender's name. */
  readonly from: string;
  /** The intended receiver. Another node may have taken over its address. */
  readonly to: string;
  /** 8 random bytes that identify the sender's process. */
  readonly process: Uint8Array;
  /** uint32; increases with each session that the process starts. */
  readonly session: number;
  /** The last acknowledged batch, or 0 in a new session. */
  readonly arrived: number;
}

/** The receiver's acknowledgement of the greeting, and later of batches. */
export interface ChannelReceipt {
  /** Last batch of the session that has arrived. */
  readonly arrived: number;
  /** Whether the sender must pause because a reader's queue is full. */
  readonly isFull: boolean;
}

export function encodeChannelGreeting(greeting: ChannelGreeting): Uint8Array {
  return encodeBody(schema.ChannelGreeting, greeting);
}

/** Reads a greeting. @throws CodecError */
export function decodeChannelGreeting(bytes: Uint8Array): ChannelGreeting {
  const m = decodeBody('channel greeting', schema.ChannelGreeting, bytes);
  const [from, to] = [requireName(m.from), requireName(m.to)];
  if (m.process.length !== PROCESS_ID_BYTES) throw malformedError('a process id must be 8 bytes');
  return { from, to, process: m.process, session: m.session, arrived: m.arrived };
}

export function encodeChannelReceipt(receipt: ChannelReceipt): Uint8Array {
  return encodeBody(schema.ChannelReceipt, receipt);
}

/** Reads a receipt. @throws CodecError */
export function decodeChannelReceipt(bytes: Uint8Array): ChannelReceipt {
  const { arrived, isFull } = decodeBody('channel receipt', schema.ChannelReceipt, bytes);
  return { arrived, isFull };
}
