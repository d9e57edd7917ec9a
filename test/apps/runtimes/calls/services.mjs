import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';

import { json, NetworkDB } from 'networkdb';
import { registry } from 'networkdb/registry';

/* Gives each check a service of its own, whose instances are servers of backends.mjs. */

const HOST = '127.0.0.1';
const options = { bindAddress: HOST, bindPort: 0, encryption: { keys: [randomBytes(32)] } };
const nodes = [await NetworkDB.create(options), await NetworkDB.create(options)];
await nodes[1].join([`${HOST}:${nodes[0].localMember.port}`]);
const networks = [await nodes[0].joinNetwork('app'), await nodes[1].joinNetwork('app')];

/** Calls that start together take turns, so some of these go to each of two instances. */
export const IDS = ['1', '2', '3', '4'];

export async function until(holds) {
  while (!(await holds())) await delay(10);
}

async function control(method, name) {
  return (await fetch(`${process.env.BACKENDS}/${name}`, { method })).json();
}

/** @returns the caller's handle, and then each backend */
export async function serviceOf(...kinds) {
  const name = randomUUID();
  const urls = await Promise.all(kinds.map((kind) => control('POST', kind)));
  urls.forEach((url, at) => registry(networks[at], name, json()).register({ url }));
  await networks[1].flush();
  const orders = registry(networks[0], name, json());
  await until(() => orders.list().length === kinds.length);
  const backends = urls.map((url) => {
    const requests = () => control('GET', new URL(url).port);
    const untilAsked = () => until(async () => (await requests()).length > 0);
    const untilIdle = () => until(async () => (await requests()).every(({ isOpen }) => !isOpen));
    return { url, requests, untilAsked, untilIdle };
  });
  return [orders, ...backends];
}

/** Asserts that the first backend has failed some calls, and that no call has arrived twice. */
export async function assertSentOnce(calls, bad, good) {
  const failed = (await Promise.allSettled(calls)).filter(({ status }) => status === 'rejected');
  assert.ok(failed.length > 0);
  assert.equal((await bad.requests()).length, failed.length);
  assert.equal((await good.requests()).length, calls.length - failed.length);
}

export async function closeNodes() {
  await Promise.all(nodes.map((node) => node.close()));
}
