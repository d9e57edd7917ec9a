// A long member list is encoded only for a host that has accepted the connection.
import assert from 'node:assert/strict';

import { NO_BYTES } from '../../../src/codec/index.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow } from '../../support/slow.ts';

// Without a handshake, only the transport can tell that.
for (const [wire, tellsOfOpening, expected] of [
  ['protobuf', false, 1],
  ['memberlist', true, 1],
  ['memberlist', false, 4],
] as const) {
  const transport = tellsOfOpening ? 'its transport' : 'a transport that never calls onOpen';
  slow(
    `one of 34 members reads its state ${expected === 1 ? 'only for open ports' : 'ahead'}, on the ${wire} wire with ${transport}`,
    async () => {
      const cluster = new MemberCluster();
      const [first, second] = await cluster.spawnJoined(33, { wire });
      assert.ok(first && second);
      let reads = 0;
      const localState = (): Uint8Array => {
        reads += 1;
        return NO_BYTES;
      };
      const { member, runtime } = await cluster.spawn(
        { wire },
        { delegates: { user: { localState } } },
      );
      const dial = runtime.transport.dial.bind(runtime.transport);
      if (!tellsOfOpening)
        runtime.transport.dial = (to, handlers) =>
          dial(to, { ...handlers, onOpen: () => undefined });
      await cluster.settle(member.join([first.host]));

      reads = 0;
      const closed = [1, 2, 3].map((port) => `${second.host}:${port}`);
      assert.equal(await cluster.settle(member.join([second.host, ...closed])), 1);
      assert.equal(reads, expected);
      await cluster.close();
    },
  );
}
