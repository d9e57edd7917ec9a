import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempDisposable, readdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { NetworkDB } from 'networkdb';

import { openBackups } from './backups.ts';
import { openController } from './controller.ts';

/* Some hosts in one process, and a scheduler that moves a tenant between them. A real host calls `joinCluster()`. */

const keys = [randomBytes(32)];
await using folder = await mkdtempDisposable(join(tmpdir(), 'tenants-'));

async function startHost(seed?: NetworkDB) {
  const db = await NetworkDB.create({
    bindAddress: '127.0.0.1',
    bindPort: 0,
    encryption: { keys },
  });
  await db.join(seed === undefined ? [] : [`127.0.0.1:${seed.localMember.port}`]);
  const controller = openController(db);
  return { db, ...controller, ...openBackups(db, controller, folder.path) };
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

// A night comes every second here.
const morning = new AbortController();
const nights = [first, second].map((host) =>
  host.saveNightly(() => ['acme'], morning.signal, 1_000),
);
let day: string | undefined;
while (day === undefined) {
  await sleep(100);
  day = /acme\.([\d-]+)\.jsonl$/m.exec((await readdir(folder.path)).join('\n'))?.[1];
}
morning.abort();
await Promise.all(nights);

acme.network.batch(() => {
  acme.policies.set('ingress', 'allow');
  acme.policies.set('egress', 'allow');
});
await acme.network.flush();
await first.restore('acme', day);
assert.deepEqual([...acme.policies], [['ingress', 'deny']]);
console.log('a backup has undone a mistake, and its ingress is', acme.policies.get('ingress'));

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
