// Which syncs travel in Brotli frames.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';

import { programOf } from '../../../../testkit/released-program.ts';
import { LAST_RELEASE } from '../../../../testkit/released.ts';
import { needs } from '../../../support/releases.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';
import type { Member } from '../spread/outboxes/members.ts';
import { fill, memberOf } from '../spread/outboxes/members.ts';
import { GO, nodeWith, only } from './scripted-node.ts';

const ENTRIES = 400;
/** Brotli finds whole repeats of this value, whereas LZW needs more than a third of their size. */
const VALUE = createHash('shake256', { outputLength: 750 }).digest('base64');
const TABLE_BYTES = ENTRIES * VALUE.length;

async function holderIn(world: World): Promise<Member> {
  const holder = await memberOf(await world.spawn());
  fill(holder.lasting, ENTRIES, VALUE);
  await world.sleep(10_000);
  return holder;
}

/** Lets a node fetch the table. @returns the bytes that it has received, as a share of the table */
async function copy(world: World, node: SimNode): Promise<number> {
  const startedAt = world.now;
  const { lasting, network, warnings } = await memberOf(node);
  await network.ready();
  assert.ok(world.now - startedAt < 5_000, `ready after ${world.now - startedAt} ms`);
  assert.deepEqual([lasting.size, lasting.get('key-399'), warnings], [ENTRIES, VALUE, []]);
  return Number(node.db.stats().membership.counters['streams.receivedBytes']) / TABLE_BYTES;
}

slow(
  'a joiner gets a large table in Brotli frames, unless the sender does not compress',
  async () => {
    for (const compression of [true, false]) {
      await simulate({ seed: 1, config: { compression } }, async (world) => {
        await holderIn(world);
        const share = await copy(world, await world.spawn());
        assert.ok(compression ? share < 0.2 : share > 1, `${share}`);
      });
    }
  },
);

test('a request says that its sender reads Brotli, except to Go', () => {
  const node = nodeWith(['ours']);
  node.add(['go'], GO);
  for (const peer of ['ours', 'go']) node.bulkSync.request(peer, ['prod'], 'all');
  assert.deepEqual(
    node.syncs().map(({ readsBrotli }) => readsBrotli),
    [true, undefined],
  );
});

test('only the answer to a numbered request, which Go never sends, uses Brotli', () => {
  for (const numbers of [[7], []]) {
    const node = nodeWith(['joiner']);
    const sent: unknown[] = [];
    node.state.membership.sendStream = (_to, _message, _done, readsBrotli) =>
      sent.push(readsBrotli);
    node.receiveSync('joiner', { isRequest: true, numbers });
    node.run(0);
    assert.equal(only(sent), numbers.length > 0);
  }
});

slow(
  'a joiner gets a large table compressed from a member of the last release',
  needs(LAST_RELEASE),
  async () => {
    const { create } = await programOf(LAST_RELEASE);
    await simulate({ seed: 1 }, async (world) => {
      world.createDb = create;
      await holderIn(world);
      world.createDb = undefined;
      assert.ok((await copy(world, await world.spawn())) < 1 / 3);
    });
  },
);
