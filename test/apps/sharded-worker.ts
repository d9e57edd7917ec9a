import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';

import type { Child } from '../../testkit/child.ts';
import { App, LIMIT_MS, until } from './app.ts';

const SHARDS = 32;
const STEADY_MS = 1_500;

/** The shards on which a worker works, by its output. */
function shardsOf({ output }: Child): string[] {
  const shards = new Set<string>();
  for (const [, verb, shard = ''] of output.matchAll(/^(start|stop) (\S+)\n/gm)) {
    if (verb === 'start') shards.add(shard);
    else shards.delete(shard);
  }
  return [...shards];
}

/** Deploys examples/sharded-worker in several ways. */
export async function shardedWorker(t: TestContext, tarball: string): Promise<void> {
  const app = await App.install(t, 'examples/sharded-worker', tarball);
  const workers: Child[] = [];
  const start = async (): Promise<void> => {
    const child = app.start([process.execPath, 'main.mjs']);
    workers.push(child);
    await child.prints(/^ready$/m, LIMIT_MS);
  };
  const stop = async (): Promise<void> => {
    const child = workers.shift()!;
    assert.equal((await child.stop()).code, 0, child.tail());
    assert.deepEqual(shardsOf(child), [], 'it left work unfinished');
  };
  const isDivided = (): boolean => {
    const held = workers.flatMap(shardsOf);
    return held.length === SHARDS && new Set(held).size === SHARDS;
  };
  const untilDivided = (): Promise<void> =>
    until(
      () => `one owner per shard: ${JSON.stringify(workers.map(shardsOf))}`,
      async () => isDivided() && (await delay(STEADY_MS).then(isDivided)),
    );
  const deploys: Record<string, () => Promise<unknown>> = {
    'three workers start at once': () => Promise.all([start(), start(), start()]),
    'each new worker starts before an old one stops': async () => {
      for (let count = 0; count < 3; count += 1) await start().then(stop);
    },
    'each old worker stops before a new one starts': async () => {
      for (let count = 0; count < 3; count += 1) await stop().then(start);
    },
    'a worker is killed': () => workers.shift()!.stop('SIGKILL'),
  };
  for (const [name, deploy] of Object.entries(deploys)) {
    await t.test(`each shard has one owner after ${name}`, () => deploy().then(untilDivided));
  }
}
