import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';

import { until } from '../../interop/system/until.ts';
import { CONTROL_HOST, kubectl } from '../sandbox/control-plane.ts';
import { LIMIT_MS, run } from '../sandbox/programs.ts';
import type { Stage } from '../stage.ts';
import { instancesAt } from './customers.ts';
import type { Pod } from './shop.ts';
import { askOps, pods, Shop, uidOf } from './shop.ts';

/*
 * A rollout stalls instead of losing the settings or the good pods, with no option set. Only the loss of every copy
 * needs `existingNetworks`. The commands are those of the manual's page on Kubernetes.
 */

const NO_COPY = /existingNetworks says .*start one member without NETWORKDB_EXISTING_NETWORKS/s;
/** Linux limits the rate of refusals, so a seed can look silent instead. */
const REFUSED = /the seed \S+ (refuses connections|has not answered).*NETWORKDB_SILENT_SEEDS/s;
/** Twice as long as the readiness probe needs to change its verdict. */
const PROBES_MS = 12_000;

export async function rollouts(stage: Stage): Promise<void> {
  const shop = await Shop.start(stage, 'deployment');
  const { change } = shop;
  const database = await Database.start();
  await change('a rollout behind a policy that refuses the new pods', 'orderly', async () => {
    await rollOutBehindPolicy(shop, () => release(shop, database.urlWith('right')));
  });
  await change('a release with a wrong database password', 'orderly', async () => {
    await rollOutBrokenRelease(shop, () => release(shop, database.urlWith('wrong')));
  });
  await change('an outage of the database', 'orderly', () => outlastOutage(database));

  // No requests run here, because the settings that they wrote after the backup would be lost.
  const backup = await kubectl('exec', 'deployment/shop', '--', 'networkdb', 'export');
  await stage.step('the loss of every copy', () => loseEveryCopy(shop));
  await stage.step('the recovery from a backup', () => recover(shop, backup));
  await change('a killed process after the recovery', 'crash', () => shop.kill());
}

/** A server that the check of the image `shop:database` asks. */
class Database {
  isUp = true;
  readonly #server = createServer(({ url }, response) => {
    if (this.isUp) response.writeHead(url === '/right' ? 200 : 401).end();
    else response.destroy();
  });

  static async start(): Promise<Database> {
    const database = new Database();
    await once(database.#server.listen(0, CONTROL_HOST), 'listening');
    return database;
  }

  urlWith(password: 'right' | 'wrong'): string {
    return `http://${CONTROL_HOST}:${(this.#server.address() as AddressInfo).port}/${password}`;
  }
}

async function release(shop: Shop, databaseUrl: string): Promise<void> {
  await shop.beginRelease('shop:database', { DATABASE_URL: databaseUrl });
}

/** Two new pods start at once. They reach each other, and must not take that for a first start. */
async function rollOutBehindPolicy(shop: Shop, begin: () => Promise<void>): Promise<void> {
  const old = await pods();
  const { nodes } = shop.cluster;
  for (const node of nodes) await node.shield(old.map(({ status }) => status.podIP!));
  await setSurge(2);
  await begin();
  for (const pod of await untilWaiting(2, old, REFUSED)) {
    assert.match(await askOps(pod, 'metrics'), /^networkdb_members\{state="alive"\} 2$/m);
    assert.match(await askOps(pod, 'serving'), REFUSED);
  }
  await assertOnlyReady(old);
  for (const node of nodes) await node.mend();
  await shop.settled();
  await setSurge(1);
}

async function rollOutBrokenRelease(shop: Shop, begin: () => Promise<void>): Promise<void> {
  const old = await pods();
  await begin();
  const failing = async (): Promise<Pod | false> => {
    const [pod] = await podsBeside(old);
    const answer = pod && (await askOps(pod, 'serving').catch(() => ''));
    return answer?.includes('check failed') === true && pod!;
  };
  const broken = await until('the new pod to fail its check', failing, LIMIT_MS, () => '', 500);
  assert.equal(await askOps(broken, 'ready'), 'ready\n');
  await delay(PROBES_MS);
  await assertOnlyReady(old);
  await kubectl('rollout', 'undo', 'deployment/shop');
  await shop.settled();
  await assertOnlyReady(old);
}

