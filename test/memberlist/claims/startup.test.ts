import assert from 'node:assert/strict';

import { Memberlist } from '../../../src/cluster/index.ts';
import type { Address } from '../../../src/runtime/index.ts';
import { createMemoryRuntime, simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

for (const wire of ['protobuf', 'memberlist'] as const) {
  slow(
    `gossip about an earlier process does not displace a starting node's own record: ${wire}`,
    async () => {
      await simulate({ nodes: 2, config: { wire } }, async (world) => {
        const { network } = world;
        const gossip: { bytes: Uint8Array; from: Address }[] = [];
        network.onPacket = (from, _to, bytes) => gossip.push({ bytes: bytes.slice(), from });
        const earlier = await world.spawn();
        await world.sleep(1_000);
        network.onPacket = null;
        await earlier.stop();

        // This transport delivers delayed packets as soon as it is bound, before any promise settles.
        const { name, host } = earlier;
        const runtime = createMemoryRuntime({ network, host, seed: 9 });
        const listen = runtime.transport.listen.bind(runtime.transport);
        runtime.transport.listen = (options, handlers, done) => {
          listen(options, handlers, (error, bound) => {
            done(error, bound);
            for (const { bytes, from } of gossip) handlers.onPacket(bytes, from);
          });
        };
        const node = await Memberlist.create({ wire, nodeName: name, bindAddress: host, runtime });
        const peer = world.node('n1');
        await node.join([peer.host]);
        await world.sleep(60_000);
        assert.equal(peer.db.member(name)?.state, 'alive');
        assert.equal(node.member(name)?.isLocal, true);
        await node.close();
      });
    },
  );
}
