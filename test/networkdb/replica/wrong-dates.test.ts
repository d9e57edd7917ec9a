// Entries with `ttlMs` beside a clock that is ahead: on another member, or for a moment on this one.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { GossipError, Table } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

const HOUR = 3_600_000;
const WITH_FILE = { seed: 1, nodes: 1, config: { tables: { file: '/tables' } } };

async function tokensOf({ db }: SimNode): Promise<Table<string>> {
  const network = db.network('shop') ?? (await db.joinNetwork('shop'));
  return network.table('denied', utf8(), { lifetime: 'network', ttlMs: HOUR });
}

function warningsOf({ db }: SimNode): string[] {
  const codes: string[] = [];
  db.on('warning', ({ code }) => codes.push(code));
  return codes;
}

const fileOf = (world: World): string => world.node('n1').files.get('/tables') ?? '';

/** Gives n1 so many entries that their expiry makes it rewrite its file. */
async function fill(world: World): Promise<Table<string>> {
  const tokens = await tokensOf(world.node('n1'));
  for (let at = 0; at < 10; at += 1) tokens.set(`token-${at}`, 'stolen'.repeat(2_000));
  await world.sleep(5_000);
  return tokens;
}

for (const route of ['a link', 'packets'])
  slow(`a member that stores a write as expired is no holder, asked by ${route}`, async () => {
    await simulate({ seed: 1, nodes: 3 }, async (world) => {
      const [writer, , ahead] = world.nodes as [SimNode, SimNode, SimNode];
      const [tokens] = await Promise.all(world.nodes.map(tokensOf));
      const [network, warnings] = [writer.db.network('shop')!, warningsOf(writer)];
      ahead.setDateOffset(1.25 * HOUR);
      if (route === 'packets') world.network.cut(writer.host, ahead.host, 'both', 'streams');
      tokens!.set('token', 'stolen');
      const { holders, missing } = await network.flush();
      assert.deepEqual([holders, missing], [['n2'], ['n3']]);
      assert.ok(warnings.includes('WARN_CLOCK_BEHIND'));
      await assert.rejects(network.flush({ members: 2, timeoutMs: 3_000 }), (error: GossipError) =>
        /n3, whose clock is ahead/.test(error.message),
      );

      ahead.setDateOffset(0);
      await world.sleep(30_000);
      assert.deepEqual((await network.flush({ members: 2 })).holders, ['n2', 'n3']);
      assert.equal((await tokensOf(ahead)).get('token'), 'stolen');
    });
  });

for (const route of ['a link', 'packets'])
  test(`a flush that waits for such a member resolves once its clock is right, by ${route}`, async () => {
    await simulate({ seed: 1, nodes: 2 }, async (world) => {
      const [writer, ahead] = world.nodes as [SimNode, SimNode];
      const [tokens, copy] = await Promise.all(world.nodes.map(tokensOf));
      ahead.setDateOffset(1.25 * HOUR);
      if (route === 'packets') world.network.cut(writer.host, ahead.host, 'both', 'streams');
      tokens!.set('token', 'stolen');
      const flushing = writer.db.network('shop')!.flush({ members: 1 });
      await world.sleep(3_000);
      ahead.setDateOffset(0);
      assert.deepEqual((await flushing).holders, ['n2']);
      assert.equal(copy!.get('token'), 'stolen');
    });
  });

test('the file of such a member does not count as having the write', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const tokens = await tokensOf(world.node('n1'));
    await tokensOf(await world.spawn({ config: WITH_FILE.config, dateOffsetMs: 2 * HOUR }));
    await world.sleep(2_000);
    for (const key of ['first', 'second']) {
      tokens.set(key, 'stolen');
      const { holders, saved } = await world.node('n1').db.network('shop')!.flush();
      assert.deepEqual([holders, saved], [[], []]);
    }
  });
});

test('a short-lived entry holds up no message, and a flush only until it has expired', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [tokens] = await Promise.all(world.nodes.map(tokensOf));
    const [network, other] = world.nodes.map(({ db }) => db.network('shop')!);
    world.node('n2').setDateOffset(5_000);
    other!.service('echo', utf8()).serve((text) => text);
    tokens!.set('brief', 'stolen', { ttlMs: 1_000 });
    const echo = network!.service('echo', utf8(), { afterWrites: true });
    assert.equal(await echo.call('n2', 'hello', { timeoutMs: 500 }), 'hello');
    assert.deepEqual((await network!.flush({ members: 1, timeoutMs: 2_000 })).holders, ['n2']);
  });
});