async function outlastOutage(database: Database): Promise<void> {
  const all = await pods();
  const untilAllList = async (count: number): Promise<void> => {
    const countAt = async ({ status }: Pod): Promise<number> =>
      (await instancesAt(`${status.podIP}:3000`)).filter((url) => url !== '').length;
    const isSo = async () => (await Promise.all(all.map(countAt))).every((it) => it === count);
    await until(`every pod to list ${count} instances`, isSo, LIMIT_MS, () => '', 500);
  };
  database.isUp = false;
  await untilAllList(0);
  await delay(PROBES_MS);
  await assertOnlyReady(all);
  database.isUp = true;
  await untilAllList(all.length);
}

async function loseEveryCopy(shop: Shop): Promise<void> {
  await shop.scale(0);
  await kubectl('set', 'env', 'deployment/shop', 'NETWORKDB_EXISTING_NETWORKS=*');
  await shop.beginScaling(3);
  const [pod] = await untilWaiting(3, [], NO_COPY);
  await assertOnlyReady([]);
  const doctor = ['exec', pod!.metadata.name, '--', 'networkdb', 'doctor'];
  const printed = await kubectl(...doctor).catch(String);
  assert.match(printed.replaceAll(/\s+/g, ' '), NO_COPY);
}

async function recover(shop: Shop, backup: string): Promise<void> {
  await kubectl('set', 'env', 'deployment/shop', 'NETWORKDB_EXISTING_NETWORKS-');
  await kubectl('rollout', 'status', 'deployment/shop', `--timeout=${LIMIT_MS}ms`);
  const restore = ['exec', '-i', 'deployment/shop', '--', 'networkdb', 'import', '-'];
  await run(['kubectl', ...restore], { input: backup });
  await shop.settled();
}

/** Waits until the new pods have warned twice, which takes 70 s. */
async function untilWaiting(
  count: number,
  old: readonly Pod[],
  reason: RegExp,
): Promise<readonly Pod[]> {
  let metrics: string[] = [];
  const waiting = async (): Promise<readonly Pod[] | false> => {
    const fresh = await podsBeside(old);
    metrics = await Promise.all(fresh.map((pod) => askOps(pod, 'metrics').catch(() => '')));
    for (const text of metrics)
      assert.doesNotMatch(text, /^networkdb_joining 0$/m, 'a new pod is ready without the tables');
    const warned = metrics.filter((text) => /\{code="WARN_JOINING"\} [2-9]/.test(text));
    return warned.length === count && fresh;
  };
  const fresh = await until('the new pods to wait', waiting, LIMIT_MS, () => metrics, 1_000);
  for (const { metadata } of fresh) assert.match(await kubectl('logs', metadata.name), reason);
  return fresh;
}

/** The pods that have an address, and are not among the old ones. */
async function podsBeside(old: readonly Pod[]): Promise<readonly Pod[]> {
  const known = new Set(old.map(uidOf));
  return (await pods()).filter((pod) => !known.has(uidOf(pod)) && pod.status.podIP !== undefined);
}

/** Asserts that Kubernetes sends requests to exactly these pods, and stops none of them. */
async function assertOnlyReady(expected: readonly Pod[]): Promise<void> {
  const ready = (await pods()).filter(
    ({ metadata, status }) =>
      metadata.deletionTimestamp === undefined && status.containerStatuses?.[0]?.ready === true,
  );
  assert.deepEqual(ready.map(uidOf).sort(), expected.map(uidOf).sort());
}

async function setSurge(maxSurge: number): Promise<void> {
  const patch = { spec: { strategy: { rollingUpdate: { maxSurge } } } };
  await kubectl('patch', 'deployment/shop', '--patch', JSON.stringify(patch));
}
