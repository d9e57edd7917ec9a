// Every way in which a table leaves a member, over an uplink of 100 kbit/s or less.
import assert from 'node:assert/strict';

import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { atMost } from '../../../support/costs.ts';
import { slow, smallOr } from '../../../support/slow.ts';
import type { Member } from '../../replication/spread/outboxes/members.ts';
import { fill, memberOf } from '../../replication/spread/outboxes/members.ts';

interface Shape {
  readonly members: number;
  readonly count: number;
  readonly valueBytes: number;
  readonly bytesPerSecond?: number;
  readonly suspicionMult?: number;
}

interface Scene {
  readonly world: World;
  readonly source: Member;
  readonly others: Member[];
  readonly write: () => void;
  readonly failed: readonly string[];
  /** Runs `send`, after which all others must get the table in the time of this many copies. */
  readonly delivers: (copies: number, send?: () => Promise<unknown>) => Promise<void>;
}

const LARGE = { members: 3, count: smallOr(60, 300), valueBytes: 10_000 };
const ONE_VALUE = { members: 2, count: 1, valueBytes: 500_000 };

function scene(name: string, shape: Shape, run: (scene: Scene) => Promise<void>): void {
  const { members, count, valueBytes, bytesPerSecond = 12_500 } = shape;
  const config = { compression: false, suspicion: { mult: shape.suspicionMult ?? 4 } };
  slow(name, async () => {
    await simulate(
      { seed: 1, nodes: members, config, network: { latencyMs: 10 } },
      async (world) => {
        const all = await Promise.all(world.nodes.map(memberOf));
        const [source, ...others] = all as [Member, ...Member[]];
        const failed: string[] = [];
        for (const { db } of world.nodes) db.on('fail', (member) => failed.push(member.name));
        await world.sleep(5_000);
        world.network.setBandwidth(source.node.host, bytesPerSecond);
        const write = (): void => fill(source.lasting, count, 'x'.repeat(valueBytes));
        const delivers: Scene['delivers'] = async (copies, send) => {
          const [startedAt, withinMs] = [
            world.now,
            (1e3 * copies * count * valueBytes) / bytesPerSecond,
          ];
          await send?.();
          await world.until(() => others.every(({ lasting }) => lasting.size === count), {
            withinMs,
          });
          atMost(world.now - startedAt, withinMs, 'ms');
          assert.ok(!source.warnings.includes('WARN_LASTING_LOST'));
        };
        await run({ world, source, others, write, failed, delivers });
      },
    );
  });
}

async function writeApart({ world, source, write }: Scene): Promise<void> {
  world.partition([[source.node]]);
  await world.sleep(30_000);
  write();
  await world.sleep(5_000);
  world.heal();
}

scene(
  'a burst of small writes and a stop get nobody failed',
  { members: 3, count: 300, valueBytes: 1_000 },
  async ({ source, write, failed, delivers }) => {
    write();
    await delivers(1.6, () => source.node.db.stop());
    assert.deepEqual(failed, []);
  },
);

scene('a burst of large writes gets nobody failed', LARGE, async ({ write, failed, delivers }) => {
  write();
  await delivers(2.5);
  assert.deepEqual(failed, []);
});

for (const leaves of [false, true]) {
  scene(
    `a stop${leaves ? ' after a leave of the network' : ''} sends one copy for eleven members`,
    { members: 12, count: 5, valueBytes: 800_000, bytesPerSecond: 125_000 },
    async ({ source, write, delivers }) => {
      write();
      if (leaves) source.network.leave();
      await delivers(1.5, () => source.node.db.stop());
    },
  );
}

scene(
  'a stop feeds another member when the first one freezes',
  { ...LARGE, count: 60 },
  async ({ world, source, others, write, delivers }) => {
    write();
    const stopped = source.node.db.stop();
    await world.until(() => others.some(({ lasting }) => lasting.size >= 20), { withinMs: 60_000 });
    const heir = others.findIndex(({ lasting }) => lasting.size >= 20);
    others.splice(heir, 1)[0]?.node.pause(3_600_000);
    await delivers(1.5, () => stopped);
  },
);

scene(
  'a stop waits for a member that it has counted as failed behind its own burst',
  { members: 2, count: 100, valueBytes: 1_000, bytesPerSecond: 3_500, suspicionMult: 1 },
  async ({ source, write, failed, delivers }) => {
    write();
    await delivers(3, () => source.node.db.stop());
    assert.ok(failed.includes('n2'));
  },
);

scene(
  'a stop that is cut off in the middle reports its loss within 20 s',
  LARGE,
  async ({ world, source, write }) => {
    write();
    const stopped = source.node.db.stop();
    await world.sleep(10_000);
    world.partition([[source.node]]);
    await world.until(() => source.warnings.includes('WARN_LASTING_LOST'), { withinMs: 20_500 });
    await stopped;
  },
);

scene('a heal sends one copy for all members', LARGE, async (scene) => {
  await writeApart(scene);
  await scene.delivers(1.5);
});

scene('a heal brings a value that takes longer than any timeout', ONE_VALUE, async (scene) => {
  await writeApart(scene);
  await scene.delivers(1.5);
});

scene('a stop waits for such a value after a heal', ONE_VALUE, async (scene) => {
  await writeApart(scene);
  await scene.world.sleep(5_000);
  await scene.delivers(2.5, () => scene.source.node.db.stop());
});

scene(
  'a joiner fetches a table for over ten minutes in one sync, and gets nobody failed',
  { members: 1, count: 700, valueBytes: 10_000, bytesPerSecond: 10_000 },
  async ({ world, others, write, failed, delivers }) => {
    write();
    await delivers(1.2, async () => others.push(await memberOf(await world.spawn())));
    assert.deepEqual([failed, others[0]?.warnings], [[], []]);
  },
);

scene(
  'a stop waits for a joiner whose only chunk takes longer than any timeout',
  { ...ONE_VALUE, members: 1 },
  async ({ world, source, others, write, delivers }) => {
    write();
    const joiner = world.spawn().then(memberOf);
    await world.sleep(3_000);
    await delivers(2.5, async () => {
      await source.node.db.stop();
      others.push(await joiner);
    });
  },
);

scene('a stop deposits the entries that it keeps', LARGE, async (scene) => {
  const { world, source, others, write, delivers } = scene;
  for (const { network } of others) network.leave();
  await world.sleep(3_000);
  write();
  source.network.leave();
  await delivers(1.3, async () => {
    await source.node.db.stop();
    others.push(...(await Promise.all(others.splice(0).map(({ node }) => memberOf(node)))));
  });
});

scene('a stop turns to a bystander when its only heir does not return', LARGE, async (scene) => {
  const { world, source, others, write, delivers } = scene;
  const [heir, bystander] = others.splice(0) as [Member, Member];
  bystander.network.leave();
  await world.sleep(3_000);
  write();
  const stopped = source.node.db.stop();
  await world.sleep(10_000);
  heir.node.crash();
  await delivers(2, async () => {
    await stopped;
    others.push(await memberOf(bystander.node));
  });
});
