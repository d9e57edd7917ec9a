// A process restarts under its name on another host. Members that never knew its predecessor must not go back to that.
import assert from 'node:assert/strict';

import { simulate } from '../../../src/simulator/index.ts';
import { joinAll } from '../copies/readiness/replicas.ts';
import { slow } from '../../support/slow.ts';

slow(
  'a restarted member whose clock is behind keeps its name if it misses a ping while an outdated member names its predecessor',
  async () => {
    for (const through of ['a witness', 'the successor', 'another newcomer']) {
      await simulate({ nodes: 3 }, async (world) => {
        await joinAll(world);
        const [witness, outdated] = [world.node('n1'), world.node('n3')];
        world.partition([[outdated]]);
        world.node('n2').crash();
        const successor = await world.spawn({ name: 'n2', join: [witness], dateOffsetMs: -60_000 });
        await world.until(() => witness.db.member('n2')?.host === successor.host);
        await world.sleep(600);
        let seed = through === 'the successor' ? successor : witness;
        if (through === 'another newcomer') seed = await world.spawn({ join: [witness] });
        const { db, host } = await world.spawn({ join: [seed] });
        world.partition([[successor]]);
        assert.equal(outdated.db.member('n2')?.state, 'alive');
        await outdated.db.join([host]);
        await world.sleep(800);
        assert.equal(db.member('n2')?.host, successor.host, through);
      });
    }
  },
);
