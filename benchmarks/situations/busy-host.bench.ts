import { join, joinNetwork, startMember } from '../clusters/cluster.ts';
import { startOther } from '../clusters/other-process.ts';
import type { AnyBench, Figures } from '../framework/bench.ts';
import { benchOf, check } from '../framework/bench.ts';
import { warmMedian } from '../framework/passes.ts';
import { VALUE_BYTES } from '../framework/workload.ts';

/* A member fetches `size` entries from another process, while its application blocks every turn for 20 ms. */

const TURN_MS = 20;
const WAIT_TIMEOUT_MS = 120_000;

async function fetchWhileBusy(at: number, port: number, size: number): Promise<Figures> {
  const member = await startMember(at);
  const cell = new Int32Array(new SharedArrayBuffer(4));
  try {
    await join(member, port);
    const fetch = { isOver: false };
    const startedAt = performance.now();
    const joining = joinNetwork(member).finally(() => (fetch.isOver = true));
    let turns = 0;
    for (; !fetch.isOver || member.table?.size !== size; turns += 1) {
      check(performance.now() - startedAt < WAIT_TIMEOUT_MS, 'all entries');
      Atomics.wait(cell, 0, 0, TURN_MS);
      await new Promise(setImmediate);
    }
    const tookMs = performance.now() - startedAt;
    await joining;
    return {
      'us-per-entry': (1_000 * tookMs) / size,
      'per-second': (1_000 * size) / tookMs,
      share: 1 - (turns * TURN_MS) / tookMs,
    };
  } finally {
    await member.db.leave();
    await member.db.close();
  }
}

export const busyHost: AnyBench = benchOf({
  name: 'busy-host',
  subject: {},
  play: async (_, { size, budgetMs }) => {
    const holder = { at: 1, entries: size, warmUp: 0, valueBytes: VALUE_BYTES, port: 0 };
    const { child, port } = await startOther({ ...holder, wire: 'protobuf' });
    let at = 1;
    try {
      return await warmMedian(budgetMs, () => fetchWhileBusy((at += 1), port, size));
    } finally {
      child.kill();
    }
  },
});
