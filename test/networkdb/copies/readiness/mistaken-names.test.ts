// A value of `existingNetworks` that protects nothing raises a warning, and never keeps a program from starting.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDB } from '../../../../src/index.ts';
import { withVariables } from '../../../../src/networkdb/node/seeds-variable.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';

/** Starts a member with this value of the variable, and joins `shop`. @returns its warnings of usage */
async function warningsWith(
  value: string,
  then: (db: NetworkDB, world: World) => Promise<unknown> = async (_, world) => world.sleep(70_000),
): Promise<string[]> {
  process.env['NETWORKDB_EXISTING_NETWORKS'] = value;
  const config = withVariables({});
  delete process.env['NETWORKDB_EXISTING_NETWORKS'];
  const messages: string[] = [];
  await simulate({}, async (world) => {
    const { db } = await world.spawn({ config });
    db.on('warning', ({ code, message }) => code === 'WARN_USAGE' && messages.push(message));
    await db.joinNetwork('shop', { waitForSync: false });
    await then(db, world);
  });
  return messages;
}

test('a word for all, a variable that was not expanded, and odd quotes each raise one warning with the cause', async () => {
  const causes = [
    [/counts as the name of a network/, ['all', 'ALL', '1', 'yes', 'on']],
    [/not expanded/, ['${NETS}', '$NETS', '$(NETS)', '%NETS%', '{{nets}}', 'billing,${MORE}']],
    [/quotes count/, ['“shop”', '`shop`']],
  ] as const;
  for (const [cause, values] of causes) {
    for (const value of values) {
      const [first = '', ...more] = await warningsWith(value);
      assert.match(first, /NETWORKDB_EXISTING_NETWORKS.*protects nothing.*Use \*/, value);
      assert.match(first, cause, value);
      assert.deepEqual(more, [], value);
    }
  }
});

test('a job that stops at once is warned too', async () => {
  assert.equal((await warningsWith('all', async (db) => db.stop())).length, 1);
});

test('a name is no mistake if this member or another joins that network', async () => {
  const joinsNext = async (db: NetworkDB, world: World): Promise<void> => {
    await world.sleep(500);
    await db.joinNetwork('all', { waitForSync: false });
    await world.sleep(5_000);
  };
  const otherJoins = async (_: NetworkDB, world: World): Promise<void> => {
    await (await world.spawn()).db.joinNetwork('1');
    await world.sleep(5_000);
  };
  assert.deepEqual(await warningsWith('all', joinsNext), []);
  assert.deepEqual(await warningsWith('1', otherJoins), []);
});

test('names of networks that a program may join later raise no warning', async () => {
  for (const value of ['*', 'billing', '1,2,3']) assert.deepEqual(await warningsWith(value), []);
});
