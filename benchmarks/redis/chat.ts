import type { Figures } from '../framework/bench.ts';
import { check } from '../framework/bench.ts';
import { pause } from '../clusters/cluster.ts';
import type { ChatOrder, ChatTold } from './chat-member.ts';
import { Process } from './process.ts';

/**
 * Runs socket.io servers with one client each. The first calls `fetchSockets()` in a loop while the last is killed or
 * frozen. Before the fault, every answer must list all sockets, or the run fails.
 */

const WARM_UP: ChatOrder = { callers: 10, durationMs: 1_500 };
const ASKED: ChatOrder = { callers: 10, durationMs: 8_000 };
const UNTIL_FAULT_MS = 1_000;

/** Runs both faults. @param where - port of the redis-server, and where its adapter is installed; null for ours */
export async function playChat(
  size: number,
  where: { readonly port: number; readonly folder: string } | null,
): Promise<Figures> {
  const killed = await playFault(size, where, 'SIGKILL');
  const frozen = await playFault(size, where, 'SIGSTOP');
  return {
    'killed-failed': killed.failed,
    'killed-longest-ms': killed.longestMs,
    'frozen-failed': frozen.failed,
    'frozen-longest-ms': frozen.longestMs,
  };
}

async function playFault(
  size: number,
  where: { readonly port: number; readonly folder: string } | null,
  signal: 'SIGKILL' | 'SIGSTOP',
): Promise<NonNullable<ChatTold['asked']>> {
  const servers: Process<ChatOrder, ChatTold>[] = [];
  try {
    for (let at = 0; at < size; at += 1) {
      const theirs = where === null ? null : ['redis', `${where.port}`, where.folder];
      const args = theirs ?? ['ours', servers[0]?.told.address ?? ''];
      servers.push(await Process.start('./chat-member.js', args));
    }
    await pause(UNTIL_FAULT_MS);
    const [first, last] = [servers[0], servers.at(-1)] as [
      (typeof servers)[0],
      (typeof servers)[0],
    ];
    const { asked: before } = await first.ask(WARM_UP, 'asked');
    check(before?.counts.every((count) => count === size) === true, 'all sockets in every answer');
    const asking = first.ask(ASKED, 'asked');
    await pause(UNTIL_FAULT_MS);
    last.kill(signal);
    const { asked } = await asking;
    check(
      asked?.counts.every((count) => count >= size - 1) === true,
      'the sockets of the surviving servers',
    );
    return asked as NonNullable<typeof asked>;
  } finally {
    for (const server of servers) server.kill();
  }
}
