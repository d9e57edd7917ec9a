// Which of two writes to a lasting table wins, and who is told if the winner was written blind.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace } from '../../../../src/codec/index.ts';
import type { NetworkDB, Table, Warning } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { reportIfBlind } from '../../../../src/networkdb/replication/conflicts/blind-writes.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { slow } from '../../../support/slow.ts';

const YEAR_MS = 365 * 86_400_000;

async function flagsOf(db: NetworkDB): Promise<Table<string>> {
  const network = db.network('prod') ?? (await db.joinNetwork('prod'));
  return network.table('flags', utf8(), { lifetime: 'network' });
}

/** Cuts off n3, which writes a key. A moment later n1 writes it too. */
async function assertLaterWins(disturb: (world: World) => Promise<void>): Promise<void> {
  await simulate({ nodes: 3 }, async (world) => {
    const all = await Promise.all(world.nodes.map(({ db }) => flagsOf(db)));
    await disturb(world);
    world.partition([['n3']]);
    for (let at = 0; at < 20; at += 1) all[2]!.set(`key-${at}`, 'x');
    all[2]!.set('checkout', 'earlier');
    await world.sleep(10);
    all[0]!.set('checkout', 'later');
    world.heal();
    await world.sleep(10_000);
    for (const flags of all) assert.equal(flags.get('checkout'), 'later');
  });
}

// @shows convergence-9
slow('the later write wins after many writes to other tables', async () => {
  await assertLaterWins(async (world) => {
    const { db } = world.node('n3');
    const [flags, load] = [await flagsOf(db), db.network('prod')!.table('load', utf8())];
    for (let at = 0; at < 5_000; at += 1) load.set('n3', String(at));
    for (let at = 0; at < 5_000; at += 1) flags.set('hot', String(at));
  });
});

slow(
  'the later write wins after a member whose clock was a year ahead wrote other keys',
  async () => {
    await assertLaterWins(async (world) => {
      const wrong = await world.spawn({ name: 'wrong', join: [world.node('n3')] });
      const flags = await flagsOf(wrong.db);
      wrong.jumpClock(YEAR_MS);
      flags.set('other', 'x');
      flags.set('gone', 'x');
      flags.delete('gone');
      const seen = await flagsOf(world.node('n3').db);
      await world.until(() => seen.has('other'));
      const { time } = seen.get('other', { detail: true })!;
      seen.set('own', 'x');
      assert.ok(time - seen.get('own', { detail: true })!.time > YEAR_MS / 2);
      wrong.crash();
    });
  },
);

test('a write beats the version that its writer has seen, even one from the future', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [a, b] = await Promise.all(world.nodes.map(({ db }) => flagsOf(db)));
    world.node('n1').jumpClock(60_000);
    a!.set('k', 'from the future');
    await world.until(() => b!.has('k'));
    b!.set('k', 'corrected');
    await world.sleep(5_000);
    assert.equal(a!.get('k'), 'corrected');
  });
});

test("a joiner's write is not taken for a forgotten delete because its clock is behind", async () => {
  const config = {
    limits: { maxTombstones: 4 },
    tables: { reapEntryMs: 4_000, reapPeriodMs: 1_000 },
  };
  await simulate({ nodes: 1, config }, async (world) => {
    const flags = await flagsOf(world.node('n1').db);
    world.node('n1').jumpClock(120_000);
    for (let at = 0; at < 10; at += 1) {
      flags.set(`old-${at}`, 'x');
      flags.delete(`old-${at}`);
    }
    await world.sleep(15_000);
    (await flagsOf((await world.spawn()).db)).set('new', 'kept');
    await world.sleep(5_000);
    assert.equal(flags.get('new'), 'kept');
  });
});

/** Starts a member alone, lets it write, and joins it to a member on which the flag is `off`. */
async function warningsAfter(write: (flags: Table<string>) => void): Promise<Warning[]> {
  const { value } = await simulate({ nodes: 2 }, async (world) => {
    const [flags] = await Promise.all(world.nodes.map(({ db }) => flagsOf(db)));
    flags!.set('checkout', 'off');
    await world.sleep(5_000);
    const lone = await world.spawn({ name: 'lone', join: false });
    const warnings: Warning[] = [];
    for (const { db } of world.nodes) db.on('warning', (warning) => warnings.push(warning));
    write(await flagsOf(lone.db));
    await world.sleep(10_000);
    await lone.db.join([world.node('n1').host]);
    await world.sleep(10_000);
    const blind = warnings.filter(({ code }) => code === 'WARN_BLIND_OVERWRITE');
    warnings.length = 0;
    (await flagsOf(lone.db)).set('checkout', 'deliberate');
    await world.sleep(70_000);
    flags!.set('checkout', 'deliberate too');
    await world.sleep(5_000);
    assert.deepEqual(warnings, []);
    return blind;
  });
  return value;
}

// @shows convergence-11
test('a write from before the member met its cluster raises a warning if it replaces a value', async () => {
  const writes = [
    (flags: Table<string>) => flags.set('checkout', 'on'),
    (flags: Table<string>) => ['first', 'second'].forEach((value) => flags.set('checkout', value)),
    (flags: Table<string>) => {
      flags.set('checkout', 'on');
      flags.delete('checkout');
    },
  ];
  for (const write of writes) {
    const [warning] = await warningsAfter(write);
    const location = { network: 'prod', table: 'flags', key: 'checkout' };
    assert.deepEqual(warning?.fields, { ...location, writer: 'lone', replacedWriter: 'n1' });
  }
});

slow('a blind write of a new key or of the same value raises no warning', async () => {
  const warnings = await warningsAfter((flags) => {
    flags.set('checkout', 'off');
    flags.set('new', 'on');
  });
  assert.deepEqual(warnings, []);
});

for (const values of [['on'], ['first', 'on']]) {
  test(`${values.length} blind write(s) raise a warning if they replace one of an earlier process with the name`, async () => {
    await simulate({ nodes: 1 }, async (world) => {
      const { db, host } = world.node('n1');
      const flags = await flagsOf(db);
      const codes: string[] = [];
      db.on('warning', ({ code }) => codes.push(code));
      for (const written of [['off'], values]) {
        const lone = await world.spawn({ name: 'lone', join: false });
        for (const value of written) (await flagsOf(lone.db)).set('checkout', value);
        await lone.db.join([host]);
        await world.until(() => flags.get('checkout') === written.at(-1));
        assert.equal(codes.includes('WARN_BLIND_OVERWRITE'), written === values);
        await lone.stop();
        await world.sleep(5_000);
      }
    });
  });
}

test('a blind write that replaces its own forerunner raises no warning', () => {
  const warned: unknown[] = [];
  const state = {
    counters: { add: () => undefined },
    warn: { blindOverwrite: warned.push.bind(warned) },
  };
  const report = (loserTime: number): void => {
    const history = { ...PLAIN.history, seenBefore: 1 };
    const write = { ...PLAIN, owner: 'lone', isDeleted: false, history };
    const winner = { ...write, value: 'on', time: 30, history: { ...history, blindSince: 20 } };
    const location = { keyspace: asKeyspace('prod'), table: 'flags', key: 'checkout' };
    reportIfBlind(state as never, location, winner, { ...write, value: 'off', time: loserTime });
  };
  report(20);
  report(25);
  assert.equal(warned.length, 0);
  report(19);
  assert.equal(warned.length, 1);
});
