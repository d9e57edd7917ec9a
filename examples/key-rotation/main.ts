import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

import { NetworkDB } from 'networkdb';

import { serveStore } from './http-store.ts';

/*
 * Three members take their key from a secret store, and `controller.ts` rotates it. The controller is killed before and
 * after each of its two writes to the store. A new member can always join with the stored list, and the controller's
 * next run finishes the change.
 */

const CONTROLLER = fileURLToPath(import.meta.url).replace(/main(\.[jt]s)$/, 'controller$1');
const MOMENTS = [
  'before it saves both keys',
  'after it has saved both keys',
  'before it saves the new key alone',
  'after it has saved the new key alone',
];

let stored = [randomBytes(32).toString('base64')];
let controller: ChildProcess;
/** The moments that the controller may still pass. */
let momentsLeft = Infinity;

function passMoment(): void {
  if ((momentsLeft -= 1) >= 0) return;
  controller.kill('SIGKILL');
  throw new Error('the controller was killed');
}

const SECRET_URL = await serveStore({
  get: () => Promise.resolve(stored),
  put(keys) {
    passMoment();
    stored = [...keys];
    passMoment();
    return Promise.resolve();
  },
});

function start(keys: readonly string[]): Promise<NetworkDB> {
  const options = { bindAddress: '127.0.0.1', bindPort: 0, profile: 'local' } as const;
  return NetworkDB.create({ ...options, encryption: { keys } });
}

const members = await Promise.all([start(stored), start(stored), start(stored)]);
const [first] = members;
const seed = `127.0.0.1:${first.localMember.port}`;

async function admits(keys: readonly string[]): Promise<boolean> {
  const db = await start(keys);
  await db.join([seed]).catch(() => undefined);
  const isMember = db.members().length > 1;
  await db.stop();
  return isMember;
}

/** @returns the controller's exit code, or null if it was killed */
async function runController(moments: number): Promise<unknown> {
  momentsLeft = moments;
  controller = fork(CONTROLLER, [seed], { env: { ...process.env, SECRET_URL } });
  const [code] = (await once(controller, 'exit')) as unknown[];
  return code;
}

try {
  for (const db of members.slice(1)) await db.join([seed]);
  for (const [passed, moment] of MOMENTS.entries()) {
    const [old] = stored as [string];
    assert.equal(await runController(passed), null);
    assert.ok(await admits(stored));
    console.log(`the controller was killed ${moment}, and the stored list admits a new member`);

    assert.equal(await runController(Infinity), 0);
    const [key] = stored as [string];
    const { using } = await first.keyring.status({ key });
    const { lacking } = await first.keyring.status({ key: old });
    assert.deepEqual(lacking, using);
    console.log(`the store has ${stored.length} key, and ${using.length} members use it alone`);
  }
} finally {
  await Promise.all(members.map((db) => db.stop()));
}
