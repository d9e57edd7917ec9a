import type { Socket } from 'node:dgram';

import type { Logger } from '../../logger.ts';

/*
 * The kernel buffers packets until the event loop reads them. A large cluster's gossip bursts must fit.
 */

type Buffered = Pick<Socket, 'getRecvBufferSize' | 'setRecvBufferSize'>;

/** Requests a large buffer, halving the size until the system accepts it. @returns the size granted */
export function enlargeReceiveBuffer(udp: Buffered): number {
  for (let size = WANTED_BYTES; size >= MIN_BYTES; size /= 2) {
    try {
      udp.setRecvBufferSize(size);
      break;
    } catch {
      // Try the next smaller size.
    }
  }
  return udp.getRecvBufferSize();
}

/**
 * Logs that the buffer is smaller than requested. Only once per process, as all sockets have the same limit.
 *
 * Linux silently caps the size at `net.core.rmem_max`.
 */
export function warnIfBufferSmall(grantedBytes: number, logger: Logger): void {
  if (grantedBytes >= WANTED_BYTES || hasWarned) return;
  hasWarned = true;
  const fields = { grantedBytes, wantedBytes: WANTED_BYTES, setting: 'net.core.rmem_max' };
  logger.info(fields, 'the system limits the receive buffer');
}

let hasWarned = false;
const WANTED_BYTES = 2 * 1024 * 1024;
const MIN_BYTES = 64 * 1024;
