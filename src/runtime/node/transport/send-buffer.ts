import type { Socket } from 'node:dgram';

/*
 * When a machine on the same subnet vanishes, Linux keeps the packets for it while it asks for the hardware address.
 * They count against the send buffer, with up to 208 KiB for each machine, which is also the buffer's default size. A
 * full buffer holds back the packets to healthy members too.
 *
 * Node shows a full buffer only once packets are waiting, and the kernel frees it only when it gives up on the machine,
 * after 3 s. So sending less at that point would come too late, and the buffer must be large from the start.
 */

type Buffered = Pick<Socket, 'getSendBufferSize' | 'setSendBufferSize'>;

/** Linux caps this at `net.core.wmem_max`, and then doubles it. Uncapped, it has room for 39 vanished machines. */
const WANTED_BYTES = 4 * 1024 * 1024;
const MIN_BYTES = 32 * 1024;

/** Requests a large buffer, halving the size until the system accepts it. Never shrinks the buffer, and never throws. */
export function enlargeSendBuffer(udp: Buffered): void {
  const givenBytes = attempt(() => udp.getSendBufferSize()) ?? Infinity;
  for (let size = WANTED_BYTES; size > Math.max(givenBytes, MIN_BYTES); size /= 2) {
    if (attempt(() => udp.setSendBufferSize(size)) !== null) return;
  }
}

/** @returns null if the system refuses the call, or the runtime lacks it */
function attempt<T>(call: () => T): T | null {
  try {
    return call();
  } catch {
    return null;
  }
}
