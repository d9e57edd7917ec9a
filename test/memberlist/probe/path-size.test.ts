import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import {
  COMPOUND_HEADER_BYTES,
  COMPOUND_PART_BYTES,
  createWire,
  Keyring,
  splitCompound,
} from '../../../src/codec/index.ts';
import type { MemberlistOptions, Warning } from '../../../src/memberlist/index.ts';
import { SeededRandom } from '../../../src/runtime/index.ts';
import { seededEntropy } from '../../../src/simulator/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { slow, smallOr } from '../../support/slow.ts';

/*
 * Some paths, such as a filtered VPN, silently drop large packets while small ones get through.
 */

/** The UDP payload that fits a 1280-byte MTU over IPv4. */
const NARROW = { maxPacketBytes: 1_252 };

/** Starts joined members and records the path MTU warnings of each. */
async function start(
  cluster: MemberCluster,
  count: number,
  options: MemberlistOptions = {},
): Promise<{ nodes: MemberNode[]; warnings: Map<string, Warning[]> }> {
  const nodes = await cluster.spawnJoined(count, options);
  const warnings = new Map<string, Warning[]>();
  for (const { member } of nodes) {
    const told: Warning[] = [];
    warnings.set(member.name, told);
    member.on('warning', (warning) => {
      if (warning.code === 'WARN_PATH_MTU') told.push(warning);
    });
  }
  return { nodes, warnings };
}

/** Returns each member's maximum user message size, in bytes. */
function rooms(nodes: readonly MemberNode[]): number[] {
  return nodes.map(({ member }) => member.packetRoomBytes());
}

function sendLarge(from: MemberNode, to: MemberNode): void {
  for (let i = 0; i < 2; i += 1) from.member.sendBestEffort(to.member.name, new Uint8Array(1_250));
}

describe('a path that drops full packets', () => {
  slow('makes each member shrink its packets and warn once with the option to set', async () => {
    for (const wire of ['protobuf', 'memberlist'] as const) {
      const cluster = new MemberCluster(NARROW);
      const { nodes, warnings } = await start(cluster, 5, { wire });
      const [before = 0] = rooms(nodes);
      cluster.runFor(30_000);
      assert.deepEqual(new Set(rooms(nodes)), new Set([before - (1_400 - 1_232)]));
      cluster.runFor(300_000);
      for (const told of warnings.values()) {
        assert.equal(told.length, 1);
        const [{ message, fields } = assert.fail()] = told;
        assert.match(
          message,
          /TCP needs the right MTU too.* maxPacketBytes to 1232 on all members/,
        );
        assert.equal(fields['packetBytes'], 1_232);
      }
      await cluster.close();
    }
  });

  slow('is found by idle members if it narrows later, before they need it', async () => {
    const cluster = new MemberCluster();
    const { nodes } = await start(cluster, 2);
    const [a, b] = nodes as [MemberNode, MemberNode];
    const [before = 0] = rooms(nodes);
    cluster.runFor(30_000);
    cluster.network.setLink(a.host, b.host, NARROW);
    cluster.runFor(10 * 60_000);
    assert.deepEqual(rooms([a]), [before - (1_400 - 1_232)]);
    await cluster.close();
  });

  it('drops the queued broadcasts that no longer fit, counting their type byte', async () => {
    const cluster = new MemberCluster({ maxPacketBytes: 1_390 });
    const { nodes } = await start(cluster, 2, {
      gossip: { intervalMs: false, retransmitMult: 100 },
    });
    const { member } = nodes[0]!;
    const roomBytes = member.packetRoomBytes() - (1_400 - 1_232);
    const largest = roomBytes - COMPOUND_HEADER_BYTES - COMPOUND_PART_BYTES;
    const dropped: number[] = [];
    for (const size of [largest, largest + 1]) {
      member.broadcast(new Uint8Array(size), { finished: () => dropped.push(size) });
    }
    assert.ok(cluster.runUntil(() => member.packetRoomBytes() === roomBytes, 60_000));
    assert.deepEqual(dropped, [largest + 1]);
    await cluster.close();
  });

  it('is detected while full-size broadcasts ride on every ping and ack', async () => {
    const cluster = new MemberCluster(NARROW);
    const gossip = { intervalMs: false, retransmitMult: 100 } as const;
    const { nodes } = await start(cluster, 2, { gossip });
    const [before = 0] = rooms(nodes);
    for (const { member } of nodes) {
      for (let i = 0; i < 10; i += 1) member.broadcast(new Uint8Array(1_300));
    }
    cluster.runFor(20_000);
    assert.deepEqual(new Set(rooms(nodes)), new Set([before - (1_400 - 1_232)]));
    await cluster.close();
  });

  slow('to one member shrinks the packets of the affected senders until it is fixed', async () => {
    const cluster = new MemberCluster();
    const { nodes } = await start(cluster, 4);
    const [a, b, c, narrow] = nodes as [MemberNode, MemberNode, MemberNode, MemberNode];
    const [before = 0] = rooms(nodes);
    cluster.runFor(10_000);
    assert.deepEqual(rooms(nodes), [before, before, before, before]);
    const link = { maxPacketBytes: 1_000 };
    cluster.network.setLink(a.host, narrow.host, link);
    cluster.network.setLink(b.host, narrow.host, link);
    for (let minute = 0; minute < 20; minute += 1) {
      for (const node of [a, b, c]) sendLarge(node, narrow);
      cluster.runFor(60_000);
    }
    const least = before - (1_400 - 512);
    assert.deepEqual(rooms([a, b, c, narrow]), [least, least, before, before]);
    cluster.network.setLink(a.host, narrow.host, { maxPacketBytes: 65_507 });
    cluster.runFor(20 * 60_000);
    assert.deepEqual(rooms([a, b]), [before, least]);
    await cluster.settle(narrow.member.leave());
    cluster.runFor(3 * 60_000);
    assert.deepEqual(rooms([a, b]), [before, before]);
    await cluster.close();
  });

  slow('around one member is detected by all others within three probe rounds', async () => {
    const cluster = new MemberCluster();
    const { nodes } = await start(cluster, 19);
    const { member, host } = await cluster.spawn();
    for (const other of nodes) {
      cluster.network.setLink(host, other.host, NARROW);
      cluster.network.setLink(other.host, host, NARROW);
    }
    await cluster.settle(member.join([nodes[0]!.host]));
    const [before = 0] = rooms(nodes);
    cluster.runFor(3 * 20_000 + 10_000);
    assert.deepEqual(new Set(rooms(nodes)), new Set([before - (1_400 - 1_232)]));
    await cluster.close();
  });

  slow('is not inferred from random packet loss or a stalled member', async () => {
    for (const lossRate of smallOr([0.3], [0.05, 0.3])) {
      const cluster = new MemberCluster({ lossRate, jitterMs: 50 });
      const { nodes, warnings } = await start(cluster, 5, { suspicion: { mult: 10 } });
      for (let minute = 0; minute < smallOr(5, 15); minute += 1) {
        for (const node of nodes) sendLarge(node, nodes[0]!);
        nodes[minute % 5]!.runtime.pause(2_000);
        cluster.runFor(60_000);
      }
      assert.deepEqual([...warnings.values()].flat(), [], `${lossRate}`);
      await cluster.close();
    }
  });

  slow('is not probed for when packets already have the minimum size', async () => {
    const cluster = new MemberCluster();
    const sizes: number[] = [];
    cluster.network.onPacket = (_from, _to, bytes) => sizes.push(bytes.length);
    await start(cluster, 3, { maxPacketBytes: 512 });
    cluster.runFor(60_000);
    assert.ok(Math.max(...sizes) < 512);
    await cluster.close();
  });
});

