// The advice about the tables file and its disk, followed to its end.
import assert from 'node:assert/strict';
import { join } from 'node:path';

import type { NetworkDBOptions } from '../../../../src/index.ts';
import { NetworkDB, utf8 } from '../../../../src/index.ts';
import { nodeClock } from '../../../../src/runtime/node/index.ts';
import { MemoryFiles } from '../../../../src/simulator/index.ts';
import { neverWarns, restart, scenes, start, staysQuiet, warned } from '../../../support/advice.ts';
import { FaultyDisk, SmallStore, startOn, TABLES } from '../../../support/faulty-disk.ts';
import { slow } from '../../../support/slow.ts';
import { SmallVolume } from '../../../support/small-volume.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';
import { Disk } from './disk.ts';

const scene = scenes();
const SAVING: NetworkDBOptions = { tables: { file: TABLES } };

// @follows ERR_FILE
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

// @follows WARN_TABLES_FILE
scene('a full disk: with free space, the changes are saved and a flush works', async (world) => {
  const disk = new FaultyDisk();
  const member = await startOn(world, disk);
  disk.fault = 'full';
  member.settings.set('vat', '19');
  await assert.rejects(member.network.flush({ durable: true }), /Free space.*and flush again/);
  await warned(world, member, /^WARN_TABLES_FILE.*will be written later.*free space on its volume/);
  disk.fault = null;
  await world.sleep(60_000);
  await member.network.flush({ durable: true });
  member.node.crash();
  assert.equal((await startOn(world, disk)).settings.get('vat'), '19');
});

scene('a file that another process holds: once that stops, a flush works', async (world) => {
  const files = new MemoryFiles();
  const other = await startOn(world, files);
  const { network, settings } = await start(world, SAVING, { files });
  settings.set('vat', '19');
  await assert.rejects(network.flush({ timeoutMs: 20_000 }), {
    code: 'ERR_FILE',
    message: /another process is using it.*\. Stop the other process, or give each a path/,
  });
  await other.node.stop();
  await world.sleep(1_000);
  assert.equal((await network.flush()).saved.length, 1);
});

scene('a file that another process holds: with its own path, each saves', async (world) => {
  const files = new MemoryFiles();
  await start(world, SAVING, { files });
  const second = await start(world, SAVING, { files });
  second.settings.set('vat', '19');
  await warned(world, second, /^WARN_TABLES_FILE.*Unless this is a deploy, give each its own path/);
  second.process.crash();
  const own = await start(world, { tables: { file: '/data/own' } }, { files });
  own.settings.set('vat', '19');
  assert.equal((await own.network.flush()).saved.length, 1);
  await neverWarns(world, own, /^WARN_TABLES_FILE/);
});

// @follows WARN_LASTING_LOST
scene('a last member without a file: with one, its entries outlast the stop', async (world) => {
  const first = await start(world);
  first.settings.set('vat', '19');
  const saver = await restart(world, first, SAVING);
  await warned(world, first, /^WARN_LASTING_LOST.*they end here. Set .* or the option tables.file/);
  assert.equal(saver.settings.size, 0);
  saver.settings.set('vat', '19');
  assert.equal((await restart(world, saver, SAVING)).settings.get('vat'), '19');
});

scene('a last member that forgets: a plain leave keeps the entries', async (world) => {
  const member = await start(world, SAVING);
  const sizeAfter = async (options: { forget?: true }): Promise<number> => {
    member.settings.set('vat', '19');
    member.db.network('shop')!.leave(options);
    await world.sleep(5_000);
    await member.db.joinNetwork('shop');
    return member.settings.size;
  };
  assert.equal(await sizeAfter({ forget: true }), 0);
  await warned(world, member, /^WARN_LASTING_LOST.*to keep them, leave without \{ forget: true \}/);
  assert.equal(await sizeAfter({}), 1);
});

