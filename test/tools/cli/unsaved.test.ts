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
