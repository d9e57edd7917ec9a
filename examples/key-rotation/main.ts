import type { ChildProcess } from 'node:child_process';
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import type { Told } from './member.ts';

/**
 * Three running processes rotate their cluster's key. One is killed during a rotation, and a new one joins with the old
 * key. Finally all are killed and restart from their key files.
 */

const LIMIT_MS = 30_000;
const MEMBER = fileURLToPath(import.meta.url).replace(/main(\.[jt]s)$/, 'member$1');
const folder = mkdtempSync(join(tmpdir(), 'key-rotation-'));
const configured = randomBytes(32).toString('hex');

/** A member process and its latest report. */
class Member {
  readonly child: ChildProcess;
  told: Told = { port: 0, members: 0, keys: [], result: '' };
  warnings = '';

  constructor(name: string, seed?: Member, key = configured) {
    const args = [name, join(folder, name), ...(seed ? [`127.0.0.1:${seed.told.port}`] : [])];
    this.child = fork(MEMBER, args, { env: { ...process.env, CLUSTER_KEYS: key }, silent: true });
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.warnings += text;
      process.stderr.write(text);
    });
    this.child.on('message', (told: Told) => (this.told = told));
  }

  async kill(): Promise<void> {
    if (this.child.kill('SIGKILL')) await once(this.child, 'exit');
  }
}

async function until(what: string, holds: () => boolean): Promise<void> {
  const since = performance.now();
  while (!holds()) {
    if (performance.now() - since > LIMIT_MS)
      throw new Error(`timed out after ${LIMIT_MS} ms waiting for: ${what}`);
    await delay(10);
  }
  console.log(what);
}

let members: Member[] = [];
/** Whether all members see each other and share a single key. */
function isWhole(): boolean {
  const [first] = members;
  return members.every(({ told: { keys, members: seen } }) => {
    return seen === members.length && keys.length === 1 && keys[0] === first?.told.keys[0];
  });
}

async function start(name: string, key?: string): Promise<Member> {
  const member = new Member(name, members[0], key);
  members.push(member);
  // A member that is killed before its keys are in its file starts again with the configured key.
  await until(`${name} has joined`, () => isWhole() && existsSync(join(folder, name)));
  return member;
}

try {
  const a = await start('a');
  const b = await start('b');
  await start('c');
  let before = a.told.keys[0];
  const isRotated = (): boolean => isWhole() && a.told.keys[0] !== before;

  a.child.send({});
  await until('all use a new key', isRotated);

  before = a.told.keys[0];
  b.child.send({});
  await until('b rotates the key', () => a.told.keys.length === 2 || a.told.keys[0] !== before);
  members = members.filter((each) => each !== b);
  await b.kill();
  await until('b was killed, and the others finished the rotation', isRotated);

  await start('d');
  console.log('d had the configured key, and was given the current one');

  before = a.told.keys[0];
  const next = randomBytes(32).toString('hex');
  a.child.send({ key: next, revoke: true });
  await until('all use the key that was given, and the configured one is revoked', isRotated);
  // A member with a wrong key warns, and keeps waiting in `joinCluster()`.
  const refused = new Member('e', a);
  try {
    await until('e had the revoked key, and is refused', () =>
      refused.warnings.includes('shares no key'),
    );
  } finally {
    await refused.kill();
  }
  await start('f', next);

  before = a.told.keys[0];
  const names = ['a', 'c', 'd', 'f'];
  await Promise.all(members.map((member) => member.kill()));
  members = [];
  console.log('all were killed');
  for (const name of names) await start(name);
  if (members[0]?.told.keys[0] !== before) throw new Error('the key changed across the restart');
  console.log('all have the same key as before, from their files');
} finally {
  for (const { child } of members) child.kill('SIGKILL');
  rmSync(folder, { recursive: true });
}
