import { randomInt } from 'node:crypto';
import { connect } from 'node:net';

import type { GossipError } from '../../errors.ts';
import { CodecError, TimeoutError, TransportError } from '../../errors.ts';
import type { Address } from '../../network/transport.ts';
import type { AddressRecord, DnsAnswer } from './dns-message.ts';
import { decodeAnswer, encodeQuestion } from './dns-message.ts';
import { realTimeout } from '../timers.ts';
import { untraced } from '../untraced.ts';

/*
 * Sends one DNS query over its own TCP connection:
 *
 *   len16 question  ->
 *                   <-  len16 answer
 *
 * A UDP response may be truncated to one packet, so a name that lists a whole cluster would show only
 * some members. Each record type gets its own connection, because some servers close after one query, and
 * an error for one type says nothing about the other (RFC 7766 section 6.2.1).
 *
 * Invariant: `done` runs once, after the socket is destroyed. At most one 64 KiB message is buffered.
 */

/** A query and the server to send it to. */
export interface TcpQuestion {
  readonly server: Address;
  /** A valid DNS name, treated as fully qualified. */
  readonly host: string;
  readonly record: AddressRecord | 'SRV';
  /** Total timeout in milliseconds, including connecting. */
  readonly timeoutMs: number;
}

/** The records of an answer. */
export type Records = Pick<DnsAnswer, 'hosts' | 'services' | 'isCut'>;

const NONE: Records = { hosts: [], services: [], isCut: false };

/**
 * Queries one record type.
 *
 * @param done - receives an error or the records, which are empty if the server has none or refuses
 */
export function askOverTcp(
  { server, host, record, timeoutMs }: TcpQuestion,
  done: (error: GossipError | null, records: Records) => void,
): void {
  const id = randomInt(0x1_0000);
  const socket = untraced(() => connect({ host: server.host, port: server.port, noDelay: true }));
  let unread: Uint8Array = new Uint8Array(0);
  let isOver = false;
  const finish = (error: GossipError | null, records: Records): void => {
    if (isOver) return;
    isOver = true;
    timer.cancel();
    socket.destroy();
    done(error, records);
  };
  const breakOff = (cause?: unknown): void => {
    const text = `the connection to the name server ${server.host} failed`;
    finish(new TransportError('ERR_NAME_LOOKUP', text, { server: server.host, cause }), NONE);
  };
  const timer = realTimeout(timeoutMs, () => {
    const text = `${server.host} did not answer within ${timeoutMs} ms`;
    finish(new TimeoutError('ERR_TIMEOUT', text, { timeoutMs }), NONE);
  });
  socket.on('data', (chunk: Uint8Array) => {
    unread = Buffer.concat([unread, chunk]);
    if (unread.length < LENGTH_BYTES) return;
    const end = LENGTH_BYTES + (((unread[0] as number) << 8) | (unread[1] as number));
    if (unread.length < end) return;
    try {
      finish(null, recordsIn(unread.subarray(LENGTH_BYTES, end), id));
    } catch (error) {
      finish(error as GossipError, NONE);
    }
  });
  socket.on('end', () => breakOff());
  socket.on('error', breakOff);
  const question = encodeQuestion({ id, host, record });
  socket.write(Uint8Array.of(question.length >> 8, question.length & 0xff, ...question));
}

/** @throws CodecError unless the message is a response to our query */
function recordsIn(message: Uint8Array, expectedId: number): Records {
  const { id, responseCode, ...records } = decodeAnswer(message);
  if (id !== expectedId) throw new CodecError('ERR_CODEC_MALFORMED', 'wrong DNS response id');
  return responseCode === 0 ? records : NONE;
}

const LENGTH_BYTES = 2;
