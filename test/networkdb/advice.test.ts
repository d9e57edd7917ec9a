// Each test causes an error or a warning, reads its advice, follows it, and checks what the text has promised.
import assert from 'node:assert/strict';

import type { Network, NetworkDBOptions } from '../../src/index.ts';
import { json, NetworkDB, utf8 } from '../../src/index.ts';
import type { SimNode, World } from '../../src/simulator/index.ts';
import { MemoryFiles, simulate } from '../../src/simulator/index.ts';
import type { Saver } from '../support/faulty-disk.ts';
import { FaultyDisk, startOn, TABLES } from '../support/faulty-disk.ts';
import { slowAfterFirst } from '../support/slow.ts';

const declare = slowAfterFirst();
const OLD = 'ab'.repeat(32);
const NEW = `hex:${'cd'.repeat(32)}`;

function scene(name: string, play: (world: World) => Promise<void>): void {
  declare(name, async () => {
    await simulate({}, play);
  });
}

/** Waits for a warning with these words. */
async function warned(world: World, warnings: readonly string[], words: RegExp): Promise<void> {
  await world.until(() => warnings.some((it) => words.test(it)), {
    withinMs: 120_000,
    what: `a warning like ${words}`,
  });
}

/** Checks that the warning does not come back. */
async function staysQuiet(world: World, warnings: string[], words: RegExp): Promise<void> {
  await world.sleep(10_000);
  warnings.length = 0;
  await world.sleep(150_000);
  assert.deepEqual(
    warnings.filter((it) => words.test(it)),
    [],
  );
}

/** A function that starts a member on a disk of its own, again and again. */
function restarter(world: World): (config?: NetworkDBOptions) => Promise<Saver> {
  const files = new MemoryFiles();
  let last: Saver | undefined;
  return async (config: NetworkDBOptions = {}): Promise<Saver> => {
    await last?.node.stop();
    return (last = await startOn(world, files, { config }));
  };
}

/** Starts a member whose warnings are heard from its first moment. */
async function startLogged(
  world: World,
  options: NetworkDBOptions,
  files: MemoryFiles,
): Promise<{ db: NetworkDB; network: Network; warnings: string[] }> {
  const { host, runtime } = world.start(`logged ${world.now}`, () => undefined, { files });
  const warnings: string[] = [];
  const ignore = (): void => undefined;
  const warn = (_: object, text: string): void => void warnings.push(text);
  const logger = { debug: ignore, info: ignore, warn, error: ignore };
  const db = await NetworkDB.create({
    bindAddress: host,
    ...options,
    runtime: { ...runtime, logger },
  });
  return { db, network: await db.joinNetwork('shop'), warnings };
}

function warningsOf({ db }: SimNode): string[] {
  const warnings: string[] = [];
  db.on('warning', ({ message }) => warnings.push(message));
  return warnings;
}

// Disks

scene('a stop on a full disk: the other member, started first, has the changes', async (world) => {
  const [roomy, full] = [new MemoryFiles(), new FaultyDisk()];
  const [a, b] = [await startOn(world, roomy), await startOn(world, full)];
  full.fault = 'full';
  a.settings.set('vat', '19');
  await a.network.flush({ durable: true });
  await a.node.stop();
  await assert.rejects(b.node.db.stop(), {
    code: 'ERR_FILE',
    message: /^(?!.*lost).*one that has stopped may have saved them: start the others before/,
  });
  full.fault = null;
  for (const files of [roomy, full])
    assert.equal((await startOn(world, files)).settings.get('vat'), '19');
});

scene('a full disk: with free space, the changes are saved and a flush works', async (world) => {
  const disk = new FaultyDisk();
  const { network, node, settings, warnings } = await startOn(world, disk);
  disk.fault = 'full';
  settings.set('vat', '19');
  await assert.rejects(network.flush({ durable: true }), /Free space.*and flush again/);
  await warned(world, warnings, /will be written later.*free space on its volume/);
  disk.fault = null;
  await world.sleep(60_000);
  await network.flush({ durable: true });
  node.crash();
  assert.equal((await startOn(world, disk)).settings.get('vat'), '19');
});

scene('a file that another process holds: once that stops, a flush works', async (world) => {
  const files = new MemoryFiles();
  const other = await startOn(world, files);
  const { network } = await startLogged(world, { tables: { file: TABLES } }, files);
  network.table('settings', utf8(), { lifetime: 'network' }).set('vat', '19');
  await assert.rejects(network.flush({ timeoutMs: 20_000 }), {
    code: 'ERR_FILE',
    message: /another process is using it.*\. Stop the other process, or give each a path/,
  });
  await other.node.stop();
  await world.sleep(1_000);
  assert.equal((await network.flush()).saved.length, 1);
});

