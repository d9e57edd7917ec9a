// The advice of the session store and the throttler, followed to its end.
import assert from 'node:assert/strict';

import { NetworkThrottlerStorage } from '../../src/drivers/nestjs-throttler/index.ts';
import type { NetworkDBOptions } from '../../src/index.ts';
import type { Where } from '../support/advice.ts';
import { neverWarns, restart, scenes, start, startPair, warned } from '../support/advice.ts';
import { FaultyDisk, TABLES } from '../support/faulty-disk.ts';
import { data, promised } from './express-session/stores.ts';

const scene = scenes();

/** Ports with a logger that collects all warnings, also those without a code. */
function logged(): Required<Pick<Where, 'ports'>> & { readonly warnings: string[] } {
  const warnings: string[] = [];
  const ignore = (): void => undefined;
  const warn = (_: object, text: string): void => void warnings.push(text);
  const logger = { debug: ignore, info: ignore, warn, error: ignore };
  return { warnings, ports: () => ({ logger }) };
}

// Sessions

for (const [cure, user, maxValueBytes] of [
  ['store less in it', 'ada', 1_000],
  ['raise limits.maxValueBytes on all members', 'x'.repeat(2_000), 3_000],
] as const)
  scene(`a session that is too large: "${cure}" saves it`, async (world) => {
    const small = await start(world, { limits: { maxValueBytes: 1_000 } });
    await assert.rejects(promised(small.network).set('s', data('x'.repeat(2_000))));
    await warned(world, small, new RegExp(`^WARN_LIMIT: sessions: .* not saved.*${cure}`));
    const [a, b] = await startPair(world, { limits: { maxValueBytes } });
    await promised(a.network).set('s', data(user));
    assert.equal(await promised(b.network).user('s'), user);
    await neverWarns(world, a, /sessions/);
  });

scene('a login under a destroyed id: a new id keeps it', async (world) => {
  const member = await start(world);
  const store = promised(member.network);
  await store.set('first', data('ada'));
  await store.destroy('first');
  await store.set('first', data('bob'));
  await warned(world, member, /^WARN_USAGE: sessions: .*it was lost: .* never return an id twice/);
  await store.set('second', data('bob'));
  assert.deepEqual([await store.user('first'), await store.user('second')], [undefined, 'bob']);
});

scene('a login that is not confirmed: it reaches the missing member later', async (world) => {
  const [seed, log] = [await start(world), logged()];
  const member = await start(world, {}, { seed, ports: log.ports });
  const [near, far] = [promised(member.network), promised(seed.network)];
  await world.sleep(1_000);
  world.cut(member.process, seed.process);
  await near.set('s', data('ada'));
  await warned(world, log, /not confirmed in time, and reaches the missing members later/);
  world.heal();
  await world.sleep(30_000);
  assert.equal(await far.user('s'), 'ada');
});

scene('a logout that is not on disk: with a working file, no restart undoes it', async (world) => {
  const [files, log] = [new FaultyDisk(), logged()];
  const options: NetworkDBOptions = { tables: { file: TABLES } };
  const member = await start(world, options, { files, ports: log.ports });
  const store = promised(member.network);
  for (const id of ['ended', 'kept']) await store.set(id, data('ada'));
  await member.network.flush();
  files.fault = 'full';
  await store.destroy('ended');
  await warned(world, log, /a restart of all members may undo it: check the tables files/);
  files.fault = null;
  await world.sleep(60_000);
  member.process.crash();
  const next = promised((await start(world, options, { files })).network);
  assert.deepEqual([await next.user('ended'), await next.user('kept')], [undefined, 'ada']);
});

// The throttler

for (const [cure, blockMs, maxEntries] of [
  ['shorten blockDuration', 3_000, 50],
  ['raise limits.maxEntries', 600_000, 500],
] as const)
  scene(`too many blocks: "${cure}" gives each its whole time`, async (world) => {
    /** Lets ten clients pass the limit. @returns how many are still blocked after their window */
    const blockTen = async ({ network }: typeof full, ms: number): Promise<number> => {
      const storage = new NetworkThrottlerStorage(network, [1_000]);
      let blocked = 0;
      for (let client = 0; client < 10; client += 1) {
        const hit = () => storage.increment(`${client}`, 1_000, 1, ms, 'default');
        await Promise.all([hit(), hit()]);
        await world.sleep(2_000);
        if ((await hit()).isBlocked) blocked += 1;
      }
      return blocked;
    };
    const full = await start(world, { limits: { maxEntries: 50 } });
    assert.equal(await blockTen(full, 600_000), 5);
    await warned(world, full, new RegExp(`^WARN_LIMIT: the throttler .* their window: .*${cure}`));
    const next = await restart(world, full, { limits: { maxEntries } });
    assert.equal(await blockTen(next, blockMs), 10);
    await neverWarns(world, next, /throttler/);
  });
