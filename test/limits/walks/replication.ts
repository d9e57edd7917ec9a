import assert from 'node:assert/strict';
import { mock } from 'node:test';

import type { ComparedRange } from '../../../src/codec/index.ts';
import {
  encodeBulkSync,
  encodeComparison,
  encodeCompoundMessage,
  encodeNodeEvent,
  GOSSIP_TYPE,
  MAX_COMPARED_RANGES,
  wrapGossip,
} from '../../../src/codec/index.ts';
import { utf8 } from '../../../src/index.ts';
import { keyspaceOf } from '../../../src/networkdb/store/keyspaces.ts';
import { encodeTableEvent } from '../../../testkit/peers/messages.ts';
import type { Scene, Walks } from '../scene.ts';
import { keys } from '../scene.ts';
import { sendToTables, strangerIn } from '../stranger.ts';

/** Says that the asker holds none of the entries. */
const NO_ENTRIES: ComparedRange = {
  owner: 'z',
  time: 2 ** 50,
  hash: 0,
  kind: 'ids',
  hashes: [],
  late: [],
};

function comparison({ b }: Scene, number: number, ranges: readonly ComparedRange[]): Uint8Array {
  const keyspaces = [{ name: keyspaceOf('n', 'owner'), ranges }];
  const request = { node: b.node.name, isAnswer: false, number, settled: 1, keyspaces };
  return wrapGossip(GOSSIP_TYPE.comparison, encodeComparison(request));
}

/** The limits on how writes travel. */
export const REPLICATION: Walks = {
  'events of unknown owners, buffered for 5 s': (
    ['maxEarlyEvents', 'maxEarlyEventsPerOwner'] as const
  ).map((name) => ({
    of: name,
    config: { limits: { [name]: 2 } },
    told: new RegExp(`^WARN_LIMIT limits.${name}:`),
    reach: async (scene) => {
      const stranger = await strangerIn(scene);
      const owner = 'n4';
      for (const key of keys(5)) {
        const event = {
          kind: 'create',
          time: 1,
          owner,
          network: 'n',
          table: 'owned',
          key,
          value: new Uint8Array(1),
          residualReapSeconds: 0,
        } as const;
        sendToTables(
          stranger,
          scene.a,
          wrapGossip(GOSSIP_TYPE.tableEvent, encodeTableEvent(event)),
        );
      }
      await scene.world.sleep(10);
      assert.equal(scene.a.node.db.stats().tables.earlyEvents, 2);
      return async () => {
        const { node, owned } = await scene.add();
        assert.equal(node.name, owner);
        for (const key of keys(5)) owned.set(key, 'v');
        await scene.agreement();
        assert.equal(scene.a.node.db.stats().tables.earlyEvents, 0);
      };
    },
  })),
  comparisons: [
    {
      told: /^tables.comparisons.refused/,
      reach: async (scene) => {
        const { a, b, world } = scene;
        for (const key of keys(500)) a.owned.set(key, 'v');
        await a.network.flush();
        const requests = keys(12).map((_, at) => comparison(scene, 1_000 + at, [NO_ENTRIES]));
        sendToTables(await strangerIn(scene), a, encodeCompoundMessage(requests));
        await world.sleep(1_000);
        return async () => {
          const refused = (): number | undefined =>
            a.node.db.stats().tables.counters['tables.comparisons.refused'];
          const before = refused();
          sendToTables(
            await strangerIn(scene, { host: '10.9.0.2' }),
            a,
            encodeCompoundMessage(requests.slice(-4)),
          );
          await world.sleep(1_000);
          assert.deepEqual([refused(), b.owned.size], [before, 500]);
        };
      },
    },
  ],
  'one bulk sync': [
    {
      told: /^cut off after 2.0 s/,
      reach: async (scene) => {
        const { a, b, c, world } = scene;
        const [{ node }, stranger] = [
          await scene.add({ tables: { bulkSyncTimeoutMs: 100 } }),
          await strangerIn(scene),
        ];
        (await a.node.db.joinNetwork('x')).table('owned', utf8()).set('k', 'v');
        await world.sleep(1_000);
        // The holder's answer goes astray unnoticed, and empty chunks in its name stand for one that never ends.
        world.network.dropDial = (_from, { host }) => host === '10.99.0.1';
        const { transport } = a.node.runtime;
        const dial = transport.dial.bind(transport);
        const astray = mock.method(transport, 'dial', (...[, ...rest]: Parameters<typeof dial>) =>
          dial({ host: '10.99.0.1', port: 7946 }, ...rest),
        );
        const payload = encodeBulkSync({
          time: 0,
          isRequest: false,
          node: a.node.name,
          networks: ['x'],
          payload: new Uint8Array(0),
        });
        const startedAt = world.now;
        const joined = node.db.joinNetwork('x');
        while (!scene.told.includes('tables.sync.timedOut') && world.now < startedAt + 3_000) {
          stranger.tell(node, { type: 'user', payload: wrapGossip(GOSSIP_TYPE.bulkSync, payload) });
          await world.sleep(20);
        }
        scene.tell(`cut off after ${((world.now - startedAt) / 1_000).toFixed(1)} s`);
        return async () => {
          astray.mock.restore();
          const copy = (await joined).table('owned', utf8());
          await world.until(() => copy.has('k'));
          for (const member of [b, c]) await member.node.db.joinNetwork('x');
        };
      },
    },
  ],
  'bulk sync; comparison': [
    {
      told: /^tables.dropped.malformed/,
      reach: async (scene) => {
        const payload = comparison(
          scene,
          1,
          new Array<ComparedRange>(MAX_COMPARED_RANGES + 1).fill(NO_ENTRIES),
        );
        await (await strangerIn(scene)).request(scene.a.node, { type: 'user', payload });
        await scene.world.sleep(100);
      },
    },
  ],
  'Lamport time': [
    {
      told: /^WARN_HOSTILE_TIME/,
      reach: async (scene) => {
        const time = scene.a.node.db.stats().tables.clocks.network + 2 ** 41;
        const event = encodeNodeEvent({ kind: 'join', time, node: scene.b.node.name });
        sendToTables(await strangerIn(scene), scene.a, wrapGossip(GOSSIP_TYPE.nodeEvent, event));
        await scene.world.sleep(100);
      },
    },
  ],
  'lost `create()` calls that wait to be reported to their writers': [
    {
      isDear: true,
      told: /^tables.dropped.limit/,
      reach: async (scene) => {
        const { b, c, world } = scene;
        const creator = await scene.add();
        let told = 0;
        creator.node.db.on('writeConflict', () => (told += 1));
        world.partition([[creator.node, c.node]]);
        for (const key of keys(10_100)) creator.lasting.create(key, 'first');
        creator.network.leave();
        await world.sleep(2_000);
        for (const key of keys(10_100)) b.lasting.set(key, 'second');
        world.heal();
        world.partition([[creator.node]]);
        await world.until(() => c.lasting.get('k10099') === 'second', { withinMs: 120_000 });
        return async () => {
          world.heal();
          await world.until(() => told >= 10_000, { withinMs: 120_000 });
          await scene.remove(creator);
        };
      },
    },
  ],
};