scene('a last member without a file: with one, its entries outlast the stop', async (world) => {
  const { node, settings, warnings } = await startOn(world, null);
  settings.set('vat', '19');
  await node.stop();
  await warned(world, warnings, /they end here. Set NETWORKDB_TABLES_FILE or the option tables/);
  const restart = restarter(world);
  (await restart()).settings.set('vat', '19');
  assert.equal((await restart()).settings.get('vat'), '19');
});

scene('a damaged file: once all members run, nothing is missing', async (world) => {
  const [damaged, whole] = [new MemoryFiles(), new MemoryFiles()];
  const [a, b] = [await startOn(world, damaged), await startOn(world, whole)];
  a.settings.set('vat', '19');
  await world.sleep(5_000);
  for (const { node } of [a, b]) node.crash();
  damaged.set(TABLES, '\0'.repeat(100));
  const { db, network, warnings } = await startLogged(world, { tables: { file: TABLES } }, damaged);
  await warned(world, warnings, /Start all members, and import a backup only if entries are miss/);
  await db.join([(await startOn(world, whole)).node.host]);
  const settings = network.table('settings', utf8(), { lifetime: 'network' });
  await world.until(() => settings.get('vat') === '19');
});

scene('a file with another label: that label opens it', async (world) => {
  const restart = restarter(world);
  const first = await restart({ label: 'blue' });
  first.settings.set('vat', '19');
  await first.node.stop();
  const { files } = first.node;
  await assert.rejects(
    startLogged(world, { tables: { file: TABLES } }, files),
    /"blue", but this one has no label: give this member that label/,
  );
  const { settings } = await startOn(world, files, { config: { label: 'blue' } });
  assert.equal(settings.get('vat'), '19');
});

scene('a peers file that is none: deleting it ends the warning', async (world) => {
  const files = new MemoryFiles();
  const options = { rejoin: { peersFile: '/peers' } };
  files.set('/peers', 'something else');
  const first = await startLogged(world, options, files);
  await warned(world, first.warnings, /It holds no tables.*or delete it/);
  await first.db.stop();
  await world.sleep(1);
  const { warnings } = await startLogged(world, options, new MemoryFiles());
  await world.sleep(10_000);
  assert.deepEqual(
    warnings.filter((it) => it.includes('peers file')),
    [],
  );
});

// Flushes

scene(
  'a flush that times out: the write is not undone, and the next confirms it',
  async (world) => {
    const [a, b] = [await startOn(world, null), await startOn(world, null)];
    world.cut(a.node, b.node);
    a.settings.set('vat', '19');
    await assert.rejects(a.network.flush({ members: 1, timeoutMs: 500 }), {
      code: 'ERR_TIMEOUT',
      message: /not undone, but not safe yet: flush again/,
    });
    world.heal();
    await a.network.flush({ members: 1 });
    assert.equal(b.settings.get('vat'), '19');
  },
);

scene('a write after a leave: it works after joinNetwork()', async (world) => {
  const { network, node, settings } = await startOn(world, null);
  network.leave();
  assert.throws(() => settings.set('vat', '19'), /call joinNetwork\(\) first/);
  await node.db.joinNetwork('shop');
  settings.set('vat', '19');
  assert.equal(settings.get('vat'), '19');
});

// Limits

scene('too many entries: with a higher limit, the member gets all', async (world) => {
  const { settings } = await startOn(world, null);
  const restart = restarter(world);
  const small = await restart({ limits: { maxEntries: 5 } });
  for (let at = 0; at < 20; at += 1) settings.set(`k${at}`, 'v');
  await warned(world, small.warnings, /limits.maxEntries: .*raise it on all members/);
  assert.equal((await restart({ limits: { maxEntries: 100 } })).settings.size, 20);
});

scene('too many bytes: after a delete, a write passes', async (world) => {
  const config = { limits: { maxBytes: 10_000 } };
  const { settings, warnings } = await startOn(world, new MemoryFiles(), { config });
  settings.set('a', 'x'.repeat(6_000));
  assert.throws(() => settings.set('b', 'x'.repeat(6_000)), { code: 'ERR_TABLES_FULL' });
  await warned(world, warnings, /local writes fail.*delete some/);
  settings.delete('a');
  settings.set('b', 'x'.repeat(6_000));
  assert.equal(settings.size, 1);
});

scene('a full member table: with a higher limit, the member lists all', async (world) => {
  await world.spawnMany(2);
  const small = await world.spawn({ config: { limits: { maxMembers: 3 } } });
  const warnings = warningsOf(small);
  await world.spawn();
  await warned(world, warnings, /limits.maxMembers: .*raise (it|the limit) on all members/);
  await small.stop();
  const { db } = await world.spawn({ config: { limits: { maxMembers: 10 } } });
  await world.until(() => db.members().length === 4);
});

