import assert from 'node:assert/strict';

import type { Network } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow, slowAfterFirst } from '../../support/slow.ts';

/** Runs a test in a cluster whose suspicions last 40 s. */
async function tuned(
  run: (world: World, here: Network, there: Network) => Promise<void>,
): Promise<void> {
  const config = { probe: { intervalMs: 5_000 }, suspicion: { mult: 8 } };
  await simulate({ seed: 1, nodes: 3, config }, async (world) => {
    const [here, there] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    await world.sleep(2_000);
    await run(world, here!, there!);
  });
}

const variant = slowAfterFirst();
for (const fault of ['partition', 'freeze']) {
  for (const afterWrites of [true, false]) {
    variant(`messages and calls outlast a tolerated ${fault}, afterWrites: ${afterWrites}`, () =>
      tuned(async (world, here, there) => {
        const got: unknown[] = [];
        there.channel('c', json()).subscribe(({ message }) => got.push(message));
        there.service('s', json()).serve((it) =>
          world
            .node('n2')
            .sleep(1_000)
            .then(() => it),
        );
        const call = (it: number): Promise<unknown> =>
          here.service('s', json()).call('n2', it, { timeoutMs: 90_000 });
        const running = call(1);
        await world.sleep(500);
        if (fault === 'freeze') world.node('n2').pause(38_000);
        else world.partition([['n2']]);
        const calls = Promise.all([running, call(2)]);
        here.table('t', json()).set('key', 1);
        await here.channel('c', json(), { afterWrites }).publish('news');
        await world.sleep(38_000);
        world.heal();
        assert.deepEqual(await calls, [1, 2]);
        await world.until(() => got.length > 0);
        assert.deepEqual(got, ['news']);
      }),
    );
  }
}

slow('a full watch may stay unread for as long as a member may be silent', () =>
  tuned(async (world, here, there) => {
    const watch = there.channel('c').watch();
    for (let at = 0; at < 3; at += 1) await here.channel('c').publish(new Uint8Array(600_000));
    await world.sleep(38_000);
    for (let at = 0; at < 3; at += 1) assert.equal((await watch.next()).done, false);
  }),
);

slow('tuning does not lengthen the wait of a subscription for a frozen member', () =>
  tuned(async (world, here, there) => {
    await there.channel('c', json(), { route: 'watchers' }).publish(1);
    await world.sleep(1_000);
    world.node('n2').pause(38_000);
    const beganAt = world.now;
    await here.channel('c', json()).subscribe(() => undefined).ready;
    assert.equal(Math.round(world.now - beganAt), 10_000);
  }),
);