for (const [what, damage] of [
  ['only zeros', () => '\0'.repeat(100)],
  ['a damaged line', (text: string) => text.replace('vat', 'v\0t')],
  ['a cut in its first line', (text: string) => text.slice(0, 10)],
] as const)
  scene(`a file with ${what}: once all members run, nothing is missing`, async (world) => {
    const [files, whole] = [new MemoryFiles(), new MemoryFiles()];
    const [a, b] = [await startOn(world, files), await startOn(world, whole)];
    for (const key of ['vat', 'zone']) {
      a.settings.set(key, '19');
      await world.sleep(5_000);
    }
    for (const { node } of [a, b]) node.crash();
    files.set(TABLES, damage(files.get(TABLES)!));
    const member = await start(world, SAVING, { files });
    await warned(world, member, /Start all members, and import a backup only if entries are miss/);
    assert.equal(member.settings.has('vat'), false);
    await member.db.join([(await startOn(world, whole)).node.host]);
    await world.until(() => member.settings.get('vat') === '19');
  });

scene('a file with another label: that label opens it', async (world) => {
  const first = await start(world, { ...SAVING, label: 'blue' });
  first.settings.set('vat', '19');
  await assert.rejects(restart(world, first, SAVING), /"blue", but .*give this member that label/);
  const { settings } = await restart(world, first, { ...SAVING, label: 'blue' });
  assert.equal(settings.get('vat'), '19');
});

scene('a file that is no tables file: it stays whole, and another works', async (world) => {
  const files = new MemoryFiles();
  files.set(TABLES, 'my notes\n');
  await assert.rejects(start(world, SAVING, { files }), /choose another file/);
  const { network, settings } = await start(world, { tables: { file: '/data/own' } }, { files });
  settings.set('vat', '19');
  await network.flush({ durable: true });
  assert.equal(files.get(TABLES), 'my notes\n');
});

scene(
  'the only member with a file fails: with a file of its own, this one saves',
  async (world) => {
    const saver = await start(world, SAVING);
    const member = await start(world, {}, { seed: saver });
    saver.process.crash();
    await world.sleep(20_000);
    member.settings.set('vat', '19');
    await member.network.flush();
    await warned(
      world,
      member,
      /^WARN_TABLES_FILE.*every member a file, or flush with durable: true/,
    );
    await assert.rejects(member.network.flush({ durable: true }), { code: 'ERR_FILE' });
    const next = await start(world, SAVING, { seed: member });
    next.settings.set('zone', 'eu');
    await member.db.stop();
    await next.network.flush();
    await neverWarns(world, next, /^WARN_TABLES_FILE/);
    assert.equal((await restart(world, next, SAVING)).settings.get('vat'), '19');
  },
);

scene('a slow disk: a faster one ends the warning', async (world) => {
  const writeOn = async (syncMs: number) => {
    const member = await start(world, SAVING, { files: new MemoryFiles({ syncMs }) });
    for (let at = 0; at < 20; at += 1) {
      member.settings.set(`k${at}`, 'x'.repeat(100_000));
      await world.sleep(1_000);
    }
    return member;
  };
  const slowed = await writeOn(8_000);
  await warned(
    world,
    slowed,
    /^WARN_TABLES_FILE.*a crash would lose them: write less.*faster disk/,
  );
  await staysQuiet(world, slowed, /^WARN_TABLES_FILE/);
  await neverWarns(world, await writeOn(10), /^WARN_TABLES_FILE/);
});

for (const [what, fault] of [
  ['is not private', { exposure: { problem: 'has the mode 0777', isWritableByAll: true } }],
  ['refuses appends', { canAppend: false }],
] as const)
  scene(`a volume that ${what}: trustVolume accepts it, and the entries stay`, async (world) => {
    const files = Object.assign(new SmallVolume(), fault);
    const first = await start(world, SAVING, { files });
    first.settings.set('vat', '19');
    await warned(world, first, /^WARN_TABLES_FILE.*accept it with tables.trustVolume/);
    const next = await restart(world, first, { tables: { file: TABLES, trustVolume: true } });
    next.settings.set('zone', 'eu');
    await next.network.flush({ durable: true });
    assert.equal(next.settings.size, 2);
    await neverWarns(world, next, /^WARN_TABLES_FILE/);
  });