scene('a slow watch: a larger buffer or a resync keeps it going', async (world) => {
  const { settings } = await startOn(world, null);
  const flood = (options: object, value: string): Promise<{ done?: boolean }> => {
    const watch = settings.watch({ local: true, buffer: 2, ...options });
    for (let at = 0; at < 10; at += 1) settings.set(`k${at}`, value);
    return (async () => {
      for (let left = 2; left > 0; left -= 1) await watch.next();
      return watch.next();
    })();
  };
  await assert.rejects(flood({}, 'a'), /the table still has: raise buffer, or pass overflow: 'res/);
  assert.equal((await flood({ buffer: 100 }, 'b')).done, false);
  assert.equal((await flood({ overflow: 'resync' }, 'c')).done, false);
});

// Seeds and paths

scene('a dead seed: off the seeds, it raises no warning', async (world) => {
  const { host } = await world.spawn();
  const warningsAfter = async (seeds: string[]): Promise<string> => {
    const node = await world.spawn({ join: false });
    const warnings = warningsOf(node);
    await node.db.join(seeds);
    await world.sleep(1_000);
    return warnings.join();
  };
  assert.match(await warningsAfter([host, '10.9.9.9']), /gone for good, take them off the seeds/);
  assert.equal(await warningsAfter([host]), '');
});

scene('blocked UDP: writes arrive meanwhile, and open ports end the warning', async (world) => {
  const [a, b] = [await startOn(world, null), await startOn(world, null)];
  world.cut(a.node, b.node, 'both', 'packets');
  await warned(world, a.warnings, /allow inbound UDP.*Until then, writes.* take longer/);
  a.settings.set('vat', '19');
  await world.until(() => b.settings.has('vat'));
  world.heal();
  await staysQuiet(world, a.warnings, /UDP/);
});

scene('a clock that is behind: a restart with the right date ends the warning', async (world) => {
  const config = { encryption: { keys: [OLD] } };
  await world.spawn({ config });
  const late = await world.spawn({ config, join: false, dateOffsetMs: -3_600_000 });
  const warnings = warningsOf(late);
  await late.db.join([world.nodes[0]!.host]);
  await warned(world, warnings, /synchronise the clocks.*an earlier write can beat a later one/);
  await late.stop();
  await staysQuiet(world, warningsOf(await world.spawn({ config })), /clock/);
});

scene('a call that is lost: its handler has run, as the error says it may', async (world) => {
  const [a, b] = [await startOn(world, null), await startOn(world, null)];
  const [caller, server] = [a, b].map(({ network }) =>
    network.service('pay', { request: json(), reply: json() }),
  );
  let runs = 0;
  server!.serve(async () => {
    runs += 1;
    await world.sleep(1);
    b.node.crash();
    return null;
  });
  await world.sleep(1_000);
  await assert.rejects(caller!.call(b.node.name, 1, { timeoutMs: 60_000 }), /which may have run/);
  assert.equal(runs, 1);
});

// Keys

scene('a rotation that times out: a second call with the same key ends it', async (world) => {
  const config = { encryption: { keys: [OLD] } };
  const [a, b] = [await world.spawn({ config }), await world.spawn({ config })];
  let stored = [OLD];
  const rotate = (saveMs: number): Promise<unknown> =>
    a.db.rotateKey({
      revoke: true,
      key: NEW,
      timeoutMs: 2_000,
      save: (keys) => world.sleep(saveMs).then(() => (stored = keys)),
    });
  await assert.rejects(rotate(3_000), /the old key stays in use, so call again with the same key/);
  await world.sleep(10_000);
  await rotate(1);
  const joiner = await world.spawn({ config: { encryption: { keys: stored } }, join: [b] });
  assert.deepEqual([stored, joiner.db.members().length], [[NEW], 3]);
});

scene('a key file that is invalid: the keys stay, and a corrected file starts', async (world) => {
  const files = new MemoryFiles();
  const options = { encryption: { keyFile: '/keys' } };
  files.set('/keys', OLD);
  const { db, warnings } = await startLogged(world, options, files);
  const before = db.keyring.list().map(({ fingerprint }) => fingerprint);
  files.set('/keys', 'oops');
  await warned(world, warnings, /the keys stay as they are, but correct the file before the next/);
  files.set('/keys', OLD);
  await staysQuiet(world, warnings, /key file/);
  await db.stop();
  const next = await startLogged(world, options, files);
  assert.deepEqual(
    next.db.keyring.list().map(({ fingerprint }) => fingerprint),
    before,
  );
});

scene('a key file that cannot be written: a writable folder gets the new key', async (world) => {
  const disk = new FaultyDisk();
  const options = { encryption: { keyFile: '/keys' } };
  disk.set('/keys', OLD);
  const { db, warnings } = await startLogged(world, options, disk);
  disk.fault = 'full';
  const { fingerprint } = await db.rotateKey({ revoke: true, key: NEW });
  await warned(world, warnings, /would restart with the old ones: make its folder writable/);
  disk.fault = null;
  await world.sleep(5_000);
  await db.close();
  const next = await startLogged(world, options, disk);
  assert.equal(next.db.keyring.list()[0]?.fingerprint, fingerprint);
});
