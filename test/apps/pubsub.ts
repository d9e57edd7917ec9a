import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';

import { startRedis } from '../../benchmarks/brokers/server.ts';
import { randomBelow, SeededRandom } from '../../src/runtime/index.ts';
import type { Child } from '../../testkit/child.ts';
import { App, LIMIT_MS } from './app.ts';

/*
 * Checks publish and subscribe against mqemitter's suite, and against a real Redis.
 *
 * For Redis, three processes run a random program in rounds. In each, they first subscribe and unsubscribe, and then all
 * set and publish at once. So only the order between different senders is left to chance.
 */

type System = 'redis' | 'plain' | 'afterWrites';
type Step = { readonly kind: string } & Record<string, unknown>;

interface Result {
  /** By sender: the calls of all listeners, in order. */
  readonly heard: Record<string, string[]>;
  /** How many of those read an older value than their sender had set before. */
  readonly stale: number;
}

/** The steps of one process in one round. */
interface Round {
  readonly subscriptions: Step[];
  readonly traffic: Step[];
}

const NAMES = ['a', 'b', 'c'];
const TOPICS = ['created', 'updated', 'deleted', 'done'];
const ROUNDS = 30;
const SEED = Number(process.env['NETWORKDB_SEED'] ?? 1);

export async function pubsub(t: TestContext, tarball: string): Promise<void> {
  const app = await App.install(t, 'test/apps/pubsub', tarball);

  await t.test("the manual's driver passes mqemitter's abstract suite", async () => {
    const page = readFileSync('docs/use/write-a-driver.md', 'utf8');
    const [code] =
      /^\/\/ network-emitter\.mjs\n[^]*?(?=^```)/m.exec(page) ?? assert.fail('no driver');
    writeFileSync(join(app.folder, 'network-emitter.mjs'), code);
    const output = await app.run([process.execPath, '--test-reporter=tap', 'mqemitter.mjs']);
    assert.ok(Number(/^# pass (\d+)$/m.exec(output)?.[1]) >= 25, output);
  });

  await t.test(
    `a random program keeps the order that it has on Redis (seed ${SEED})`,
    async (t) => {
      const redis = await startRedis();
      t.after(redis.stop);
      const play = await startReplicas(app, redis.port);
      const programs = NAMES.map((_, at) => program(SEED * NAMES.length + at));
      const totals = { calls: 0, stale: 0 };
      for (let left = ROUNDS; left > 0; left -= 1) {
        const rounds = programs.map((each) => each.next().value);
        const original = await play('redis', rounds);
        const plain = await play('plain', rounds);
        assert.deepEqual(
          plain.map(({ heard }) => ({ heard, stale: 0 })),
          original,
        );
        assert.deepEqual(await play('afterWrites', rounds), original);
        for (const { heard, stale } of plain) {
          totals.calls += Object.values(heard).flat().length;
          totals.stale += stale;
        }
      }
      assert.ok(totals.stale > 0, 'no message overtook a write, so afterWrites was not tested');
      t.diagnostic(
        `${totals.calls} calls of listeners; without afterWrites, ${totals.stale} read an old value`,
      );
    },
  );
}

/** @returns a function that has each process play its round */
async function startReplicas(
  app: App,
  redisPort: number,
): Promise<(system: System, rounds: Round[]) => Promise<Result[]>> {
  const children: Child<{ system: System; steps: Step[] }, Result>[] = [];
  let seedPort = '';
  for (const NAME of NAMES) {
    const env = { NAME, REDIS_PORT: `${redisPort}`, SEED_PORT: seedPort };
    children.push(app.startWithMessages([process.execPath, 'replica.mjs'], env));
    seedPort = (await children.at(-1)!.prints(/listening on port (\d+)\n/, LIMIT_MS))[1]!;
  }
  await Promise.all(children.map((child) => child.prints(/^ready$/m, LIMIT_MS)));
  return async (system, rounds) => {
    const run = (part: keyof Round): Promise<Result[]> =>
      Promise.all(
        children.map((child, at) =>
          child.ask({ system, steps: rounds[at]![part] }, undefined, LIMIT_MS),
        ),
      );
    await run('subscriptions');
    return run('traffic');
  };
}

/** The endless program of one process. */
function* program(seed: number): Generator<Round, never> {
  const random = new SeededRandom(seed);
  const below = (count: number): number => randomBelow(random, count);
  const pick = <T>(items: readonly T[]): T => items[below(items.length)]!;
  const open: number[] = [];
  let id = 0;
  const change = (): Step => {
    if (below(6) < open.length)
      return { kind: 'unsubscribe', id: open.splice(below(open.length), 1)[0] };
    open.push((id += 1));
    return { kind: 'subscribe', id, topics: [...new Set([pick(TOPICS), pick(TOPICS)])] };
  };
  const act = (): Step => {
    const draw = below(10);
    if (draw === 0) return { kind: 'sleep', ms: below(8) };
    if (draw < 4) return { kind: 'set', key: below(4), isBehindBurst: below(10) === 0 };
    return {
      kind: 'publish',
      id: (id += 1),
      topic: pick(TOPICS),
      count: below(40) === 0 ? 300 : pick([1, 1, 2, 5]),
    };
  };
  for (;;) {
    const subscriptions = Array.from({ length: 1 + below(3) }, change);
    const traffic = [
      ...Array.from({ length: below(30) }, act),
      { kind: 'end', senders: NAMES.length },
    ];
    yield { subscriptions, traffic };
  }
}
