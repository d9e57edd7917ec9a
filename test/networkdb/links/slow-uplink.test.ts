import assert from 'node:assert/strict';

import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

for (const { receivers, count, bytesPerSecond } of [
  { receivers: 5, count: 5, bytesPerSecond: 125_000 },
  { receivers: 15, count: 2, bytesPerSecond: 125_000 },
  { receivers: 2, count: 3, bytesPerSecond: 16_000 },
  // A link waits behind the others' bytes for longer than it may usually be silent.
  { receivers: 8, count: 1, bytesPerSecond: 4_000 },
  // One record takes longer than a link may be silent.
  { receivers: 1, count: 1, bytesPerSecond: 2_500 },
]) {
  slow(
    `an uplink of ${bytesPerSecond} B/s carries large messages to ${receivers} members, each once`,
    async () => {
      const network = { latencyMs: 150 };
      const options = {
        seed: 1,
        nodes: receivers + 1,
        network,
        config: { profile: 'wan' },
      } as const;
      await simulate(options, async (world) => {
        const networks = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
        const [sender, ...others] = networks.map((each) => each.channel('pictures'));
        const watches = others.map((channel) => channel.watch());
        const { db, host } = world.node('n1');
        const losses: unknown[] = [];
        db.on('messagesLost', (loss) => losses.push(loss));
        await world.sleep(5_000);
        world.network.setBandwidth(host, bytesPerSecond);
        for (let sent = 0; sent < count; sent += 1) await sender!.publish(new Uint8Array(100_000));
        const neededBytes = receivers * count * 100_000;
        await world.sleep((1_200 * neededBytes) / bytesPerSecond + 5_000);
        assert.deepEqual(losses, []);
        assert.deepEqual(
          new Set(watches.map(({ bufferedCount }) => bufferedCount)),
          new Set([count]),
        );
        const sentBytes = db.stats().membership.counters['streams.sentBytes'] ?? 0;
        assert.ok(sentBytes < 1.1 * neededBytes, `${sentBytes} bytes for ${neededBytes}`);
      });
    },
  );
}
