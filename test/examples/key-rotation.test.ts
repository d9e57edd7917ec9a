import assert from 'node:assert/strict';

import type { SecretStore } from '../../examples/key-rotation/rotate.ts';
import { rotate } from '../../examples/key-rotation/rotate.ts';
import type { SimNode } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { admits } from '../support/admits.ts';
import { slow } from '../support/slow.ts';

const OLD = '11'.repeat(32);
const STORE_MS = 10;

/** What a bystander can see of a rotation: the length of the stored list, and what the members do with their keys. */
const STEPS = ['1 old', '2 old', '2 added', '2 used', '2 new', '1 new'];

for (const step of STEPS) {
  slow(
    `a controller that is killed at "${step}" locks nobody out, and its next run finishes`,
    async () => {
      const options = {
        nodes: 3,
        network: { latencyMs: 2 },
        config: { encryption: { keys: [OLD] } },
      };
      await simulate(options, async (world) => {
        const { db } = world.node('n1');
        const old = db.keyring.list()[0]?.fingerprint;
        let stored = [OLD];
        const stepNow = (): string => {
          const [first, second] = db.keyring.list();
          const names = first?.fingerprint === old ? ['old', 'added'] : ['new', 'used'];
          return `${stored.length} ${names[second === undefined ? 0 : 1]}`;
        };
        const run = async (): Promise<[SimNode, Promise<unknown>]> => {
          const node = await world.spawn({ config: { encryption: { keys: stored } } });
          const store: SecretStore = {
            get: async () => stored,
            put: (keys) => node.sleep(STORE_MS).then(() => void (stored = [...keys])),
          };
          return [node, rotate(node.db, store)];
        };

        const [killed, call] = await run();
        call.catch(() => undefined);
        for (let waitedMs = 0; stepNow() !== step; waitedMs += 1) {
          assert.ok(waitedMs < 1000, 'the step was never reached');
          await world.sleep(1);
        }
        killed.crash();
        for (const waitMs of [0, 30_000]) {
          await world.sleep(waitMs);
          assert.ok(await admits(world, ...stored));
        }

        const [, unfinished] = stored;
        await (
          await run()
        )[1];
        assert.deepEqual(stored, [unfinished ?? stored[0]]);
        assert.deepEqual([await admits(world, ...stored), await admits(world, OLD)], [true, false]);
      });
    },
  );
}

slow(
  "the controller leaves an operator's step 2 alone, whose second key is the leaked one",
  async () => {
    const keys = ['22'.repeat(32), OLD];
    await simulate({ nodes: 3, config: { encryption: { keys } } }, async (world) => {
      const store = {
        get: async () => keys,
        put: async () => assert.fail('the store was written'),
      };
      await assert.rejects(rotate(world.node('n1').db, store), /another change of key/);
    });
  },
);