describe('a padded ping', () => {
  slow('does not follow every probe that random loss takes', async () => {
    const cluster = new MemberCluster({ lossRate: 0.1 });
    await start(cluster, 3);
    cluster.runFor(60_000);
    let padded = 0;
    cluster.network.onPacket = (_from, _to, bytes) => {
      if (bytes.length > 1_300) padded += 1;
    };
    cluster.runFor(5 * 60_000);
    assert.ok(padded <= 3, `${padded} from three members in five minutes`);
    await cluster.close();
  });

  slow(
    'is sent every minute by a member that sends large packets, and rarely by an idle one',
    async () => {
      const cluster = new MemberCluster();
      const [busy, idle] = (await start(cluster, 2)).nodes as [MemberNode, MemberNode];
      cluster.runFor(30_000);
      const senders: string[] = [];
      cluster.network.onPacket = (from, _to, bytes) => {
        if (bytes.length > 1_300) senders.push(from.host);
      };
      for (let minute = 0; minute < 6; minute += 1) {
        sendLarge(busy, idle);
        cluster.runFor(60_000);
      }
      const counts = [busy, idle].map(({ host }) => senders.filter((each) => each === host).length);
      assert.deepEqual(counts, [6, 0]);
      await cluster.close();
    },
  );

  slow(
    'has the size under test in every envelope, and uses only existing message types',
    async () => {
      const key = new Uint8Array(32).fill(7);
      const cases: MemberlistOptions[] = [
        {},
        { label: 'cluster', encryption: { keys: [key] } },
        { wire: 'memberlist' },
        { wire: 'memberlist', label: 'cluster', encryption: { keys: [key] } },
        { wire: 'memberlist', protocolVersion: 5 },
      ];
      for (const options of cases) {
        const cluster = new MemberCluster();
        const datagrams: Uint8Array[] = [];
        cluster.network.onPacket = (_from, _to, bytes) => datagrams.push(bytes.slice());
        await start(cluster, 2, options);
        cluster.runFor(5_000);
        const padded = datagrams.filter(({ length }) => length > 1_300);
        assert.equal(padded.length, 2, 'one for each direction');
        const { wire: name = 'protobuf', label = '', encryption } = options;
        const wire = createWire(name, {
          keyring: new Keyring(encryption?.keys ?? [], [32]),
          label: new TextEncoder().encode(label),
          entropy: seededEntropy(new SeededRandom(1)),
          verifyIncoming: true,
          verifyOutgoing: true,
          compression: true,
        });
        for (const datagram of padded) {
          assert.ok(datagram.length >= 1_397 && datagram.length <= 1_400, `${datagram.length}`);
          const { parts } = splitCompound(wire.packets.open(datagram).message);
          const [ping, filler] = parts.map((part) => wire.decodePacketMessage(part));
          assert.equal(ping?.type, 'ping');
          assert.ok(filler?.type === 'ack' && filler.seq === 0);
        }
        await cluster.close();
      }
    },
  );
});
