// Large writes on a slow uplink: what they cost, and what has to wait for them.
import assert from 'node:assert/strict';

import type { World } from '../../../../../src/simulator/index.ts';
import { slow } from '../../../../support/slow.ts';
import type { Member } from './members.ts';
import { counted, withMembers } from './members.ts';

const BYTES_PER_MS = 125;
const LARGE = 'x'.repeat(200_000);
/** Too large for a packet, so it takes the links too. */
const MEDIUM = 'y'.repeat(2_000);

function slowDown(world: World, { node }: Member): void {
  world.network.setBandwidth(node.host, 1_000 * BYTES_PER_MS);
}

async function openLinks(world: World, writer: Member): Promise<void> {
  writer.lasting.set('first', MEDIUM);
  await writer.network.flush();
  await world.sleep(2_000);
}

async function msFor(world: World, promise: Promise<unknown>): Promise<number> {
  const start = world.now;
  await promise;
  return world.now - start;
}

slow('a dial that waits behind a large write on a slow uplink causes no detour', () =>
  withMembers(4, async (world, [writer]) => {
    slowDown(world, writer);
    writer.lasting.set('k', LARGE);
    const tookMs = await msFor(world, writer.network.flush());
    assert.equal(counted([writer], 'tables.sent.detours'), 0);
    assert.ok(tookMs < (1.1 * 3 * LARGE.length) / BYTES_PER_MS, `${tookMs} ms`);
  }),
);

slow('on a fast uplink, a large write gets around a broken path as soon as a small one does', () =>
  withMembers(3, async (world, [writer, , cutOff]) => {
    await openLinks(world, writer);
    world.cut(writer.node, cutOff.node);
    writer.lasting.set('k', LARGE);
    await world.sleep(1_300);
    assert.equal(cutOff.lasting.get('k'), LARGE);
  }),
);

slow('a broken path gets its detour while a slow uplink is still busy', () =>
  withMembers(4, async (world, [writer, , cutOff]) => {
    await openLinks(world, writer);
    slowDown(world, writer);
    world.cut(writer.node, cutOff.node);
    writer.lasting.set('large', LARGE + LARGE);
    writer.lasting.set('k', MEDIUM);
    await world.sleep(4_000);
    assert.equal(cutOff.lasting.get('k'), MEDIUM);
  }),
);

slow('other writes to a table pass a large one, and a flush still waits for it', () =>
  withMembers(3, async (world, [writer, ...readers]) => {
    slowDown(world, writer);
    writer.lasting.set('large', LARGE + LARGE);
    await world.sleep(100);
    writer.lasting.set('k', MEDIUM);
    const flushed = writer.network.flush();
    await world.sleep(3_000);
    for (const { lasting } of readers) assert.deepEqual([...lasting.keys()], ['k']);
    await flushed;
    for (const { lasting } of readers) assert.equal(lasting.get('large'), LARGE + LARGE);
  }),
);

for (const [how, later] of [
  ['deleted', undefined],
  ['replaced in a packet', 'small'],
  ['replaced over the link', MEDIUM],
] as const) {
  slow(
    `a flush does not wait for a half-sent value that was ${how}, and the value does not return`,
    () =>
      withMembers(3, async (world, [writer, ...readers]) => {
        slowDown(world, writer);
        writer.table.set('k', LARGE + LARGE);
        await world.sleep(1_500);
        if (later === undefined) writer.table.delete('k');
        else writer.table.set('k', later);
        await writer.network.flush({ timeoutMs: 3_000 });
        for (const { table } of readers) assert.equal(table.get('k'), later);
        const seen: unknown[] = [];
        for (const { table } of readers) table.subscribe(() => seen.push(table.get('k')));
        await world.sleep(8_000);
        assert.ok(seen.every((value) => value === later));
      }),
  );
}

slow('a flush waits for a large value that is queued behind a deleted one', () =>
  withMembers(3, async (world, [writer, ...readers]) => {
    await openLinks(world, writer);
    slowDown(world, writer);
    writer.lasting.set('deleted', LARGE);
    writer.lasting.set('kept', LARGE);
    await world.sleep(500);
    writer.lasting.delete('deleted');
    await writer.network.flush();
    for (const { lasting } of readers) assert.equal(lasting.get('kept'), LARGE);
  }),
);

slow('stop() does not wait for a half-sent value that was deleted', () =>
  withMembers(3, async (world, [writer]) => {
    slowDown(world, writer);
    writer.lasting.set('k', LARGE.repeat(5));
    await world.sleep(1_000);
    writer.lasting.delete('k');
    const tookMs = await msFor(world, writer.node.db.stop());
    assert.ok(tookMs < 5_000, `${tookMs} ms`);
  }),
);