test('a member whose clock is half a minute ahead holds entries, although some end early', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [tokens] = await Promise.all(world.nodes.map(tokensOf));
    const warnings = warningsOf(world.node('n1'));
    world.node('n2').setDateOffset(30_000);
    tokens!.set('old', 'stolen', { ttlMs: 60_000 });
    await world.sleep(45_000);
    tokens!.set('new', 'stolen');
    assert.deepEqual((await world.node('n1').db.network('shop')!.flush()).holders, ['n2']);
    await world.node('n1').db.stop();
    assert.ok(!warnings.includes('WARN_LASTING_LOST'));
  });
});

for (const aheadMs of [1.25 * HOUR, 2 * HOUR])
  test(`a stop reports the loss if its successor's clock is ${aheadMs / HOUR} hours ahead`, async () => {
    await simulate({ seed: 1, nodes: 1 }, async (world) => {
      const warnings = warningsOf(world.node('n1'));
      (await tokensOf(world.node('n1'))).set('token', 'stolen');
      await tokensOf(await world.spawn({ dateOffsetMs: aheadMs }));
      await world.node('n1').db.stop();
      assert.ok(warnings.includes('WARN_LASTING_LOST'));
    });
  });

test('a stop hands over to the member whose clock is right', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const warnings = warningsOf(world.node('n1'));
    (await tokensOf(world.node('n1'))).set('token', 'stolen');
    await tokensOf(await world.spawn({ dateOffsetMs: 2 * HOUR }));
    const right = await tokensOf(await world.spawn());
    await world.node('n1').db.stop();
    assert.deepEqual(
      [right.get('token'), warnings.includes('WARN_LASTING_LOST')],
      ['stolen', false],
    );
  });
});

test('entries return if a jump of the date is corrected within a minute, unless they were deleted', async () => {
  await simulate(WITH_FILE, async (world) => {
    const tokens = await fill(world);
    world.node('n1').setDateOffset(2 * HOUR);
    await world.sleep(58_000);
    assert.equal(tokens.size, 0);
    tokens.delete('token-0');
    world.node('n1').setDateOffset(0);
    await world.sleep(200_000);
    assert.equal(tokens.size, 9);
    assert.equal((await tokensOf(await world.restart(world.node('n1')))).size, 9);
  });
});

for (const end of ['stop', 'crash'] as const)
  test(`the file keeps its entries through a ${end} and a start under a wrong date`, async () => {
    await simulate(WITH_FILE, async (world) => {
      await fill(world);
      const first = world.node('n1');
      first.setDateOffset(2 * HOUR);
      await world.sleep(20_000);
      await first[end]();
      const second = await world.restart(first, { dateOffsetMs: 2 * HOUR });
      const tokens = await tokensOf(second);
      await world.sleep(20_000);
      assert.equal(tokens.size, 0);
      second.setDateOffset(0);
      await world.sleep(2_000);
      assert.equal(tokens.size, 10);
    });
  });

test('a machine that boots with a wrong date keeps the entries in its file', async () => {
  await simulate(WITH_FILE, async (world) => {
    await fill(world);
    const wrong = await world.restart(world.node('n1'), { dateOffsetMs: 48 * HOUR });
    await tokensOf(wrong);
    await world.sleep(30_000);
    await wrong.stop();
    assert.equal((await tokensOf(await world.restart(wrong, { dateOffsetMs: 0 }))).size, 10);
  });
});

test('the values leave the file within two minutes if the new date stands', async () => {
  await simulate(WITH_FILE, async (world) => {
    await fill(world);
    world.node('n1').setDateOffset(2 * HOUR);
    await world.sleep(120_000);
    assert.doesNotMatch(fileOf(world), /stolen/);
  });
});

test('a job that runs for seconds removes the values that had expired at its last run', async () => {
  await simulate(WITH_FILE, async (world) => {
    await fill(world);
    let node = world.node('n1');
    for (const hours of [2, 3]) {
      await node.stop();
      node = await world.restart(node, { dateOffsetMs: hours * HOUR });
      await tokensOf(node);
      await world.sleep(2_000);
    }
    assert.doesNotMatch(fileOf(world), /stolen/);
  });
});
