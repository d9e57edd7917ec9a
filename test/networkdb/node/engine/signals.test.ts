// Many operations may share one signal. Node warns of a leak above ten listeners, so we add only one.
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';

import type { NetworkDB } from '../../../../src/networkdb/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';

const listeners = ({ signal }: AbortController): number =>
  getEventListeners(signal, 'abort').length;

/** Calls that stay pending until the signal aborts or the node closes. */
const CALLS: Readonly<Record<string, (db: NetworkDB, signal: AbortSignal) => Promise<unknown>>> = {
  'a watch of a table': (db, signal) => db.network('n')!.table('t').watch({ signal }).next(),
  'a watch of a network': (db, signal) => db.network('n')!.watch({ signal }).next(),
  'a watch of everything': (db, signal) => db.watch({ signal, network: 'none' }).next(),
  'a stream of events': (db, signal) => db.events({ signal }).next(),
  'a wait for members': (db, signal) => db.waitForMembers(9, { signal }),
};

test('a shared signal has one listener while calls are pending, and none afterwards', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const { db } = world.nodes[0]!;
    await db.joinNetwork('n');
    const end = new AbortController();
    const calls = Object.entries(CALLS).flatMap(([name, call]) =>
      [1, 2, 3].map(async () => assert.rejects(call(db, end.signal), { message: 'enough' }, name)),
    );
    await world.sleep(10);
    assert.equal(listeners(end), 1);
    end.abort(new Error('enough'));
    await Promise.all(calls);
    assert.equal(listeners(end), 0);
  });
});

test('a finished call releases the signal without affecting other calls', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const { db } = world.nodes[0]!;
    const end = new AbortController();
    const [first, second] = [db.watch({ signal: end.signal }), db.watch({ signal: end.signal })];
    await first.return();
    assert.equal(listeners(end), 1);
    const ended = assert.rejects(second.next(), { message: 'enough' });
    end.abort(new Error('enough'));
    await ended;
    const alone = new AbortController();
    await db.watch({ signal: alone.signal }).return();
    assert.equal(listeners(alone), 0);
  });
});
