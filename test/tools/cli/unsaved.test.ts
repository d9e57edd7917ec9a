// A command that changes entries waits for a tables file.
import assert from 'node:assert/strict';

import { FaultyDisk, TABLES } from '../../support/faulty-disk.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

for (const fault of ['full', 'hangs'] as const) {
  slow(`set succeeds only if a file has the change: ${fault}`, async () => {
    const [shop, files] = [new Shop(), new FaultyDisk({ syncMs: 300 })];
    const options = { encryption: { keys: [KEY] }, tables: { file: TABLES } };
    const { db } = await shop.spawnDb(options, undefined, { files });
    await shop.settle(db.joinNetwork('shop'));
    shop.flags(1).set('dark', false);
    await shop.sleep(3_000);
    const set = (value: string) => shop.run(['set', 'shop', 'flags', 'dark', value]);
    assert.equal((await set('1')).exitCode, 0);
    files.cutPower();
    assert.match(files.get(TABLES) ?? '', /"dark","1"/);
    files.fault = fault;
    const { exitCode, told } = await set('2');
    assert.equal(exitCode, 1);
    assert.match(told.join(), /the change is live, .* tables file/);
  });
}

slow('a delete fails for as long as no file has it, whichever member acts', async () => {
  const shop = new Shop();
  const disks = [new FaultyDisk(), new FaultyDisk()];
  for (const files of disks) {
    const options = { encryption: { keys: [KEY] }, tables: { file: TABLES } };
    const { db } = await shop.spawnDb(options, undefined, { files });
    await shop.settle(db.join([shop.node(1).db.localMember.host]));
    await shop.settle(db.joinNetwork('shop'));
  }
  shop.flags(1).set('dark', false);
  await shop.sleep(3_000);
  for (const disk of disks) disk.fault = 'full';
  const remove = async () => (await shop.run(['delete', 'shop', 'flags', 'dark'])).told.join();
  for (let round = 0; round < 2; round += 1) assert.match(await remove(), /the change is live/);
  for (const disk of disks) disk.fault = null;
  assert.match(await remove(), /there is no key/);
  assert.ok(disks.some((it) => /"dark",null/.test(it.get(TABLES) ?? '')));
});
