// A create() that loses to a value which it never saw is reported to its writer, and nothing else is.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Table, TableOptions } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { keyspaceOf } from '../../../../src/networkdb/store/keyspaces.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { programOf } from '../../../../testkit/released-program.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { encode, FakeCluster } from '../../../../testkit/peers/fake-membership.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import { needs } from '../../../support/releases.ts';
import { slow } from '../../../support/slow.ts';
import { at as entryAt, receiveWrite, twoMembers } from './two-members.ts';

type Write = (table: Table<string>) => unknown;

const LASTING = { lifetime: 'network' } as const;
const EXPIRING = { ...LASTING, ttlMs: 600_000 };

const create: Write = (table) => table.create('k', 'created');
const set: Write = (table) => table.set('k', `set ${table.get('k')}`);
const remove: Write = (table) => table.delete('k');
const touch: Write = (table) => table.touch('k', { ttlMs: 900_000 });

async function open({ db, name }: SimNode, options: TableOptions, told: string[]) {
  db.on('writeConflict', ({ winner, loser }) => told.push(`${name}: ${winner} beat ${loser}`));
  return (await db.joinNetwork('prod')).table('claims', utf8(), options);
}

interface Script {
  /** The writes of n1 that all members see. */
  readonly before?: Write[];
  /** The writes of n1 while it is cut off, and then those of n2 and of n3. */
  readonly n1?: Write[];
  readonly n2?: Write[];
  readonly n3?: Write[];
}

async function apart(world: World, tables: Table<string>[], script: Script): Promise<void> {
  const play = async (table: Table<string>, writes: Write[] = []): Promise<void> => {
    for (const write of writes) write(table);
    await world.sleep(500);
  };
  await play(tables[0]!, script.before);
  world.partition([['n1']]);
  for (const [at, writes] of [script.n1, script.n2, script.n3].entries())
    if (writes !== undefined) await play(tables[at]!, writes);
  world.heal();
  await world.sleep(5_000);
  assert.equal(new Set(tables.map((table) => table.get('k'))).size, 1);
}

async function toldOf(options: TableOptions, script: Script): Promise<string[]> {
  const told: string[] = [];
  await simulate({ nodes: 3 }, async (world) => {
    await apart(world, await Promise.all(world.nodes.map((it) => open(it, options, told))), script);
  });
  return told;
}

// @shows convergence-8
test('a create() that loses to a create() or a set() is reported once, to its writer', async () => {
  for (const options of [{}, LASTING])
    for (const rival of [create, set])
      assert.deepEqual(await toldOf(options, { n1: [create], n2: [rival] }), ['n1: n2 beat n1']);
});

slow('it is also reported if either side has gone on writing the key', async () => {
  const scripts: [Script, winner: string][] = [
    [{ n1: [create, set, touch], n2: [create, set] }, 'n2'],
    [{ n1: [create], n2: [set], n3: [set] }, 'n3'],
    [{ before: [create, remove], n1: [create], n2: [create] }, 'n2'],
    [{ before: [create], n1: [remove, create], n2: [set] }, 'n2'],
  ];
  for (const [script, winner] of scripts)
    assert.deepEqual(await toldOf(EXPIRING, script), [`n1: ${winner} beat n1`]);
});

slow(
  'a write that has seen the create() is no conflict, nor is one between two set()s',
  async () => {
    const scripts: Script[] = [
      { before: [create], n2: [set], n3: [set] },
      { before: [create], n2: [remove] },
      { before: [create], n2: [remove, set] },
      { before: [create], n2: [remove, create, set], n3: [remove, create] },
      { before: [create], n1: [set], n2: [set] },
      { n1: [set], n2: [create] },
    ];
    for (const options of [{}, LASTING])
      for (const [at, script] of scripts.entries())
        assert.deepEqual(await toldOf(options, script), [], `script ${at}`);
    assert.deepEqual(await toldOf(EXPIRING, { before: [create], n2: [touch, set] }), []);
  },
);

slow(
  'a member that has a created entry from its tables file updates it without a conflict',
  async () => {
    for (const options of [LASTING, EXPIRING]) {
      await simulate({ nodes: 1 }, async (world) => {
        const told: string[] = [];
        const saving = { name: 'n2', files: new MemoryFiles(), config: { tables: { file: '/t' } } };
        const creator = await open(world.node('n1'), options, told);
        create(creator);
        const former = await world.spawn(saving);
        await open(former, options, told);
        await former.stop();
        const table = await open(await world.spawn(saving), options, told);
        await apart(world, [creator, table], { n2: [set] });
        assert.deepEqual([creator.get('k'), told], ['set created', []]);
      });
    }
  },
);

slow(
  'a writer that has left the network is told too, whoever holds its entry at the heal',
  async () => {
    for (const side of [['n1'], ['n1', 'n3']])
      await simulate({ nodes: 3 }, async (world) => {
        const told: string[] = [];
        const [first, second] = await Promise.all(world.nodes.map((it) => open(it, LASTING, told)));
        world.partition([side]);
        create(first!);
        world.node('n1').db.network('prod')?.leave();
        await world.sleep(500);
        set(second!);
        world.heal();
        await world.sleep(8_000);
        assert.deepEqual(told, ['n1: n2 beat n1']);
      });
  },
);

slow('in a large network, the writer is told when the news of its leave comes late', async () => {
  const cluster = new FakeCluster({ links: true, detectMs: 600_000 });
  const names = Array.from({ length: 36 }, (_, at) => `n${at}`);
  const [creator, heir, rival] = cluster.startOn('prod', names) as [FakeNode, FakeNode, FakeNode];
  const at = { ...entryAt('k'), keyspace: keyspaceOf('prod', 'network') };
  cluster.partition(['n2']);
  creator.engine.writer.create(at, encode('created'));
  await cluster.sleep(500);
  cluster.partition(['n0', 'n1']);
  creator.engine.leaveNetwork('prod');
  rival.engine.writer.set(at, encode('set'));
  await cluster.sleep(5_000);
  cluster.crash(heir);
  cluster.heal();
  for (const node of cluster.nodes.values())
    if (node !== creator) cluster.pushPull(creator, node, false);
  await cluster.sleep(5_000);
  assert.equal(creator.conflicts.length, 1);
});

slow(
  'beside a member of the last release, a loss is reported, and an update is not',
  needs(LAST_RELEASE),
  async () => {
    const older = await programOf(LAST_RELEASE);
    const scripts: [Script, told: string[]][] = [
      [{ n1: [create], n2: [create] }, ['n1: n2 beat n1']],
      [{ n1: [create], n2: [set] }, ['n1: n2 beat n1']],
      [{ before: [create], n3: [set] }, []],
      [{ before: [create], n3: [set], n2: [set] }, []],
      [{ n1: [set], n2: [create] }, []],
    ];
    for (const [script, expected] of scripts)
      await simulate({ nodes: 2 }, async (world) => {
        const told: string[] = [];
        world.createDb = older.create;
        await world.spawn();
        const tables = await Promise.all(world.nodes.map((it) => open(it, LASTING, told)));
        await apart(world, tables, script);
        assert.deepEqual(told, expected);
      });
  },
);

// @shows limit-5
test('a winner without an id proves a conflict only where no member runs Go', () => {
  for (const isGo of [false, true]) {
    const { self } = twoMembers(isGo ? { features: 'go' } : {});
    self.engine.writer.create(entryAt('k'), encode('created'));
    receiveWrite(self, { owner: 'peer', time: self.engine.state.tableClock.time + 5 });
    assert.equal(self.conflicts.length, isGo ? 0 : 1);
  }
});
