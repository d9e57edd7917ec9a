import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { json } from '../../src/index.ts';
import { SeededRandom } from '../../src/runtime/index.ts';
import type { LinkSettings } from '../../src/simulator/index.ts';
import { MemoryNetwork, simulate, VirtualClock } from '../../src/simulator/index.ts';
import { runVirtual } from '../support/drivers.ts';
import type { StreamLog, TestNode } from '../support/ports/transport-harness.ts';
import { assertCode, pattern, TestCluster } from '../support/ports/transport-harness.ts';
import { slow } from '../support/slow.ts';

const [A, B] = ['10.0.0.1', '10.0.0.2'] as const;

/** Two hosts with a round trip of 10 ms. */
class Path {
  readonly clock = new VirtualClock();
  readonly network: MemoryNetwork;

  constructor(settings: Partial<LinkSettings> = {}) {
    const random = new SeededRandom(1);
    this.network = new MemoryNetwork({ clock: this.clock, random, latencyMs: 5, ...settings });
  }

  start(host: string): Promise<TestNode> {
    return new TestCluster({
      host,
      create: () => this.network.transport({ host }),
      run: runVirtual(this.clock),
      settle: async () => undefined,
      problems: () => [],
    }).start();
  }

  /** Opens a stream from A to B. */
  async connect(): Promise<{ write: (bytes: Uint8Array) => void; received: StreamLog }> {
    const [a, b] = [await this.start(A), await this.start(B)];
    const { connection } = a.dial(b.address);
    this.clock.runFor(100);
    const [received] = b.accepted;
    assert.ok(connection !== null && received !== undefined);
    return { write: (bytes) => void connection.write(bytes), received };
  }

  /** Loses all stream packets in one direction for a time. */
  loseAll(from: string, to: string, durationMs: number): void {
    this.network.setLink(from, to, { streamLossRate: 1 });
    this.clock.schedule(durationMs, () => this.network.setLink(from, to, { streamLossRate: 0 }));
  }

  /** Runs the clock, and returns how long it took until a stream first had an event. */
  timeUntil(event: string, stream: StreamLog): number {
    const since = this.clock.now();
    let at = Infinity;
    stream.onEvent = (heard) => {
      if (heard === event) at = Math.min(at, this.clock.now());
    };
    this.clock.runFor(9_000);
    return at - since;
  }
}

describe('a simulated stream under loss', () => {
  it('loses nothing by lossRate alone', async () => {
    const path = new Path({ lossRate: 1 });
    const { write, received } = await path.connect();
    write(Uint8Array.of(1));
    assert.equal(path.timeUntil('data', received), 5);
  });

  it('resends a lone packet after a timeout that doubles with each loss', async () => {
    const delays: number[] = [];
    for (const outageMs of [1, 300, 700]) {
      const path = new Path();
      const { write, received } = await path.connect();
      path.loseAll(A, B, outageMs);
      write(Uint8Array.of(1));
      delays.push(path.timeUntil('data', received));
    }
    assert.deepEqual(delays, [210 + 5, 210 + 420 + 5, 210 + 420 + 840 + 5]);
  });

  it('holds later data behind a loss, and resends a round trip after that data got through', async () => {
    const path = new Path();
    const { write, received } = await path.connect();
    path.loseAll(A, B, 1);
    write(Uint8Array.of(1));
    path.clock.schedule(20, () => write(Uint8Array.of(2)));
    assert.equal(path.timeUntil('data', received), 20 + 10 + 5);
    assert.deepEqual([...received.bytes], [1, 2]);
  });

  it('repeats either half of a handshake after one second, and then after two more', async () => {
    for (const [from, to] of [[A, B] as const, [B, A] as const]) {
      const path = new Path();
      const [a, b] = [await path.start(A), await path.start(B)];
      path.loseAll(from, to, 1_500);
      assert.equal(path.timeUntil('open', a.dial(b.address)), 3_000 + 10);
    }
  });

  it('fails a dial at its timeout if everything is lost', async () => {
    const path = new Path({ streamLossRate: 1 });
    const [a, b] = [await path.start(A), await path.start(B)];
    const dial = a.dial(b.address);
    path.clock.runFor(10_001);
    assertCode(dial, 'ERR_DIAL_FAILED');
  });

  it('delivers every byte once and in order', async () => {
    const path = new Path({ jitterMs: 3 });
    const { write, received } = await path.connect();
    path.network.setLinks({ streamLossRate: 0.2 });
    const bytes = pattern(500_000);
    for (let at = 0, size = 1; at < bytes.length; at += size, size = ((size * 7) % 9_001) + 1) {
      write(bytes.subarray(at, at + size));
      path.clock.runFor(size % 50);
    }
    path.clock.runFor(9_000);
    assert.ok(Buffer.from(bytes).equals(received.bytes));
    assert.ok((path.network.counters()['streams.lost'] ?? 0) > 50);
  });

  slow('gives flushes at 5 % loss the slow tail that they have on Linux', async () => {
    // Three members on loopback, with nftables dropping 5 % of all packets, gave 320 to 380 ms.
    const KERNEL_P99_MS = 350;
    const network = { latencyMs: 0.2, lossRate: 0.05, streamLossRate: 0.05 };
    const { value: times } = await simulate({ nodes: 3, network }, async (world) => {
      const [writer] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('shop')));
      assert.ok(writer !== undefined);
      const waits: number[] = [];
      for (let round = 0; round < 300; round += 1) {
        const since = world.now;
        writer.table('flags', json()).set('flag', round);
        await writer.flush();
        waits.push(world.now - since);
        await world.sleep(10);
      }
      return waits.sort((a, b) => a - b);
    });
    const p99Ms = times.at(-4) ?? 0;
    assert.ok(p99Ms > KERNEL_P99_MS / 2 && p99Ms < KERNEL_P99_MS * 2, `${p99Ms} ms`);
  });
});
