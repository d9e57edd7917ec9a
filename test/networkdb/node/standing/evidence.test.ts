// What a newcomer must not take for evidence that it is the first.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simulate } from '../../../../src/simulator/index.ts';
import { hostOf, ownedBy, reasonOf, startReplica } from './replicas.ts';

const RANGE = { bindPorts: { from: 7946, to: 7949 } };
const keyed = (digit: string) => ({ ...RANGE, encryption: { keys: [digit.repeat(64)] } });

for (const [members, doubles] of [
  [1, 1],
  [3, 1],
  [2, 2],
] as const) {
  test(`${doubles} of ${members} names are used again by processes that are among their own seeds`, async () => {
    await simulate({ seed: 1 }, async (world) => {
      const firsts = [];
      for (let at = 1; at <= members; at += 1)
        firsts.push(await startReplica(world, at, at === 1 ? [] : [hostOf(1)]));
      firsts[0]?.settings.set('checkout', 'on');
      await world.sleep(2_000);
      const owned = firsts.map(({ network }) => ownedBy(network));
      const places = [11, 12].slice(0, doubles);
      const seeds = [...firsts.map(({ process }) => process.host), ...places.map(hostOf)];
      const seconds = await Promise.all(
        places.map((at) => startReplica(world, at, seeds, { nodeName: `r${at - 10}` })),
      );
      await world.sleep(25_000);
      for (const second of seconds) assert.match(reasonOf(second), /has its name/);
      for (const { changes } of owned) assert.equal(changes.length, 1);
      if (doubles > 1) return;
      // A process that has left still answers.
      await firsts[0]?.db.leave();
      await seconds[0]?.network.ready({ timeoutMs: 30_000 });
      if (members > 1) assert.equal(seconds[0]?.settings.get('checkout'), 'on');
    });
  });
}

for (const places of [[2], [2, 3]]) {
  test(`${places.length} newcomers wait for a frozen seed`, async () => {
    for (const seeds of [['members'], [1, ...places].map(hostOf)]) {
      await simulate({ seed: 1 }, async (world) => {
        const old = await startReplica(world, 1, [], RANGE);
        old.settings.set('checkout', 'on');
        await world.sleep(1_000);
        old.process.pause(25_000);
        world.names.set('members', [1, ...places].map(hostOf));
        const start = async (at: number): Promise<unknown> => {
          const { network, settings } = await startReplica(world, at, seeds, RANGE);
          await network.ready();
          return settings.get('checkout');
        };
        for (const found of await Promise.all(places.map(start))) assert.equal(found, 'on');
      });
    }
  });
}

test('newcomers that share a wrong key stay joining, also through a failure of DNS', async () => {
  for (const places of [[2], [2, 3]]) {
    await simulate({ seed: 1 }, async (world) => {
      await startReplica(world, 1, [], keyed('a'));
      world.names.set('members', [1, ...places].map(hostOf));
      const options = { ...keyed('b'), dns: { cacheMs: 10_000 } };
      const all = await Promise.all(
        places.map((at) => startReplica(world, at, ['members'], options)),
      );
      await world.sleep(15_000);
      world.names.setFailing(true);
      await world.sleep(4_000);
      world.names.setFailing(false);
      await world.sleep(15_000);
      for (const each of all) assert.match(reasonOf(each), /refuses this member/);
    });
  }
});
