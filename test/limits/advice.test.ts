// Each warning that advises to raise a limit: with a higher one, the same load raises none, and all arrives.
import assert from 'node:assert/strict';

import { GOSSIP_TYPE, wrapGossip } from '../../src/codec/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { encodeTableEvent } from '../../testkit/peers/messages.ts';
import { fullOnly, slowAfterFirst } from '../support/slow.ts';
import type { Walk } from './scene.ts';
import { keys, Scene } from './scene.ts';
import { sendToTables, strangerIn } from './stranger.ts';
import { CALLS } from './walks/calls.ts';
import { MEMBERSHIP } from './walks/membership.ts';

const declare = slowAfterFirst();
/** Only thirty members that join at once reach that limit. */
const declarerOf = (name: string) => (name === 'maxWaitingAnswers' ? fullOnly : declare);

type Load = (scene: Scene, limit: number) => ReturnType<Walk['reach']>;

/** The load with which a walk reaches this limit. */
function walkTo(name: string): Load {
  const walks = [CALLS, MEMBERSHIP].flatMap((it) => Object.values(it).flat());
  return walks.find(({ told }) => told.test(`WARN_LIMIT limits.${name}:`))!.reach;
}

const earlyWrites: Load = async (scene) => {
  const stranger = await strangerIn(scene);
  const write = { kind: 'create', time: 1, owner: 'n4', network: 'n', table: 'owned' } as const;
  for (const key of keys(5)) {
    const event = { ...write, key, value: new Uint8Array(1), residualReapSeconds: 0 };
    sendToTables(stranger, scene.a, wrapGossip(GOSSIP_TYPE.tableEvent, encodeTableEvent(event)));
  }
  await scene.world.sleep(10);
};

const indirectProbes: Load = async (scene) => {
  const { a, b, world } = scene;
  const stranger = await strangerIn(scene);
  const target = Uint8Array.from(b.node.host.split('.'), Number);
  const source = { sourceAddress: new Uint8Array(0), sourcePort: 0, sourceNode: '' };
  const probe = { node: b.node.name, target, port: 7946, wantsNack: false, ...source };
  for (let seq = 0; seq < 10; seq += 1)
    stranger.send(a.node, { type: 'indirectPing', seq, ...probe });
  await world.sleep(1_000);
};

const joinsAtOnce: Load = async (scene) => {
  await Promise.all(keys(4).map(() => scene.add()));
};

const batches: Load = async ({ a, b, c, world }) => {
  // Each member has room for its own.
  for (const { lasting, network, node } of [a, b, c])
    for (const key of keys(2))
      network.batch(() => {
        for (const half of 'xy') lasting.set(`${node.name}${key}${half}`.padEnd(100), 'v');
      });
  await world.sleep(5_000);
};

const memberOnFewNetworks: Load = async (scene, maxNetworksPerNode) => {
  await scene.add({ limits: { maxNetworksPerNode } });
  const { db } = await scene.world.spawn({ config: { limits: { maxNetworksPerNode: 10 } } });
  for (const name of ['x', 'y', 'z']) await db.joinNetwork(name);
  await scene.world.sleep(5_000);
  return () => db.stop();
};

const LIMITS: readonly (readonly [name: string, low: number, high: number, load?: Load])[] = [
  ['maxNodes', 4, 10],
  ['maxNetworks', 2, 10],
  ['maxNetworksPerNode', 2, 10, memberOnFewNetworks],
  ['maxMembers', 4, 20, (scene) => scene.world.sleep(60_000)],
  ['maxInboundLinks', 3, 10],
  ['maxQueuedEvents', 10, 1_000],
  ['maxQueuedBroadcasts', 64, 1_000],
  ['maxWaitingUserMessages', 64, 10_000],
  ['maxWaitingAnswers', 1, 64],
  ['maxEarlyEvents', 2, 10, earlyWrites],
  ['maxEarlyEventsPerOwner', 2, 10, earlyWrites],
  ['maxRelayedProbes', 2, 20, indirectProbes],
  ['maxConcurrentPushPulls', 1, 10, joinsAtOnce],
  ['maxBatchBytes', 2_000, 200_000, batches],
  [
    'maxWaitingBytes',
    100_000,
    2_000_000,
    async (scene) => {
      for (const key of keys(300)) scene.a.lasting.set(key, 'x'.repeat(1_000));
      await scene.world.sleep(5_000);
      await scene.add();
    },
  ],
];

for (const [name, low, high, load = walkTo(name)] of LIMITS)
  declarerOf(name)(`${name} is reached: a higher limit takes the same load`, async () => {
    for (const limit of [low, high])
      await simulate(
        { seed: 1, nodes: 0, config: { limits: { [name]: limit } } },
        async (world) => {
          const scene = await Scene.start(world);
          const end = await load(scene, limit);
          const told = scene.told.filter((it) => it.startsWith(`WARN_LIMIT limits.${name}:`));
          if (limit === low) return assert.match(told.join('\n'), /raise (it|the limit)/);
          assert.deepEqual(told, []);
          await scene.assertWorking();
          await end?.();
          await scene.assertRecovered();
        },
      );
  });