scene(
  'a failed compaction: no entry is lost, and a working volume drops the old values',
  async (world) => {
    const files = new Disk();
    const member = await start(world, SAVING, { files });
    for (const token of ['outdated', 'current']) {
      member.settings.set('token', token);
      await member.network.flush();
    }
    files.canReplace = false;
    await warned(
      world,
      member,
      /not compacted and still has outdated .*No entry is lost: free space.*permissions/,
    );
    assert.equal(member.settings.get('token'), 'current');
    assert.match(files.get(TABLES)!, /outdated/);
    files.canReplace = true;
    await world.until(() => !files.get(TABLES)!.includes('outdated'), { withinMs: 300_000 });
    await staysQuiet(world, member, /^WARN_TABLES_FILE/);
    assert.equal((await restart(world, member, SAVING)).settings.get('token'), 'current');
  },
);

scene(
  'a stop on a disk that hangs: the other member, started first, has the changes',
  async (world) => {
    const [working, hanging] = [new MemoryFiles(), new FaultyDisk()];
    const [a, b] = [await startOn(world, working), await startOn(world, hanging)];
    hanging.fault = 'hangs';
    a.settings.set('vat', '19');
    await a.network.flush({ durable: true });
    await a.node.stop();
    await assert.rejects(b.node.db.stop(), { code: 'ERR_FILE' });
    await warned(world, b, /^WARN_TABLES_FILE.*has not finished.*so start those before this one/);
    hanging.fault = null;
    assert.doesNotMatch(hanging.get(TABLES)!, /vat/);
    for (const files of [working, hanging])
      assert.equal((await startOn(world, files)).settings.get('vat'), '19');
  },
);

scene(
  'a damaged copy that is removed: no entry is lost, and free space takes more',
  async (world) => {
    const files = new SmallVolume(10_000);
    const first = await start(world, SAVING, { files });
    first.settings.set('vat', '19');
    await first.db.stop();
    files.set(TABLES, files.get(TABLES)!.replace(/^.*vat/m, `${'?'.repeat(4_000)}\n$&`));
    const member = await start(world, SAVING, { files });
    await warned(world, member, /What could not be read is in/);
    member.settings.set('logo', 'x'.repeat(7_000));
    await warned(world, member, /damaged was removed.*no entry is affected, but free some space/);
    files.capacity = 100_000;
    member.settings.set('banner', 'x'.repeat(7_000));
    await member.network.flush({ durable: true });
    await staysQuiet(world, member, /^WARN_TABLES_FILE/);
    const { settings } = await restart(world, member, SAVING);
    assert.deepEqual([...settings.keys()], ['banner', 'logo', 'vat']);
  },
);

slow('a full store: the file system takes an export of its entries, and saves them', async (t) => {
  const file = join(temporaryFolder(t), 'tables');
  const startWith = async (options: NetworkDBOptions) => {
    const place = { bindAddress: '127.0.0.1', bindPort: 0, tables: { file } };
    const db = await NetworkDB.create({ ...place, ...options });
    t.after(() => db.close().catch(() => undefined));
    const network = await db.joinNetwork('shop');
    return { db, settings: network.table('settings', utf8(), { lifetime: 'network' }) };
  };
  const full = await startWith({ runtime: { files: new SmallStore().store(nodeClock()) } });
  const warning = new Promise<string>((resolve) => {
    full.db.on('warning', ({ code, message }) => code === 'WARN_LIMIT' && resolve(message));
  });
  full.settings.set('logo', 'x'.repeat(30_000));
  assert.match(await warning, /export them, leave out runtime.files, and import them/);
  const backup = await Array.fromAsync(full.db.export());
  await assert.rejects(full.db.stop(), { code: 'ERR_FILE' });
  const next = await startWith({});
  assert.equal(next.settings.size, 0);
  await next.db.import(backup.join(''));
  await next.db.stop();
  assert.equal((await startWith({})).settings.get('logo')?.length, 30_000);
});
