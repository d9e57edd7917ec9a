// What our files take of Node's thread pool, and how they fare when the application keeps it busy.
import assert from 'node:assert/strict';
import { createHook } from 'node:async_hooks';
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  closeSync,
  constants,
  openSync,
  promises,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { test } from 'node:test';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';

import { NetworkDB, utf8 } from '../../../src/index.ts';
import { NodeFileLock } from '../../../src/runtime/node/file-lock.ts';
import { nodeFiles } from '../../../src/runtime/node/index.ts';
import { isPoolBusy } from '../../../src/runtime/node/thread-pool.ts';
import { slow } from '../../support/slow.ts';
import { NEEDS_LINUX, NEEDS_UNIX } from '../../support/systems.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

/** Longer than a flush trusts the previous look at the lock. */
const PAUSE_MS = 150;

async function started(t: TestContext) {
  const file = join(temporaryFolder(t), 'tables');
  const db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0, tables: { file } });
  const warnings: string[] = [];
  db.on('warning', ({ message }) => warnings.push(message));
  const network = await db.joinNetwork('shop');
  const table = network.table('orders', utf8(), { lifetime: 'network' });
  const save = (key: string, timeoutMs = 60_000): Promise<unknown> => {
    table.set(key, 'paid');
    return network.flush({ timeoutMs });
  };
  await save('first');
  return { file, warnings, save, [Symbol.asyncDispose]: () => db.close() };
}

/** Takes all threads of the pool, with opens of a pipe that nobody writes to. @returns the function that frees them */
function takePool(t: TestContext): () => Promise<void> {
  const pipe = join(temporaryFolder(t), 'pipe');
  execFileSync('mkfifo', [pipe]);
  const length = Number(process.env['UV_THREADPOOL_SIZE'] ?? 4);
  const opens = Array.from({ length }, () => promises.open(pipe));
  return async () => {
    const writer = openSync(pipe, constants.O_RDWR);
    for (const file of await Promise.all(opens)) await file.close();
    closeSync(writer);
  };
}

/** The longest row of file calls during some work, each of which began after the one before it had ended. */
async function callsInARow(work: () => Promise<unknown>): Promise<number> {
  const places = new Map<number, number>();
  let longest = 0;
  const hook = createHook({
    init(id, type) {
      if (/^FSREQ|^FILEHANDLECLOSEREQ/.test(type)) places.set(id, longest + 1);
    },
    before(id) {
      longest = Math.max(longest, places.get(id) ?? 0);
    },
  }).enable();
  await work().finally(() => hook.disable());
  return longest;
}

test('all files together hold two threads while their volume hangs, and go on afterwards', async (t) => {
  const folder = temporaryFolder(t);
  const { promise: isBack, resolve: comeBack } = Promise.withResolvers<undefined>();
  let held = 0;
  for (const name of ['open', 'readFile', 'realpath', 'stat'] as const) {
    const real = promises[name] as (...all: unknown[]) => Promise<never>;
    t.mock.method(promises, name, async (...all: unknown[]) => {
      held += 1;
      await isBack;
      return real(...all);
    });
  }
  const lock = new NodeFileLock(join(folder, 'tables'));
  const calls = Promise.all([
    new Promise((done) => nodeFiles().read(join(folder, 'seeds'), done)),
    new Promise((done) => nodeFiles().write(join(folder, 'peers'), 'a', done)),
    new Promise((done) => nodeFiles().append(join(folder, 'keys'), 'b', done)),
    new Promise((done) => lock.acquire(done)),
  ]);
  await nextTurn();
  const heldInHang = held;
  comeBack(undefined);
  assert.deepEqual([await calls, heldInHang], [[null, null, null, 'taken'], 2]);
  await new Promise<void>((done) => lock.release(done));
});

slow('the touches of a lock do not pile up on a volume that hangs', async (t) => {
  const lock = new NodeFileLock(join(temporaryFolder(t), 'tables'));
  await new Promise((done) => lock.acquire(done));
  const { promise: isBack, resolve: comeBack } = Promise.withResolvers<undefined>();
  const { mock } = t.mock.method(promises, 'utimes', () => isBack);
  while (mock.callCount() === 0) await sleep(50);
  await sleep(2_500);
  comeBack(undefined);
  await new Promise<void>((done) => lock.release(done));
  assert.equal(mock.callCount(), 1);
});

slow('a flush passes the queue of the pool twice', NEEDS_LINUX, async (t) => {
  await using node = await started(t);
  for (const pauseMs of [PAUSE_MS, 0]) {
    const rows: number[] = [];
    for (const key of ['a', 'b', 'c', 'd', 'e']) {
      await sleep(pauseMs);
      rows.push(await callsInARow(() => node.save(key)));
    }
    // The lock's touch or a save of serial numbers may run beside one of them.
    assert.equal(Math.min(...rows), 2, rows.join());
  }
});

slow('a flush does not write to the open file once another process has the lock', async (t) => {
  await using node = await started(t);
  writeFileSync(`${node.file}.lock`, '1 token elsewhere\nrival\n');
  await sleep(PAUSE_MS);
  await assert.rejects(node.save('second', 300), { code: 'ERR_TIMEOUT' });
  assert.doesNotMatch(readFileSync(node.file, 'utf8'), /second/);
});

slow('an open file that is cut or exposed is written anew', NEEDS_UNIX, async (t) => {
  await using node = await started(t);
  for (const disturb of [() => writeFileSync(node.file, ''), () => chmodSync(node.file, 0o644)]) {
    await sleep(PAUSE_MS);
    disturb();
    await node.save('next');
    assert.match(readFileSync(node.file, 'utf8'), /"first"/);
    assert.equal(statSync(node.file).mode & 0o777, 0o600);
  }
});

slow(
  'a flush right after another finds the file removed, cut or replaced',
  NEEDS_UNIX,
  async (t) => {
    await using node = await started(t);
    const old = readFileSync(node.file);
    for (const disturb of [
      () => rmSync(node.file),
      () => writeFileSync(node.file, ''),
      () => writeFileSync(node.file, old),
    ]) {
      await node.save('before');
      disturb();
      await node.save('after');
      assert.match(readFileSync(node.file, 'utf8'), /"before"/);
    }
  },
);

slow('a save that waits for the pool warns, and fewer jobs let it pass', NEEDS_UNIX, async (t) => {
  await using node = await started(t);
  const freePool = takePool(t);
  try {
    await assert.rejects(node.save('second', 100), { code: 'ERR_TIMEOUT' });
    while (node.warnings.length === 0) await sleep(20);
  } finally {
    await freePool();
  }
  assert.match(
    node.warnings.join(),
    /^[^,]+ are slow, because all threads of Node's pool are busy.*run fewer such jobs at once/,
  );
  await node.save('third');
  assert.match(readFileSync(node.file, 'utf8'), /second[^]*third/);
});

slow('a blocked event loop is not taken for a busy pool', async () => {
  const isBusy = isPoolBusy();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 700);
  assert.equal(await isBusy, false);
});
