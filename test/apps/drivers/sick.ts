import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';

import type { App } from '../app.ts';
import { until } from '../app.ts';
import type { Trio } from './replica.ts';
import { Replica } from './replica.ts';

/* `a` and `b` use every driver while `c` is sick. The simulator's tests check the bounds of the waits, so these only report them. */

const TURN_MS = 100;
const CRASHES = 3;

/** Each use checks its own result. @param lost - gets the Nest requests that went to the sick replica */
function usesOf({ a, b }: Trio, lost: string[]): Record<string, (key: string) => Promise<unknown>> {
  return {
    async 'Nest request'(key) {
      const [answer] = await a.do<unknown[]>('nest.send', 'everywhere', key);
      if (answer === key) return;
      assert.deepEqual(answer, { error: 'ERR_CALL_LOST' });
      lost.push(key);
    },
    'Nest event': (key) => a.do('nest.emit', 'created', key).then(() => b.hears('created', key)),
    async throttler(key) {
      assert.equal((await a.do<{ status: number }>('throttler.get', 'three', key)).status, 200);
    },
    async Keyv(key) {
      await a.do('cache.set', key, 1);
      assert.equal(await a.do('cache.get', key), 1);
      await b.reaches(1, 'cache.get', key);
    },
    async GraphQL(key) {
      const id = await b.do('graphql.subscribe', key, 'beside');
      await a.do('graphql.publish', key, key);
      await b.hears('beside', key);
      await b.do('graphql.unsubscribe', id);
    },
    Moleculer: async (key) => assert.equal(await a.do('moleculer.call', 'b.echo', key), key),
    async BentoCache(key) {
      await a.do('bento.set', 'first', key, 1);
      await b.hears('invalidated', [key]);
    },
  };
}

/** Begins uses at a steady rate, however long earlier ones take. @returns a line with the times of each driver */
async function underLoad(
  trio: Trio,
  label: string,
  maxLost: number,
  fault: () => Promise<void>,
): Promise<string> {
  const [lost, failures, running]: [string[], unknown[], Promise<unknown>[]] = [[], [], []];
  const drivers = Object.entries(usesOf(trio, lost)).map(([name, use]) => ({
    name,
    use,
    times: [] as number[],
  }));
  const timer = setInterval(() => {
    const [key, began] = [`${label}-${running.length}`, performance.now()];
    const uses = drivers.map(({ use, times }) =>
      use(key).then(() => times.push(performance.now() - began)),
    );
    running.push(Promise.all(uses).catch((error: unknown) => failures.push(error)));
  }, TURN_MS);
  await delay(5 * TURN_MS)
    .then(fault)
    .finally(() => clearInterval(timer));
  await Promise.all(running);
  assert.deepEqual(failures, []);
  const summary = `${lost.length} of ${running.length} Nest requests lost`;
  assert.ok(lost.length <= maxLost, summary);
  const figures = drivers.map(({ name, times }) => {
    const sorted = times.map(Math.round).sort((x, y) => x - y);
    return `${name} ${sorted[sorted.length >> 1]!}/${sorted.at(-1)!}`;
  });
  return `${summary}; median/longest ms: ${figures.join(', ')}`;
}

/** On a busy machine the healthy servers have unanswered calls too, and the sick one then gets as many. */
const MAX_LOST_PER_FAULT = 4;

/** Freezes `c` until it counts as failed, and leaves it so. */
export function besideFrozen(trio: Trio): Promise<string> {
  const { a, c } = trio;
  return underLoad(trio, 'frozen', MAX_LOST_PER_FAULT, async () => {
    // It has published before, so it follows the others' subscriptions.
    await c.do('nest.emit', 'created', 'before');
    await c.do('graphql.publish', 'news', 'before');
    c.child.kill('SIGSTOP');
    await until(
      () => 'the frozen replica to count as failed',
      async () => !(await a.do<unknown[]>('node.peers')).includes(c.name),
    );
  });
}

/** Kills `c` several times, and starts it again on its port. */
export function besideCrashLoop(app: App, trio: Trio): Promise<string> {
  return underLoad(trio, 'crashing', CRASHES * MAX_LOST_PER_FAULT, async () => {
    for (let crash = 0; crash < CRASHES; crash += 1) {
      await trio.c.child.stop('SIGKILL');
      trio.c = await Replica.start(app, 'c');
      await trio.a.reaches([crash], 'nest.send', 'c.echo', crash);
      await delay(10 * TURN_MS);
    }
  });
}
