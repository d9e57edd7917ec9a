import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';

import { NetworkDB } from 'networkdb';

import { openController } from './controller.ts';

/* Some hosts in one process, and a scheduler that moves a tenant between them. A real host calls `joinCluster()`. */

const keys = [randomBytes(32)];

async function startHost(seed?: NetworkDB) {
  const db = await NetworkDB.create({
    bindAddress: '127.0.0.1',
    bindPort: 0,
    encryption: { keys },
  });
  await db.join(seed === undefined ? [] : [`127.0.0.1:${seed.localMember.port}`]);
  return { db, ...openController(db) };
}

const first = await startHost();
const second = await startHost(first.db);

let acme = await first.serve('acme');
acme.policies.set('ingress', 'deny');
acme.endpoints.set('web', '10.1.0.1');

first.release('acme');
acme = await second.serve('acme');
assert.equal(acme.policies.get('ingress'), 'deny');
assert.equal(acme.endpoints.size, 0);
console.log('acme has moved, and its ingress is', acme.policies.get('ingress'));

second.release('acme');
const third = await startHost(first.db);
await second.db.stop();
await first.db.stop();
acme = await third.serve('acme');
assert.equal(acme.policies.get('ingress'), 'deny');
console.log(
  'a deploy has passed while acme was idle, and its ingress is',
  acme.policies.get('ingress'),
);

await third.remove('acme');
acme = await third.serve('acme');
assert.equal(acme.policies.get('ingress'), 'allow');
console.log('a new tenant has the name acme, and its ingress is', acme.policies.get('ingress'));

await third.remove('acme');
await third.db.stop();
